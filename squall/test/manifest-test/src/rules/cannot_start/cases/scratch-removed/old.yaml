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
        - name: LOG_FILE
          value: /logs/a.log
        volumeMounts:
        - name: l
          mountPath: /logs
        securityContext:
          readOnlyRootFilesystem: true
      - name: fb
        image: fluent/fluent-bit:3
        volumeMounts:
        - name: l
          mountPath: /logs
      volumes:
      - name: l
        emptyDir: {}
