# A script checks the value of a Secret, which the test cluster does not have.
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
        env:
        - name: KEY
          valueFrom:
            secretKeyRef:
              name: s
              key: k
        command:
        - sh
        - -c
        - '[ ${#KEY} -ge 32 ] || { echo key too short >&2; exit 1; }'
---
apiVersion: v1
kind: Secret
metadata:
  name: s
stringData:
  k: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
