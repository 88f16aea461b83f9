# The old version waits for the same Service, which therefore exists.
# expect: none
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
        image: shop/web:2
        ports: [{containerPort: 8080}]
        readinessProbe: {httpGet: {port: 8080}}
      initContainers:
      - {name: wait, image: "busybox", command: [sh, -c, "until nslookup legacy; do sleep 2; done"]}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 8080}]}
