# An unnamed argument and the declared port move, but the probe stays.
# expect: error
# flags: --only application --from old.yaml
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
        args: [serve, "9090"]
        ports: [{containerPort: 9090}]
        readinessProbe: {httpGet: {port: 8080}}
