# Only an exact image is known to have no users.
apiVersion: apps/v1
kind: Deployment
metadata: {name: hosts}
spec:
  replicas: 1
  selector: {matchLabels: {app: hosts}}
  template:
    metadata:
      labels: {app: hosts}
    spec:
      containers:
      - name: hosts
        image: quay.io/prometheus/node-exporter:v1.8.2
        ports: [{containerPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: hosts}
spec: {selector: {app: hosts}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: pdf}
spec:
  replicas: 1
  selector: {matchLabels: {app: pdf}}
  template:
    metadata:
      labels: {app: pdf}
    spec:
      containers:
      - name: pdf
        image: acme/pdf-exporter:1
        ports: [{containerPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: pdf}
spec: {selector: {app: pdf}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: agent}
spec:
  replicas: 1
  selector: {matchLabels: {app: agent}}
  template:
    metadata:
      labels: {app: agent}
    spec:
      containers:
      - name: agent
        image: acme/agent:1
        ports: [{containerPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: agent}
spec: {selector: {app: agent}, ports: [{name: metrics, port: 8080}]}
