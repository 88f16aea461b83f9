name: quota-stops-rollout
title: The quota covers the running pods but not the surge pods of a rollout
explain: |
  A namespace's pod quota equals its current number of pods. A rolling update first creates a pod of the new version,
  which the quota rejects (`exceeded quota`), and it removes no old pod until the new pod is ready. The old version
  keeps serving, and the new version never starts.
  https://github.com/kubernetes/kubernetes/issues/89209

  The `holds` arm has a quota large enough for a second set of pods.
arms:
- name: fails
  rolloutsMayBeStuck: true
  steps:
  - apply:
      apiVersion: v1
      kind: ResourceQuota
      metadata: {name: pods}
      # The bug.
      spec: {hard: {pods: "3"}}
  - apply: &shop
    - apiVersion: v1
      kind: Service
      metadata: {name: shop}
      spec: {selector: {app: shop}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        replicas: 3
        selector: {matchLabels: {app: shop}}
        template:
          metadata: {labels: {app: shop}}
          spec:
            containers:
            - name: shop
              image: luksa/kubia:v1
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: {preStop: {sleep: {seconds: 10}}}
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop}
  - ctl: set image deployment shop shop=luksa/kubia:v2
  - await: {rolledOut: {deployment: shop, image: "luksa/kubia:v2"}}
    within: 4s
    optional: true
  expect:
  - that: {events: {reason: FailedCreate}}
  - that: {newReplicaSet: {deployment: shop, image: "luksa/kubia:v2", available: 0}}
    stays: 3s

- name: holds
  steps:
  - apply:
      apiVersion: v1
      kind: ResourceQuota
      metadata: {name: pods}
      # The fix.
      spec: {hard: {pods: "6"}}
  - apply: *shop
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop}
  - ctl: set image deployment shop shop=luksa/kubia:v2
  - await: {rolledOut: {deployment: shop, image: "luksa/kubia:v2"}}
  expect:
  - that: {events: {reason: FailedCreate, count: 0}}
  - that: {failedRequests: 0}
