# An init container copies a directory of the image, which the simulation does not have.
# expect: none
# flags: --only application --from old.yaml
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop/web:1
        securityContext: {readOnlyRootFilesystem: true}
        volumeMounts: [{name: scratch, mountPath: /app/etc, subPath: etc}]
      volumes: [{name: scratch, emptyDir: {}}]
      initContainers:
      - {name: copy, image: "shop/web:1", command: [cp, -r, /app/etc, /new/etc], volumeMounts: [{name: scratch, mountPath: /new}]}
