# The app waits for its database, whose migration runs only after the pods are ready.
# expect: advice
# flags: --from old.yaml --only application --deploy-tool flux-helm
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker}
spec:
  selector: {matchLabels: {app: worker}}
  template:
    metadata: {labels: {app: worker}}
    spec:
      containers:
      - name: worker
        image: shop/worker:2
        readinessProbe: {tcpSocket: {port: 8080}}
      initContainers: [{name: check, image: 'shop/worker:2', args: [wait-for-db]}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: 'post-install,post-upgrade'}}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: migrate, image: 'shop/worker:2', args: [migrate]}]
