name: late-endpoints
title: Endpoint updates arrive late while pods terminate
explain: |
  Nodes learn late that a pod is no longer an endpoint of its Service, and keep sending it requests while it terminates.
  A pod that exited immediately would refuse these connections. A pod that waits in a preStop hook keeps serving until
  every node has received the update, so no request fails.
mutant: no-draining
# Unlike the book's app, this one exits on SIGTERM.
images:
- {name: "luksa/kubia:*", shutdown: immediate, answer: {status: 200, body: "This is pod {pod}\n"}}
arms:
- name: rollout
  steps:
  - ctl: create -f ../careful/deployment.yaml
  - await: {rolledOut: {deployment: kubia}}
  - load: {service: kubia, clients: 12}
  - fault: {hold: {of: kubelets, kind: EndpointSlice, delay: 150ms}}
    name: late
  - ctl: set image deployment kubia nodejs=luksa/kubia:v2
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  - ctl: set image deployment kubia nodejs=luksa/kubia:v4
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v4"}}
  - ctl: rollout undo deployment kubia
  - await: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
  expect:
  - that: {rolledOut: {deployment: kubia, image: "luksa/kubia:v2"}}
    stays: 3s
  - that: {failedRequests: 0}
    within: 1s
