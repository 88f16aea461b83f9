name: controller-killed
title: The controller-manager is killed between creating the new ReplicaSet and updating the Deployment's status
explain: |
  The leading controller-manager creates the ReplicaSet for the new version, and is killed before the Deployment's
  status shows it: its link is slow, and everything that it sends after the ReplicaSet is lost. The next leader finds
  the ReplicaSet by its template and does not create a second one. No required pod is scaled down, and no client request
  fails.
mutant: trust-status
arms:
- name: rollout
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - fault: {slow: {from: controller-leader, delay: 150ms, oneWay: true}}
    name: slow
  - fault: {cut: {from: controller-leader, oneWay: true}}
    when: {newReplicaSet: {deployment: kubia, image: "luksa/kubia:v2"}}
    name: last-words-lost
    for: 3s
  - fault: {kill: controller-leader}
    when: {newReplicaSet: {deployment: kubia, image: "luksa/kubia:v2"}}
    after: 150ms
    name: killed
    for: 3s
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
  - that: {failedRequests: 0}
    within: 1s
