name: client-interrupted
title: The client is killed or cut off in the middle of an update
explain: |
  This is the main point of chapter 9 of Kubernetes in Action. `squall rolling-update` drives an update from the client:
  it scales one ReplicationController up and the other down, one request at a time. If the client is killed or loses its
  network, nothing continues the update, and it stays half finished. A Deployment receives the desired state in one
  request, and the control plane drives the update. The same fault on its client has no effect: the Deployment
  converges.

  Four arms run in parallel: each kind of update, with its client killed and with its client cut off. Each fault comes
  when the second of three new pods exists. `rolling-update` waits there for the fault (`--stop-after`).
mutant: no-floor

arms:
- name: imperative-killed
  rolloutsMayBeStuck: true
  steps:
  - ctl: create -f ../careful/controller-long-hook.yaml
  - await: {controller: {name: kubia-v1, available: 3}}
  - load: {service: kubia, pause: 50ms}
  - ctl: >-
      rolling-update kubia-v1 kubia-v2 --image=luksa/kubia:v2 --update-period=200ms --poll-interval=50ms
      --stop-after=scale-up:2
    as: updater
  - await: {command: {name: updater, is: stopped}}
  - await: {pods: {image: "luksa/kubia:v2", active: 2}}
  - fault: {kill: command updater}
    name: client-killed
  - await: {command: {name: updater, is: ended}}
  expect:
  - that: {controller: {name: kubia-v1, replicas: ">=1", available: ">=1"}}
    stays: 5s
  - that: {controller: {name: kubia-v2, replicas: "<=2"}}
    stays: 5s
  - that: {failedRequests: 0}
    within: 1s

- name: imperative-cut-off
  rolloutsMayBeStuck: true
  steps:
  - ctl: create -f ../careful/controller-long-hook.yaml
  - await: {controller: {name: kubia-v1, available: 3}}
  - load: {service: kubia, pause: 50ms}
  - ctl: >-
      rolling-update kubia-v1 kubia-v2 --image=luksa/kubia:v2 --update-period=200ms --poll-interval=50ms
      --request-timeout=5s --stop-after=scale-up:2
    as: updater
  - await: {command: {name: updater, is: stopped}}
  - await: {pods: {image: "luksa/kubia:v2", active: 2}}
  - fault: {cut: {from: client}}
    name: client-cut-off
  - resume: updater
  - await: {command: {name: updater, is: ended}}
  expect:
  - that: {controller: {name: kubia-v1, replicas: ">=1", available: ">=1"}}
    stays: 5s
  - that: {controller: {name: kubia-v2, replicas: "<=2"}}
    stays: 5s
  - that: {failedRequests: 0}
    within: 1s

- name: declarative-killed
  steps:
  - ctl: create -f ../careful/deployment-long-hook.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia, pause: 50ms}
  # The new pods take a moment to become ready, so that the fault finds the rollout under way even on a busy machine.
  - ctl: >-
      patch deployment kubia -p '{"spec": {"template": {"spec": {"containers":
      [{"name": "nodejs", "image": "luksa/kubia:v2", "readinessProbe": {"initialDelaySeconds": 10}}]}}}}'
  - ctl: rollout status deployment kubia
    as: watcher
  - fault: {kill: command watcher}
    when: {pods: {image: "luksa/kubia:v2", active: ">=2"}}
    name: client-killed
  - await: {command: {name: watcher, is: ended}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  - that: {failedRequests: 0}
    within: 1s

- name: declarative-cut-off
  steps:
  - ctl: create -f ../careful/deployment-long-hook.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia, pause: 50ms}
  # The new pods take a moment to become ready, so that the fault finds the rollout under way even on a busy machine.
  - ctl: >-
      patch deployment kubia -p '{"spec": {"template": {"spec": {"containers":
      [{"name": "nodejs", "image": "luksa/kubia:v2", "readinessProbe": {"initialDelaySeconds": 10}}]}}}}'
  - ctl: rollout status deployment kubia
    as: watcher
  - fault: {cut: {from: client}}
    when: {pods: {image: "luksa/kubia:v2", active: ">=2"}}
    name: client-cut-off
    until: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  - that: {failedRequests: 0}
    within: 1s
