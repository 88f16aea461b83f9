# A Deployment is scaled down while a good version replaces a broken one. The broken pods must be removed first
# (Kubernetes issue 119536).
steps:
- - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      minReadySeconds: 86400
      progressDeadlineSeconds: 90000
      strategy: {rollingUpdate: {maxSurge: 2, maxUnavailable: 0}}
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: web, image: "luksa/kubia:v1", readinessProbe: {tcpSocket: {port: 1}}}]
- patch deployment web --type=json -p '[{"op":"remove","path":"/spec/template/spec/containers/0/readinessProbe"}]'
- scale deployment web --replicas=2
rules:
- name: broken-pods-go-first
  whenSettled: >-
    !objects.exists(it, it.kind == 'Pod' && has(it.spec.containers[0].readinessProbe)) ||
    !history.exists(it, it.deleted && it.object.kind == 'Pod' && !has(it.object.spec.containers[0].readinessProbe))
