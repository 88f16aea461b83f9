name: hook-without-time
title: A preStop hook outlasts the grace period, and requests are cut off
explain: |
  A preStop hook was meant to keep a pod running for five minutes, until its work was done. The pod was killed after 30
  seconds anyway: the hook's time counts towards `terminationGracePeriodSeconds`, which was left at its default.
  https://github.com/kubernetes/kubernetes/issues/65496

  In this scenario, each request takes three seconds, and the hook waits longer than that. The `holds` arm has a long
  enough grace period.
images:
- {name: "uploads:v1", port: 8080, answerTime: 3s}
arms:
- name: fails
  clientsMayFail: true
  steps:
  - apply:
    - &service
      apiVersion: v1
      kind: Service
      metadata: {name: uploads}
      spec: {selector: {app: uploads}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: uploads}
      spec:
        selector: {matchLabels: {app: uploads}}
        template:
          metadata: {labels: {app: uploads}}
          spec:
            # The bug.
            terminationGracePeriodSeconds: 10
            containers: &containers
            - name: uploads
              image: uploads:v1
              readinessProbe: {periodSeconds: 1, tcpSocket: {port: 8080}}
              lifecycle: {preStop: {exec: {command: [sleep, "40"]}}}
  - await: {rolledOut: {deployment: uploads}}
  - load: {service: uploads, clients: 8}
  - ctl: rollout restart deployment uploads
  - await: {rolledOut: {deployment: uploads}}
  expect:
  - that: {failedRequests: ">=1"}

- name: holds
  steps:
  - apply:
    - *service
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: uploads}
      spec:
        selector: {matchLabels: {app: uploads}}
        template:
          metadata: {labels: {app: uploads}}
          spec:
            # The fix.
            terminationGracePeriodSeconds: 60
            containers: *containers
  - await: {rolledOut: {deployment: uploads}}
  - load: {service: uploads, clients: 8}
  - ctl: rollout restart deployment uploads
  - await: {rolledOut: {deployment: uploads}}
  expect:
  - that: {failedRequests: 0}
