name: chapter
title: Both kinds of update, with each fault at each step
explain: The same app is updated by `rolling-update`, which the client drives, and by a Deployment.
cluster: {lean: true}
arms:
- name: rolling-update
  steps:
  - ctl: create -f ../careful/controller-long-hook.yaml
  - await: settled
  - load: {service: kubia, rate: 10}
  - ctl: >-
      rolling-update kubia-v1 kubia-v2 --image=luksa/kubia:v2 --update-period=100ms --poll-interval=100ms
      --request-timeout=8s

- name: deployment
  steps:
  - ctl: create -f ../careful/deployment-long-hook.yaml
  - await: settled
  - load: {service: kubia, rate: 10}
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2 --request-timeout=8s
  - ctl: rollout status deployment kubia --timeout=8s --request-timeout=8s
