name: user-storm
title: Users change a Deployment repeatedly while the leaders are killed
explain: |
  A rollout is replaced by another, scaled while it is paused, undone and started again. In between, the leading
  controller-manager and the leading apiserver are killed. Meanwhile, several clients increment one counter with
  conditional writes, and no increment may be lost. At the end, the Deployment must match the users' last changes.
mutant: no-conflicts
cluster: {checkers: 2}
arms:
- name: storm
  steps:
  - ctl: create -f ../careful/deployment-long-hook.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - fault: {kill: controller-leader}
    when: {newReplicaSet: {deployment: kubia, replicas: ">=2"}}
    name: controllers-die
    for: 2s
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {newReplicaSet: {deployment: kubia, replicas: ">=1"}}
  - ctl: set image deployment kubia nodejs=luksa/kubia:v4
  - ctl: rollout pause deployment kubia
  - ctl: scale deployment kubia --replicas=6
  - fault: {kill: raft-leader}
    name: store-dies
    for: 2s
  - ctl: rollout resume deployment kubia
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - ctl: rollout undo deployment kubia
    exit: any
  - ctl: set image deployment kubia nodejs=luksa/kubia:v4
    exit: any
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v4"}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v4"}}
    stays: 3s
  - that: {pods: {active: 6, ready: 6}}
  - that: {failedRequests: 0}
    within: 1s
