# The failing case without its problem.
# expect: none
# flags: --only application --from old.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop/web:2
