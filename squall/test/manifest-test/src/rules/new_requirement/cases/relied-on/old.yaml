apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop/web:1
        env: [{name: QUEUE_URL, value: "amqp://queue.messaging.svc"}]
        envFrom: [{secretRef: {name: payments}}]
        resources: {requests: {memory: 64Gi}}
      nodeSelector: {pool: large}
