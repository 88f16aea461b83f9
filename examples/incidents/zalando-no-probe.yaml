name: zalando-no-probe
title: A broken version of the ingress replaces the working one on every node
explain: |
  Zalando's clusters have a proxy (skipper) on each node, updated by a DaemonSet. One version was started with a wrong
  command: it ran but served nothing. Without a readiness probe, a running pod counts as ready, so nothing stops such an
  update from reaching every node. Zalando added a probe, which stops the update at the first node.
  https://github.com/zalando-incubator/kubernetes-on-aws/pull/615

  The `holds` arm has that probe.
images:
- {name: "skipper:v1", port: 8080}
- {name: "skipper:wrong-command", port: 8080, startTime: 1h}
arms:
- name: fails
  clientsMayFail: true
  steps:
  - apply:
    - &service
      apiVersion: v1
      kind: Service
      metadata: {name: skipper}
      spec: {selector: {app: skipper}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: skipper}
      spec:
        selector: {matchLabels: {app: skipper}}
        template:
          metadata: {labels: {app: skipper}}
          spec:
            containers:
            - name: skipper
              image: skipper:v1
              lifecycle: &hook {preStop: {sleep: {seconds: 10}}}
  - await: {rolledOut: {daemonSet: skipper}}
  - load: {service: skipper}
  - ctl: set image daemonset skipper skipper=skipper:wrong-command
  - await: {rolledOut: {daemonSet: skipper, image: "skipper:wrong-command"}}
  - await: {failedRequests: ">=20"}
  - ctl: rollout undo daemonset skipper
  - await: {rolledOut: {daemonSet: skipper, image: "skipper:v1"}}
  expect:
  - that: {failedRequests: ">=20"}

- name: holds
  rolloutsMayBeStuck: true
  steps:
  - apply:
    - *service
    - apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: skipper}
      spec:
        selector: {matchLabels: {app: skipper}}
        template:
          metadata: {labels: {app: skipper}}
          spec:
            containers:
            - name: skipper
              image: skipper:v1
              # The fix.
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: *hook
  - await: {rolledOut: {daemonSet: skipper}}
  - load: {service: skipper}
  - ctl: set image daemonset skipper skipper=skipper:wrong-command
  - await: {pods: {image: "skipper:wrong-command", active: 1}}
  expect:
  - that: {pods: {image: "skipper:v1", ready: 2}}
    stays: 4s
  - that: {failedRequests: 0}
