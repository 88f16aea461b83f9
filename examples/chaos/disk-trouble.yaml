name: disk-trouble
title: Rollouts continue through a slow disk, a full disk, torn logs and a rolling restart of the apiservers
explain: |
  First, one apiserver's disk is slow. Then another apiserver's disk is full: that apiserver stops instead of
  acknowledging writes that it cannot store, and restarts when there is space. Next, all apiservers lose power at once,
  and their last writes are torn. Finally, the apiservers are restarted one by one. Rollouts continue throughout, and no
  acknowledged write may be lost.
mutant: no-sync
cluster: {checkers: 4}
arms:
- name: rollouts
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - fault: {slowDisk: {of: raft-leader, sync: 40ms}}
    name: slow-disk
    for: 3s
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    within: 25s
  - sleep: 3s
  - fault: {fullDisk: raft-follower}
    name: full-disk
    for: 2s
  - ctl: set image deployment kubia nodejs=luksa/kubia:v4
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v4"}}
    within: 25s
  - sleep: 3s
  - fault: {tear: apiservers}
    name: torn
    for: 1s
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
    exit: any
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    within: 25s
  - sleep: 2s
  - fault: {restart: apiserver-0}
    name: restart-0
    for: 1s
  - ctl: scale deployment kubia --replicas=5
  - await: {rolledOut: {deployment: kubia}}
    within: 25s
  - fault: {restart: apiserver-1}
    name: restart-1
    for: 1s
  - ctl: scale deployment kubia --replicas=3
  - await: {rolledOut: {deployment: kubia}}
    within: 25s
  - fault: {restart: apiserver-2}
    name: restart-2
    for: 1s
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    within: 10s
    stays: 3s
  - that: {pods: {active: 3, ready: 3}}
