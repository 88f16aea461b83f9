# The strongest evidence against a second pod is reported.
apiVersion: apps/v1
kind: Deployment
metadata: {name: notes}
spec:
  replicas: 1
  selector: {matchLabels: {app: notes}}
  template:
    metadata:
      labels: {app: notes}
    spec:
      volumes: [{name: data, emptyDir: {}}]
      containers:
      - name: notes
        image: acme/notes:1
        ports: [{containerPort: 8080}]
        volumeMounts: [{name: data, mountPath: /data}]
---
apiVersion: v1
kind: Service
metadata: {name: notes}
spec: {selector: {app: notes}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: wiki}
spec:
  replicas: 1
  selector: {matchLabels: {app: wiki}}
  template:
    metadata:
      labels: {app: wiki}
    spec:
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers:
      - name: wiki
        image: acme/mysql-wiki:1
        ports: [{containerPort: 8080}]
        volumeMounts: [{name: data, mountPath: /data}]
---
apiVersion: v1
kind: Service
metadata: {name: wiki}
spec: {selector: {app: wiki}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: charts}
spec:
  replicas: 1
  selector: {matchLabels: {app: charts}}
  template:
    metadata:
      labels: {app: charts}
    spec:
      containers:
      - name: charts
        image: grafana/grafana:11.0.0
        ports: [{containerPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: charts}
spec: {selector: {app: charts}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: stated}
spec:
  replicas: 1
  selector: {matchLabels: {app: stated}}
  template:
    metadata:
      labels: {app: stated}
      annotations:
        squall.dev/singleton: 'true'
        squall.dev/starts-in: 20s
        squall.dev/on-sigterm: drain
    spec:
      containers:
      - name: stated
        image: acme/web:1
        ports: [{containerPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: stated}
spec: {selector: {app: stated}, ports: [{port: 80, targetPort: 8080}]}
