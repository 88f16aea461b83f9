# The volume of the image hides the claim.
# expect: error
# flags: --only application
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
        image: confluentinc/cp-kafka:7.6.0
        volumeMounts: [{name: data, mountPath: /var/lib/kafka}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      securityContext: {fsGroup: 1000}
