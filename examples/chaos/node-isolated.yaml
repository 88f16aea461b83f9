name: node-isolated
title: A node with old and new pods is cut off in the middle of a rollout, and comes back later
explain: |
  A node cannot reach any apiserver or any other node. Its pods keep running, but it cannot report their status, so the
  node counts as lost. A user force-deletes its pods, and replacements are created on other nodes. When the node comes
  back, it learns that its pods were deleted and must stop all of them.
mutant: keep-zombies
limit: 2m
arms:
- name: rollout
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - ctl: scale deployment kubia --replicas=6
  - await: {rolledOut: {deployment: kubia}}
  - fault: {cut: {from: node-1}}
    when: {all: [{newReplicaSet: {deployment: kubia, replicas: ">=3"}}, {oldReplicaSets: {deployment: kubia, replicas: ">=1"}}]}
    name: isolated
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - sleep: 7s
  - ctl: delete po --field-selector=spec.nodeName=node-1 -l app=kubia --force --grace-period=0
    exit: any
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  - heal: isolated
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
  - that: {pods: {active: 6, ready: 6}}
    stays: 3s
