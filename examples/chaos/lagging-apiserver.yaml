name: lagging-apiserver
title: The controllers must reconnect to an apiserver that lags behind
explain: |
  Both Raft followers receive everything late. While a Deployment is scaled up, all connections of the leading
  controller-manager are reset. It reconnects to a lagging follower, whose state does not include the controller's
  latest writes. The controller must not act on that state, or it would create the same pods again (Kubernetes issue
  59848).
mutant: stale-reads
arms:
- name: scaling
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - fault: {slow: {from: raft-leader, to: apiservers, delay: 150ms, oneWay: true}}
    name: lag
  - fault: {cut: {from: controller-leader, reset: true}}
    when: {pods: {active: ">=6"}}
    name: thrown-back
    for: 300ms
  - ctl: scale deployment kubia --replicas=8
    exit: any
  - await: {rolledOut: {deployment: kubia}}
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
    exit: any
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
