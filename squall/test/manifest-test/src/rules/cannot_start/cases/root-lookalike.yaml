# An image in another registry only has the name of an official one.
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
        image: registry.example.com/node:22
        securityContext: {runAsNonRoot: true}
