name: leader-isolated
title: The Raft leader is isolated and does not notice
explain: |
  All packets between the leader and the other apiservers are dropped, but no connection is closed. The other apiservers
  elect a new leader. Clients can still reach the old leader, which believes that it still leads. It must not
  acknowledge any write or serve any read, because it cannot know what the new leader has committed.
mutant: local-reads
cluster: {checkers: 4}
arms:
- name: rollout
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - fault: {cut: {from: raft-leader, to: apiservers}}
    when: {newReplicaSet: {deployment: kubia, image: "luksa/kubia:v2", replicas: ">=2"}}
    name: alone
    for: 5s
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
