# The password changes, but the database keeps the first one.
# expect: advice
# flags: --only application --from old.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 1
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
      - name: db
        image: postgres:17
        env: [{name: POSTGRES_PASSWORD, value: second}]
        volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}]
