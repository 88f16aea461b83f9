# The init container calls a server that it has started itself.
# expect: none
# flags: --only application
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      initContainers:
      - {name: prepare, image: redis:7, command: [sh, -ec, 'redis-server --daemonize yes; redis-cli ping']}
      containers: [{name: web, image: shop/web:1}]
