# Runs a real program in pods. Build one of the servers next to this file as ./web, in the directory where you start Squall:
#   go build -o web examples/processes/server.go
#   rustc -o web examples/processes/server.rs
#   cp examples/processes/server.py web
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: process:./web
        ports: [{containerPort: 8080}]
        env: [{name: FIXED, value: ""}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80, targetPort: 8080}]
