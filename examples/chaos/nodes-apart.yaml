name: nodes-apart
title: Two nodes cannot reach each other, but both reach the control plane
explain: |
  The network between two nodes is down, but all other members can reach both. Their heartbeats arrive and their
  kubelets probe their own pods, so every pod and endpoint is ready and the rollout proceeds normally. Only requests
  that arrive at one node for a pod on the other node are affected. With retryBackends, as in this cluster, such a
  request is retried on another pod, and only requests that were in flight can fail. With one backend per connection, as
  in kube-proxy, each such request hangs until its client times out.
mutant: one-backend
cluster: {retryBackends: true}
arms:
- name: rollout
  clientsMayFail: true
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - ctl: scale deployment kubia --replicas=6
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia, clients: 6}
  - fault: {cut: {from: node-0, to: node-1}}
    name: apart
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  - sleep: 12s
  - heal: apart
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
  - that: {pods: {active: 6, ready: 6}}
    stays: 3s
  # At most one failure per client: the request that was in flight when the network went down.
  - that: {failedRequests: "<=6"}
    within: 1s
