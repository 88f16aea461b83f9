name: raft-leader-paused
title: The Raft leader is frozen, another is elected, and the old leader resumes as if it still led
explain: |
  SIGSTOP freezes the Raft leader in the middle of a rollout. The other apiservers elect a new leader and continue. When
  the old leader resumes, its clients send it requests before it has learned of the new term. A read from its local
  state would be older than what other clients have already seen, so it confirms its leadership with a quorum before
  each read.
mutant: local-reads
cluster: {checkers: 4}
arms:
- name: rollout
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - fault: {pause: raft-leader}
    when: {newReplicaSet: {deployment: kubia, image: "luksa/kubia:v2", replicas: ">=2"}}
    name: frozen
    # An old pod may be terminating, and the nodes must learn of it within its grace period of 3 s.
    for: 2s
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
