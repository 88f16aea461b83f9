# Another program gets the flags of the old one.
# expect: advice
# flags: --from old.yaml --only application
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker}
spec:
  selector: {matchLabels: {app: worker}}
  template:
    metadata: {labels: {app: worker}}
    spec:
      containers:
      - name: worker
        image: shop/sender:1
        args: [--queue=mail]
