# The failing case without its problem.
# expect: none
# flags: --only application
apiVersion: apps/v1
kind: Deployment
metadata: {name: queue}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: queue}}
  template:
    metadata: {labels: {app: queue}}
    spec:
      containers:
      - name: queue
        image: rabbitmq:4.1
        volumeMounts: [{name: data, mountPath: /var/lib/rabbitmq}]
      hostname: queue
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
