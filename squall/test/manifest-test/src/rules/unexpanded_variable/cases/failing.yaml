# A container gets the text `$(NAME)` in place of a value.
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
        env:
        - {name: BUCKET, value: files-$(REGION)}
        - {name: REGION, value: eu}
