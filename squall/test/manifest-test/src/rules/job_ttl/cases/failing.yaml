# `ttlSecondsAfterFinished` deletes a Job that Argo CD or Flux still expects.
# expect: advice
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
  ttlSecondsAfterFinished: 60
  template:
    spec:
      restartPolicy: Never
      containers: [{name: setup, image: shop/setup:1}]
