name: demo
title: Both leaders are killed in the middle of a rollout under load
explain: |
  A Deployment rolls out from v1 to v2 while clients send requests continuously. Halfway through, the leading apiserver
  and the leading controller-manager are killed. The rollout continues, no request fails, and no invariant is violated.
cluster: {links: false}
arms:
- name: default
  steps:
  # Without a leader, nothing removes a terminating pod from the Service, so its hook must outlast even a slow takeover.
  - ctl: create -f ../careful/deployment-long-hook.yaml
  - await: {rolledOut: {deployment: kubia}}
  - ctl: label pods --all version=v1
  - load: {service: kubia, clients: 4}
  - await: {served: {version: v1, requests: '>=1'}}
  - fault: {kill: raft-leader}
    name: raft-leader
    when: {newReplicaSet: {deployment: kubia, image: 'luksa/kubia:v2', replicas: '>=2'}}
  - fault: {kill: controller-leader}
    name: controller-leader
    when: {newReplicaSet: {deployment: kubia, image: 'luksa/kubia:v2', replicas: '>=2'}}
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: 'luksa/kubia:v2'}}
  # There are leaders again, so the demo need not wait for the whole hook.
  - ctl: delete pods -l version=v1 --grace-period=25 --wait=false --ignore-not-found
  - heal: raft-leader
  - heal: controller-leader
  - await: {served: {version: v2, requests: '>=1'}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: 'luksa/kubia:v2'}}
    stays: 100ms
  - that: {pods: {image: 'luksa/kubia:v2', ready: 3, active: 3}}
    stays: 100ms
