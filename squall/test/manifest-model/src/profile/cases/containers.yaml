# A request passes a proxy, the app and a database proxy, but not the log shipper.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: web
        image: acme/gate:1-distroless
        ports: [{containerPort: 8080}]
        args: [--upstream=http://localhost:8000]
      - name: app
        image: acme/shop:1
        command: [gunicorn, shop]
      - name: sql
        image: gcr.io/cloud-sql-connectors/cloud-sql-proxy:2.14
      - name: logs
        image: acme/shipper:1
        command: [sh, -c, tail -F /log | ship]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
