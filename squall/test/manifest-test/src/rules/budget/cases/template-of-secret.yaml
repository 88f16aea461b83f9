# The labels in the template of a Secret are not those of other pods.
# expect: error
# flags: --only drain
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {app: shop}
      annotations:
        squall.dev/on-sigterm: finish
        squall.dev/starts-in: 20s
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
---
apiVersion: bitnami.com/v1alpha1
kind: SealedSecret
metadata: {name: shop}
spec: {template: {metadata: {labels: {app: shop}}}}
