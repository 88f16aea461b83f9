# The pods wait for a migration that runs only when they are ready.
# expect: error
# flags: --only application --from old.yaml --deploy-tool argocd
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop/web:2
      initContainers:
      - {name: wait, image: "shop/web:2", command: [sh, -c, "until ./manage.py migrate --check; do sleep 2; done"]}
---
apiVersion: batch/v1
kind: Job
metadata: {name: prepare, annotations: {helm.sh/hook: post-upgrade}}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: migrate, image: "shop/web:2", command: [./manage.py, migrate]}]
