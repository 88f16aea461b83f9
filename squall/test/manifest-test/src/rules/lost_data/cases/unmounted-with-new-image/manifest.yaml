# The image changes, but a variable still points into the directory that is no longer mounted.
# expect: error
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
        image: shop/store:2
        env: [{name: LEDGER, value: /srv/ledger}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      securityContext: {fsGroup: 1000}
