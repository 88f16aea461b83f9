# A second Secret has a name like that of the first, which is still in use.
# expect: none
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
        envFrom:
        - secretRef:
            name: tenant-a
        - secretRef:
            name: tenant-b
---
apiVersion: v1
kind: Secret
metadata:
  name: tenant-a
stringData:
  a: x
