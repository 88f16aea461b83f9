name: quorum-lost
title: All apiservers lose power at the same time, and come back later
explain: |
  All apiservers are killed in the middle of a rollout. When they are back, every acknowledged write must still be
  there, nodes that could not send heartbeats must not count as lost, and the rollout must continue where it stopped.
  A second Deployment, which is not updated, must serve every request. The first one gets none, because it could lose
  some, as in Kubernetes: an old pod can exit before the nodes learn that it is terminating.
mutant: no-sync
cluster: {checkers: 4}
arms:
- name: rollout
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - barrier: serving
  - fault: {kill: apiservers}
    when: {newReplicaSet: {deployment: kubia, image: "luksa/kubia:v2", replicas: ">=2"}}
    name: power-cut
    for: 6s
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
    exit: any
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    within: 25s
  - barrier: recovered
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    within: 10s
    stays: 3s
- name: steady
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - barrier: serving
  - barrier: recovered
  expect:
  - that: {failedRequests: 0}
    within: 1s
    stays: 3s
