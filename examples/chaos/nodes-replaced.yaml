name: nodes-replaced
title: Every node is replaced during a rollout
explain: |
  A node pool is upgraded while a Deployment rolls out. Three new nodes join, and the old ones are drained and removed
  one by one. A PodDisruptionBudget keeps the drains from taking the last pods, and a DaemonSet must reach the new nodes.
mutant: forget-nodes
arms:
- name: rollout
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - apply:
    - apiVersion: policy/v1
      kind: PodDisruptionBudget
      metadata: {name: kubia}
      spec: {minAvailable: 2, selector: {matchLabels: {app: kubia}}}
    - apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: agent}
      spec:
        selector: {matchLabels: {app: agent}}
        template:
          metadata: {labels: {app: agent}}
          spec: {containers: [{name: agent, image: 'registry.k8s.io/pause:3.10'}]}
  - await: settled
  # This makes the rollout outlast the old nodes.
  - ctl: patch deployment kubia -p '{"spec":{"minReadySeconds":40}}'
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - sleep: 1s
  - addNodes: 3
  - await: {pods: {labels: {app: agent}, ready: 6}}
  - load: {service: kubia, node: node-3}
  - drain: node-0
  - removeNode: node-0
  - drain: node-1
  - removeNode: node-1
  - drain: node-2
  - removeNode: node-2
  - await: {rolledOut: {deployment: kubia, image: 'luksa/kubia:v2'}}
  expect:
  - that: {pods: {labels: {app: agent}, ready: 3, active: 3}}
    within: 20s
  - that: {requests: {failed: 0%}}
