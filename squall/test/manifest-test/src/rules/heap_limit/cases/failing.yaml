# The heap of a program may grow beyond its memory limit.
# expect: advice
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
        env: [{name: JAVA_TOOL_OPTIONS, value: -Xmx2g}]
        resources: {limits: {memory: 1Gi}}
