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
---
apiVersion: v1
kind: Pod
metadata: {name: mailer}
spec:
  restartPolicy: Never
  containers: [{name: mailer, image: shop/mailer:1}]
