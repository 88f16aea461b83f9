# The app keeps its data in a part of a volume that a sidecar mounts at the same path.
# expect: none
# flags: --only application
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store}
spec:
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      containers:
      - name: store
        image: shop/store:1
        env: [{name: DATA_DIR, value: /volume/data}]
        ports: [{containerPort: 8080}]
        volumeMounts: [{name: volume, mountPath: /volume}]
      - name: backup
        image: shop/backup:1
        volumeMounts: [{name: volume, mountPath: /volume}]
  volumeClaimTemplates:
  - metadata: {name: volume}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
