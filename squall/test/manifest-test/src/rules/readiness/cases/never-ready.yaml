# Without a probe, a version that never listens replaces the pod that works.
# expect: error
# flags: --only never-ready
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
        squall.dev/users: "true"
    spec:
      containers:
      - name: shop
        image: acme/shop:1
        ports: [{containerPort: 8080}]
        lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop}
  ports: [{port: 80, targetPort: 8080}]
