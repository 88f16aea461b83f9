# The failing case without its problem.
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
      containers:
      - name: web
        image: shop/web:1
      initContainers:
      - name: prepare
        image: busybox:1.37
        command: [chown, '1000', /tmp]
        securityContext: {capabilities: {drop: [ALL], add: [CHOWN]}}
