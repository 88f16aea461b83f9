# The generator lists a file that does not exist.
# expect: advice
# flags: --only rollout
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata:
  name: stages
spec:
  generators:
  - git:
      files:
      - path: prod.json
      - path: staging.json
  template:
    metadata: {name: web}
    spec:
      source: {repoURL: https://git.example.com/web, path: deploy}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker}
spec:
  selector:
    matchLabels: {app: worker}
  template:
    metadata:
      labels: {app: worker}
    spec:
      containers: [{name: worker, image: example.com/worker:1}]
