# Two updates in a row. With the fault "lag", a controller that trusts its stale ReplicaSet cache creates too many pods.
steps:
- - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      strategy: {rollingUpdate: {maxSurge: 2, maxUnavailable: 0}}
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "luksa/kubia:v1"}]}
- set image deployment web web=luksa/kubia:v2
- set image deployment web web=luksa/kubia:v4
rules:
- name: surge
  always: objects.filter(it, it.kind == 'ReplicaSet').map(it, it.spec.replicas).sum() <= 6
