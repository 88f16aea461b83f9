# An init container gives up waiting after 150 seconds, and succeeds.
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
        - for i in $(seq 1 30); do nc -z web 8080 && break; sleep 5; done; true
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
