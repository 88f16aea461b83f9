# A template has printed a number with the wrong format.
# expect: advice
# flags: --only application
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
        env: [{name: LISTEN, value: ":%!d(float64=8080)"}]
