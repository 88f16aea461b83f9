# The failing case without its problem.
# expect: none
# flags: --only application --deploy-tool argocd
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop/web:1
---
apiVersion: batch/v1
kind: Job
metadata: {name: setup, annotations: {argocd.argoproj.io/sync-wave: '1'}}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: setup, image: shop/setup:1}]
