# Only an exact image is known to be a data store. A word in a name is a guess, which the user can correct.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: broker}
spec:
  replicas: 3
  selector: {matchLabels: {app: broker}}
  template:
    metadata:
      labels: {app: broker}
    spec:
      containers:
      - name: broker
        image: bitnami/kafka:3
        ports: [{containerPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: broker}
spec: {selector: {app: broker}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: dashboard}
spec:
  replicas: 1
  selector: {matchLabels: {app: dashboard}}
  template:
    metadata:
      labels: {app: dashboard}
    spec:
      containers:
      - name: dashboard
        image: acme/kafka-dashboard:1
        ports: [{containerPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: dashboard}
spec: {selector: {app: dashboard}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: corrected}
spec:
  replicas: 1
  selector: {matchLabels: {app: corrected}}
  template:
    metadata:
      labels: {app: corrected}
      annotations:
        squall.dev/data-store: 'false'
    spec:
      containers:
      - name: corrected
        image: acme/kafka-dashboard:1
        ports: [{containerPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: corrected}
spec: {selector: {app: corrected}, ports: [{port: 80, targetPort: 8080}]}
