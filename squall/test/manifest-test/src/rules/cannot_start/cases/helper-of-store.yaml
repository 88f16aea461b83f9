# The Service leads to a helper that has the image of the store, but keeps no data.
# expect: none
# flags: --only application
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache}
spec:
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      containers:
      - name: store
        image: docker.io/redis:8
        volumeMounts: [{name: data, mountPath: /data}]
      - name: sentinel
        image: redis:8
        command: [redis-sentinel]
        ports: [{containerPort: 26379}]
        securityContext: {readOnlyRootFilesystem: true}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: cache}
spec: {selector: {app: cache}, ports: [{port: 26379}]}
