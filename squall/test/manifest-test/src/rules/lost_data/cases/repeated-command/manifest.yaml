# The arguments name the same data directory as the command of the image.
# expect: none
# flags: --only application --from old.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: store}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      containers:
      - name: store
        image: prom/prometheus:v3.5.0
        args: [--storage.tsdb.path=/prometheus]
        volumeMounts: [{name: data, mountPath: /prometheus}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      securityContext: {fsGroup: 1000}
