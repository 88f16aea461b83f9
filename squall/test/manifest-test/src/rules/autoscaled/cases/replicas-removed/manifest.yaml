# The upgrade removes `replicas`, which scales the Deployment to one pod.
# expect: advice
# flags: --only upgrade --from old.yaml --deploy-tool helm
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {app: shop}
      annotations:
        squall.dev/on-sigterm: finish
    spec:
      containers:
      - name: shop
        image: acme/shop:1
        ports: [{containerPort: 8080}]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
        lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop}
  ports: [{port: 80, targetPort: 8080}]
