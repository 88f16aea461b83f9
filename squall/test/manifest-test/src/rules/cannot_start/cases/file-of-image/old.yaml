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
        volumeMounts:
        - name: c
          mountPath: /cfg
        args:
        - --config
        - /cfg/a.yaml
      volumes:
      - name: c
        configMap:
          name: c
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: c
data:
  a.yaml: 'a: b'
