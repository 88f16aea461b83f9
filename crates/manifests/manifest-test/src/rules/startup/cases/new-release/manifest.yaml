# A new release may migrate its database for longer than the liveness probe allows.
# expect: advice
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
        image: shop/web:1.5.0
        ports: [{containerPort: 8080}]
        readinessProbe: {httpGet: {port: 8080}}
        livenessProbe: {httpGet: {port: 8080}, initialDelaySeconds: 60}
        env: [{name: DB_HOST, value: db.example.com}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 8080}]}
