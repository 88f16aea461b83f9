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
        readinessProbe: {tcpSocket: {port: 8080}}
      initContainers: [{name: check, image: 'shop/worker:1', args: [wait-for-db]}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: 'post-install,post-upgrade'}}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: migrate, image: 'shop/worker:1', args: [migrate]}]
