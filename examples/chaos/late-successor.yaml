name: late-successor
title: The next controller leader receives the last writes of its predecessor late
explain: |
  The leading controller-manager is terminated while it scales up a Deployment. The standby receives pod events late, so
  it has not seen the newest pods when it is elected. It must not act until it has seen everything that was written
  before its election, or it would create the same pods again.
mutant: stale-reads
arms:
- name: scaling
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - fault: {hold: {of: controller-standby, kind: Pod, delay: 100ms}}
    name: late
  - fault: {terminate: controller-leader}
    name: followed
    when: {pods: {active: ">=10"}}
    for: 4s
  - ctl: scale deployment kubia --replicas=20
  - await: {rolledOut: {deployment: kubia}}
    within: 30s
  expect:
  - that: {pods: {active: 20, ready: 20}}
    stays: 3s
  - that: {failedRequests: 0}
    within: 1s
