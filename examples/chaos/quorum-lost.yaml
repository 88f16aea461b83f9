name: quorum-lost
title: All apiservers lose power at the same time, and come back later
explain: |
  All apiservers are killed in the middle of a rollout. The pods and their Service keep running. When the apiservers are
  back, every acknowledged write must still be there, nodes that could not send heartbeats must not count as lost, and
  the rollout must continue where it stopped.
mutant: no-sync
cluster: {checkers: 4}
arms:
- name: rollout
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - fault: {kill: apiservers}
    when: {newReplicaSet: {deployment: kubia, image: "luksa/kubia:v2", replicas: ">=2"}}
    name: power-cut
    for: 6s
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
    exit: any
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    within: 25s
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    within: 10s
    stays: 3s
  - that: {failedRequests: 0}
    within: 1s
