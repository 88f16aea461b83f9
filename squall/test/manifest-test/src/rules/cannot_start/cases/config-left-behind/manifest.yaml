# The change removes a ConfigMap that is still mounted. kubectl leaves it in this cluster only.
# expect: error
# flags: --only application,cold-start --from old.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      volumes: [{name: settings, configMap: {name: settings}}]
      containers:
      - name: web
        image: shop/web:1
        volumeMounts: [{name: settings, mountPath: /etc/web}]
