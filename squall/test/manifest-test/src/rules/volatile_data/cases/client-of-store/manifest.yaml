# A workload uses the image of a store only for its client.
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
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: backup
spec:
  replicas: 1
  selector:
    matchLabels:
      app: backup
  template:
    metadata:
      labels:
        app: backup
    spec:
      containers:
      - name: backup
        image: postgres:16
        command:
        - sh
        - -c
        - while true; do pg_dump -h db.example.com > /backup/x; sleep 3600; done
        volumeMounts:
        - name: b
          mountPath: /backup
      volumes:
      - name: b
        persistentVolumeClaim:
          claimName: b
