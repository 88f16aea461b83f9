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
        env: [{name: JAVA_TOOL_OPTIONS, value: -Xmx512m}]
        resources: {limits: {memory: 1Gi}}
