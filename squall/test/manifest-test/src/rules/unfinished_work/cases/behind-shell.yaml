# A shell keeps the stop signal from a worker.
# expect: advice
# flags: --only application
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker}
spec:
  replicas: 2
  selector: {matchLabels: {app: worker}}
  template:
    metadata: {labels: {app: worker}}
    spec:
      containers:
      - name: worker
        image: shop/worker:1
        command: [sh, -c, ". ./env.sh; celery worker"]
