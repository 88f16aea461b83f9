# The selector has a label that the pods lack. Something may add it at run time, so there is no fix.
# expect: error
# flags: --only rollout
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 1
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
metadata: {name: shop-svc}
spec:
  selector: {app: shop, tier: front}
  ports: [{port: 80, targetPort: 8080}]
