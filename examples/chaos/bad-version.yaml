name: bad-version
title: A bad version is rolled out with and without a readiness probe, and a controller-manager is killed during the undo
explain: |
  Version 3 returns errors from its fifth request on. With a readiness probe and minReadySeconds, the first new pod
  never becomes available: the rollout stalls, the old pods keep serving, and the undo has little to do. Without a
  probe, every pod is replaced by a failing one, and client requests fail until a user undoes the rollout. During the
  undo, the first arm kills the leading controller-manager and the second arm kills the standby.
mutant: no-readiness
arms:
- name: with-probe
  clientsMayFail: true
  steps:
  - ctl: create -f ../chapter/kubia-deployment-and-service-v1.yaml
  - await: {rolledOut: {deployment: kubia}}
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  - ctl: apply -f ../chapter/kubia-deployment-v3-with-readinesscheck.yaml
  - await: {newReplicaSet: {deployment: kubia, image: "luksa/kubia:v3", replicas: 1}}
  - load: {service: kubia}
  - sleep: 5s
  - await: {pods: {image: "luksa/kubia:v3", active: "<=1", ready: 0}}
    within: 2s
  - await: {pods: {image: "luksa/kubia:v2", ready: 3}}
    within: 2s
  - fault: {kill: controller-leader}
    name: killed-with-probe
    for: 2s
  - ctl: rollout undo deployment kubia
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
  - that: {failedRequests: "<=100"}
    within: 1s

- name: without-probe
  clientsMayFail: true
  steps:
  - ctl: create -f ../chapter/kubia-deployment-and-service-v1.yaml
  - await: {rolledOut: {deployment: kubia}}
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  - load: {service: kubia}
  - ctl: set image deployment kubia nodejs=luksa/kubia:v3
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v3"}}
  - await: {failedRequests: ">=20"}
  - fault: {kill: controller-standby}
    name: killed-without-probe
    for: 2s
  - ctl: rollout undo deployment kubia
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
