name: clock-skew
title: The nodes' clocks are skewed during a rollout with minReadySeconds
explain: |
  A new pod counts as available after it has been ready for minReadySeconds. The nodes' clocks are an hour behind, so
  according to their timestamps, a pod that just became ready has been ready for an hour. A controller that compared
  these timestamps with its own clock would continue immediately. Squall's controllers measure readiness only with their
  own clock (Kubernetes issue 29229), so the rollout waits for the full time.
mutant: trust-clocks
cluster: {recovery: squall}
arms:
- name: rollout
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia}
  - ctl: patch deployment kubia -p '{"spec":{"minReadySeconds":20}}'
  - fault: {clock: {of: kubelets, skew: -1h}}
    name: late-clocks
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
  - that: {failedRequests: 0}
    within: 1s
