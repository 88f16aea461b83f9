name: controller-paused
title: The leading controller-manager stalls until its Lease expires, and its writes arrive after the next election
explain: |
  The leader is creating pods when its packets stop arriving. Its Lease expires, and a new leader creates the remaining
  pods. Then the old leader's packets arrive, with requests for pods that are no longer needed. The store rejects these
  writes, because each write identifies the election that its sender won. Later, the leader is frozen (SIGSTOP) until
  its Lease expires, and resumes (SIGCONT) as if it were still the leader. Its writes are rejected too.
mutant: no-fencing
cluster: {nodes: 2, recovery: squall}
arms:
- name: scaling
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - fault: {slow: {from: controller-leader, delay: 100ms, oneWay: true}}
    name: slow
  - fault: {cut: {from: controller-leader, oneWay: true}}
    when: {pods: {active: ">=5"}}
    name: packets-late
    for: 3500ms
  - ctl: scale deployment kubia --replicas=20
  - await: {rolledOut: {deployment: kubia}}
  - ctl: scale deployment kubia --replicas=26
  - await: {pods: {active: ">=21"}}
  - fault: {pause: controller-leader}
    name: frozen
    for: 3s
  - await: {rolledOut: {deployment: kubia}}
  expect:
  - that: {rolledOut: {deployment: kubia}}
    stays: 3s
  - that: {pods: {active: 26, ready: 26}}
  - that: {failedRequests: 0}
    within: 1s
