# The grace period is longer than a task.
# expect: none
# flags: --only application
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker}
spec:
  replicas: 2
  selector: {matchLabels: {app: worker}}
  template:
    metadata: {labels: {app: worker}, annotations: {squall.dev/longest-task: 5m}}
    spec:
      containers:
      - name: worker
        image: shop/worker:1
      terminationGracePeriodSeconds: 330
