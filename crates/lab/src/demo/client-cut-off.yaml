name: demo-client-cut-off
title: The client's network is cut in the middle of both kinds of update
explain: |
  The same app is updated twice: by `rolling-update`, which the client drives, and by a Deployment. Each client loses
  its network when the second of three new pods is requested. Only the Deployment finishes its update.
arms:
- name: rolling-update
  rolloutsMayBeStuck: true
  steps:
  - ctl: create -f ../careful/controller.yaml
  - await: {controller: {name: kubia-v1, available: 3}}
  # The client waits after this step until its network is cut, so that every run is cut at the same point.
  - ctl: >-
      rolling-update kubia-v1 kubia-v2 --image=luksa/kubia:v2 --update-period=100ms --poll-interval=50ms
      --request-timeout=3s --stop-after=scale-up:2
    as: client
  - await: {command: {name: client, is: stopped}}
  - await: {pods: {image: 'luksa/kubia:v2', active: 2}}
  - fault: {cut: {from: client}}
    name: client-network
  - resume: client
  - await: {command: {name: client, is: ended}}
  expect:
  - that: {controller: {name: kubia-v1, replicas: 2, available: 2}}
    stays: 100ms
  - that: {controller: {name: kubia-v2, replicas: 2, available: 2}}
    stays: 100ms

- name: deployment
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  # Each new pod must stay ready for a moment, so that the fault finds the rollout under way even on a busy machine.
  - ctl: patch deployment kubia -p '{"spec":{"minReadySeconds":10}}'
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {pods: {image: 'luksa/kubia:v2', active: '>=2'}}
  - fault: {cut: {from: client}}
    name: client-network
  - ctl: get deployment kubia --request-timeout=2s
    as: client
  - await: {command: {name: client, is: ended}}
  - await: {rolledOut: {deployment: kubia, image: 'luksa/kubia:v2'}}
  expect:
  - that: {pods: {image: 'luksa/kubia:v2', ready: 3, active: 3}}
    stays: 100ms
