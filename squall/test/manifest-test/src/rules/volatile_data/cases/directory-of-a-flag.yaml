# A configuration server of MongoDB has another data directory.
# expect: none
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
        image: mongo:8
        args: [--configsvr]
        volumeMounts: [{name: data, mountPath: /data/configdb}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      securityContext: {fsGroup: 1000}
