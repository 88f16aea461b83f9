name: client-interrupted-every-step
title: The client of a rolling-update is killed or cut off after each of its steps
explain: |
  Repeats client-interrupted for the individual steps of a rolling-update of three pods. Whichever step is interrupted,
  the update never finishes, and the ReplicationControllers stay as they are. The client suspends itself after the
  chosen step (`--stop-after`), so that the fault hits exactly that step. One more arm updates a Deployment, which
  converges.
mutant: no-floor
limit: 2m
arms:
- name: killed-after-${step}
  rolloutsMayBeStuck: true
  forEach:
    step: ["template:1", "pod:2", "selector:1", "created:1", "scale-up:1", "scale-down:1", "scale-up:3"]
  steps:
  - ctl: create -f ../careful/controller.yaml
  - await: {controller: {name: kubia-v1, available: 3}}
  - load: {service: kubia, clients: 1}
  - ctl: rolling-update kubia-v1 kubia-v2 --image=luksa/kubia:v2 --update-period=50ms --poll-interval=50ms --stop-after=${step}
    as: updater
  - await: {command: {name: updater, is: stopped}}
  - fault: {kill: command updater}
    name: killed
  - await: {command: {name: updater, is: ended}}
  expect:
  - that: {controller: {name: kubia-v1, replicas: ">=1"}}
    stays: 5s
  - that: {failedRequests: 0}
    within: 1s

- name: cut-off-after-${step}
  rolloutsMayBeStuck: true
  forEach:
    step: ["template:1", "pod:2", "selector:1", "created:1", "scale-up:1", "scale-down:1", "scale-up:3"]
  steps:
  - ctl: create -f ../careful/controller.yaml
  - await: {controller: {name: kubia-v1, available: 3}}
  - load: {service: kubia, clients: 1}
  - ctl: >-
      rolling-update kubia-v1 kubia-v2 --image=luksa/kubia:v2 --update-period=50ms --poll-interval=50ms
      --request-timeout=2s --stop-after=${step}
    as: updater
  - await: {command: {name: updater, is: stopped}}
  - fault: {cut: {from: client}}
    name: cut-off
  - resume: updater
  - await: {command: {name: updater, is: ended}}
  expect:
  - that: {controller: {name: kubia-v1, replicas: ">=1"}}
    stays: 5s
  - that: {failedRequests: 0}
    within: 1s

- name: declarative
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia, clients: 1}
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - ctl: rollout status deployment kubia
    as: watcher
  - fault: {kill: command watcher}
    name: killed
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  - that: {failedRequests: 0}
    within: 1s
