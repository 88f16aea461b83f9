# Only the command of the probe shows the admin port.
# expect: none
# flags: --only application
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
        image: shop/worker:1
        ports: [{containerPort: 2181}]
        readinessProbe: {exec: {command: [curl, 'http://localhost:8080/ready']}}
