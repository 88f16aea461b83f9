# A store keeps its data under a host name that changes with each pod.
# expect: advice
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
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
