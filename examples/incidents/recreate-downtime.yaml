name: recreate-downtime
title: A chart uses the Recreate strategy, so every rollout is an outage
explain: |
  The kcp Helm chart used the `Recreate` strategy, in which all old pods must terminate before the first new pod starts.
  Every deployment caused downtime.
  https://github.com/kcp-dev/helm-charts/issues/154

  The `holds` arm omits the strategy, which defaults to a rolling update.
arms:
- name: fails
  clientsMayFail: true
  steps:
  - apply:
    - &service
      apiVersion: v1
      kind: Service
      metadata: {name: kcp}
      spec: {selector: {app: kcp}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: kcp}
      spec:
        replicas: 2
        # The bug.
        strategy: {type: Recreate}
        selector: {matchLabels: {app: kcp}}
        template: &pod
          metadata: {labels: {app: kcp}}
          spec:
            containers:
            - name: kcp
              image: luksa/kubia:v1
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: {preStop: {sleep: {seconds: 10}}}
  - await: {rolledOut: {deployment: kcp}}
  - load: {service: kcp}
  - ctl: set image deployment kcp kcp=luksa/kubia:v2
  - await: {rolledOut: {deployment: kcp, image: "luksa/kubia:v2"}}
  expect:
  - that: {failedRequests: ">=10"}

- name: holds
  steps:
  - apply:
    - *service
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: kcp}
      # The fix: no `strategy`.
      spec: {replicas: 2, selector: {matchLabels: {app: kcp}}, template: *pod}
  - await: {rolledOut: {deployment: kcp}}
  - load: {service: kcp}
  - ctl: set image deployment kcp kcp=luksa/kubia:v2
  - await: {rolledOut: {deployment: kcp, image: "luksa/kubia:v2"}}
  expect:
  - that: {failedRequests: 0}
