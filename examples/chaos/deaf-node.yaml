name: deaf-node
title: A node sends heartbeats, but its watch receives no events
explain: |
  The watch events of one kubelet are withheld while its heartbeats continue. New pods that are bound to the node never
  start, and old pods that it should stop keep running. The rollout must wait within its limits: it removes no old pod
  for a new pod that has not started. When the watch resumes, the rollout continues, and no client request fails.
mutant: no-floor
arms:
- name: rollout
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - fault: {hold: {of: node-1, kind: Pod}}
    name: deaf
    for: 8s
  - ctl: scale deployment kubia --replicas=6
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
  - that: {failedRequests: 0}
    within: 1s
