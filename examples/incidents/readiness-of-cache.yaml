name: readiness-of-cache
title: Readiness probes depend on a shared cache, so a cache outage makes every pod unready
explain: |
  The readiness probes of GOV.UK's applications checked their caches and databases. In February 2022, its engineers
  removed those checks. If a non-essential cache had gone down, every pod would have become unready at the same moment,
  and a cache outage would have become a site outage.
  https://github.com/alphagov/govuk-helm-charts/pull/132

  In the `holds` arm, the probe checks only the pod itself.
arms:
- name: fails
  clientsMayFail: true
  steps:
  - apply: &cache
    - apiVersion: v1
      kind: Service
      metadata: {name: cache}
      spec: {selector: {app: cache}, ports: [{port: 11211}]}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: cache}
      spec:
        selector: {matchLabels: {app: cache}}
        template:
          metadata: {labels: {app: cache}}
          spec: {containers: [{name: cache, image: "memcached:1.6"}]}
  - apply:
    - &service
      apiVersion: v1
      kind: Service
      metadata: {name: pages}
      spec: {selector: {app: pages}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: pages}
      spec:
        replicas: 3
        selector: {matchLabels: {app: pages}}
        template:
          metadata: {labels: {app: pages}}
          spec:
            containers:
            - name: pages
              image: luksa/kubia:v1
              # The bug.
              readinessProbe: {periodSeconds: 1, exec: {command: [nc, -z, cache, "11211"]}}
  - await: {rolledOut: {deployment: pages}}
  - load: {service: pages}
  - ctl: scale deployment cache --replicas=0
  - await: {failedRequests: ">=20"}
  - ctl: scale deployment cache --replicas=1
  - await: {endpoints: {service: pages, ready: 3}}
  expect:
  - that: {failedRequests: ">=20"}

- name: holds
  steps:
  - apply: *cache
  - apply:
    - *service
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: pages}
      spec:
        replicas: 3
        selector: {matchLabels: {app: pages}}
        template:
          metadata: {labels: {app: pages}}
          spec:
            containers:
            - name: pages
              image: luksa/kubia:v1
              # The fix.
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
  - await: {rolledOut: {deployment: pages}}
  - load: {service: pages}
  - ctl: scale deployment cache --replicas=0
  - sleep: 3s
  - ctl: scale deployment cache --replicas=1
  expect:
  - that: {pods: {labels: {app: pages}, ready: 3}}
  - that: {failedRequests: 0}
