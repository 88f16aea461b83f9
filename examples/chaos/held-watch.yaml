name: held-watch
title: The ReplicaSet controller receives pod events late
explain: |
  The leading controller-manager receives all pod events late. A controller that counted only the pods in its cache
  would create the same pods again. Squall's controller waits until its watch shows its own writes before it decides
  again (Kubernetes issue 129795).
mutant: stale-reads
arms:
- name: scaling
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - fault: {hold: {of: controller-leader, kind: Pod, delay: 60ms}}
    name: late
  - ctl: scale deployment kubia --replicas=8
  - await: {rolledOut: {deployment: kubia}}
    within: 20s
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    within: 20s
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
  - that: {failedRequests: 0}
    within: 1s
