# The selector has a label that only the serving pods have.
# expect: none
# flags: --only rollout
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: shop, component: front}}
  template:
    metadata:
      labels: {app: shop, component: front}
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
apiVersion: apps/v1
kind: Deployment
metadata: {name: ledger}
spec:
  replicas: 1
  selector: {matchLabels: {app: shop, component: ledger}}
  template:
    metadata:
      labels: {app: shop, component: ledger}
    spec:
      containers:
      - name: ledger
        image: acme/ledger:1
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop, component: front}
  ports: [{port: 80, targetPort: 8080}]
