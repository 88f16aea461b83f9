# The stated data directory has no volume.
# expect: error
# flags: --only application
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}, annotations: {squall.dev/data-directories: /srv/files}}
    spec:
      containers:
      - name: web
        image: shop/web:1
