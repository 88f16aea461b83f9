# A probe, a declared port or a well-known image shows that an app listens. A Service alone does not.
apiVersion: apps/v1
kind: Deployment
metadata: {name: probed}
spec:
  replicas: 2
  selector: {matchLabels: {app: probed}}
  template:
    metadata:
      labels: {app: probed}
    spec:
      containers:
      - name: probed
        image: acme/web:1
        readinessProbe: {tcpSocket: {port: 8080}}
---
apiVersion: v1
kind: Service
metadata: {name: probed}
spec: {selector: {app: probed}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: declared}
spec:
  replicas: 1
  selector: {matchLabels: {app: declared}}
  template:
    metadata:
      labels: {app: declared}
    spec:
      containers:
      - name: declared
        image: acme/web:1
        ports: [{containerPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: declared}
spec: {selector: {app: declared}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: files}
spec:
  replicas: 1
  selector: {matchLabels: {app: files}}
  template:
    metadata:
      labels: {app: files}
    spec:
      containers:
      - name: files
        image: nginx:1.27-alpine
---
apiVersion: v1
kind: Service
metadata: {name: files}
spec: {selector: {app: files}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: mailer}
spec:
  replicas: 1
  selector: {matchLabels: {app: mailer}}
  template:
    metadata:
      labels: {app: mailer}
    spec:
      containers:
      - name: mailer
        image: acme/mailer:1
---
apiVersion: v1
kind: Service
metadata: {name: mailer}
spec: {selector: {app: mailer}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: unreachable}
spec:
  replicas: 1
  selector: {matchLabels: {app: unreachable}}
  template:
    metadata:
      labels: {app: unreachable}
    spec:
      containers:
      - name: unreachable
        image: acme/mailer:1
