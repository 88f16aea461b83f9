# An operator that holds its lock until it is deleted gets a new image.
# expect: advice
# flags: --only application --from old.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop/web:2
        ports: [{containerPort: 8080}]
        readinessProbe: {httpGet: {port: 8080}}
        env: [{name: OPERATOR_NAME, value: web}, {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 8080}]}
