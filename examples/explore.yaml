# Steps that test Squall's Deployment and ReplicaSet controllers: squall explore --builtin examples/explore.yaml
# docs/reference/explore.md shows how to test the controllers of Kubernetes instead.
steps:
- - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "luksa/kubia:v1"}]}
- set image deployment web web=luksa/kubia:v2
- scale deployment web --replicas=2
- set image deployment web web=luksa/kubia:v4
- patch deployment web --type=merge -p '{"spec":{"replicas":1,"strategy":{"type":"Recreate","rollingUpdate":null}}}'
rules:
- name: no-surge
  always: objects.filter(it, it.kind == 'ReplicaSet').map(it, it.spec.replicas).sum() <= 3
