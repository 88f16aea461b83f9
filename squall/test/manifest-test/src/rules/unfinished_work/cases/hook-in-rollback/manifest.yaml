# The old hook would lack its account, but a rollback runs no hook of an upgrade.
# expect: none
# flags: --only application --deploy-tool helm3 --from old.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: shop/web:2}]
