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
        volumeMounts: [{name: settings, mountPath: /etc/worker}]
      volumes: [{name: settings, configMap: {name: worker}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: worker}
data:
  worker.yaml: |
    queue: mail
    threads: 4
