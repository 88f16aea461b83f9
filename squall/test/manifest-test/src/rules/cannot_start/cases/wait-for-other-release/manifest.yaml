# A chart with one Service starts to wait for a database of another release.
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
      initContainers:
      - name: init
        image: busybox:1.36
        command:
        - sh
        - -c
        - until nc -z postgres 5432; do sleep 2; done
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector:
    app: web
  ports:
  - port: 8080
    targetPort: 8080
