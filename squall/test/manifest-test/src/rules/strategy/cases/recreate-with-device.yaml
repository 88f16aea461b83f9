# A rolling update would wait for a spare device.
# expect: error
# flags: --only rollout
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 2
  strategy: {type: Recreate}
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {app: shop}
      annotations:
        squall.dev/on-sigterm: finish
        squall.dev/singleton: 'false'
    spec:
      containers:
      - name: shop
        image: acme/shop:1
        ports: [{containerPort: 8080}]
        resources: {limits: {example.com/fpga: 1}}
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
        lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop}
  ports: [{port: 80, targetPort: 8080}]
