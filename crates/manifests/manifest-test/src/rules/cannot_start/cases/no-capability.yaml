# An init container changes owners without being root.
# expect: advice
# flags: --only application
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop/web:1
      securityContext: {runAsUser: 1000}
      initContainers:
      - {name: wait, image: "busybox", command: [sh, -c, "chown 999 /srv"]}
