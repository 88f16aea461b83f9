# A store without a volume and with a read-only root is a cache.
# expect: none
# flags: --only application
apiVersion: apps/v1
kind: Deployment
metadata: {name: cache}
spec:
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      containers:
      - name: cache
        image: redis:7
        securityContext: {readOnlyRootFilesystem: true}
