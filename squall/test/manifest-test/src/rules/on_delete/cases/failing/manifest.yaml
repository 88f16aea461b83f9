# A change takes effect only when a pod is next deleted.
# expect: advice
# flags: --only application --from old.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop/web:2
