# The ServiceAccount of a CronJob and its roles are kept elsewhere.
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
apiVersion: batch/v1
kind: CronJob
metadata:
  name: restart
spec:
  schedule: 0 * * * *
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
          - name: job
            image: bitnami/kubectl:1.30
            command:
            - sh
            - -c
            - kubectl rollout restart deployment/web
          serviceAccountName: ops
