# The value that causes the failure has a password, and is not shown.
# expect: error
# flags: --only application --from old.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2
  selector:
    matchLabels:
      app: web
  template:
    metadata:
      labels:
        app: web
    spec:
      containers:
      - name: web
        image: acme/web:1
        ports:
        - containerPort: 8080
        readinessProbe:
          tcpSocket:
            port: 8080
        env:
        - name: DSN
          valueFrom:
            secretKeyRef:
              name: s
              key: k
---
apiVersion: v1
kind: Secret
metadata:
  name: s
stringData:
  k: host=api:8081 password=hunter2
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  replicas: 2
  selector:
    matchLabels:
      app: api
  template:
    metadata:
      labels:
        app: api
    spec:
      containers:
      - name: api
        image: acme/api:1
        ports:
        - containerPort: 8080
        readinessProbe:
          tcpSocket:
            port: 8080
---
apiVersion: v1
kind: Service
metadata:
  name: api
spec:
  selector:
    app: api
  ports:
  - port: 8080
    targetPort: 8080
