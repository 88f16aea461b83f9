# The pods wait for a Job that each version names differently. A rollback creates the old one again.
# expect: none
# flags: --only application --from old.yaml --deploy-tool helm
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
      initContainers:
      - {name: wait, image: "shop/web:1", command: [sh, -c, "until kubectl get job migrate-2; do sleep 2; done"]}
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate-2}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: migrate, image: "shop/web:1", command: [./manage.py, migrate]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: web}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: default}]
