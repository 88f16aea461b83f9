name: budget-blocks-drain
title: A PodDisruptionBudget that requires the only pod to stay available blocks a node drain
explain: |
  `kubectl drain` got stuck on a single-pod Deployment whose PodDisruptionBudget has `minAvailable: 1`. An eviction does
  not create a replacement first, so the budget never allows it. Node upgrades wait until such pods are deleted
  manually.
  https://github.com/kubernetes/kubernetes/issues/66811

  In this scenario, both nodes are drained in turn. The `holds` arm has two pods.
cluster: {nodes: 2}
arms:
- name: fails
  steps:
  - apply:
    - &service
      apiVersion: v1
      kind: Service
      metadata: {name: shop}
      spec: {selector: {app: shop}, ports: [{port: 8080}]}
    - &budget
      apiVersion: policy/v1
      kind: PodDisruptionBudget
      metadata: {name: shop}
      spec: {minAvailable: 1, selector: {matchLabels: {app: shop}}}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        # The bug.
        replicas: 1
        selector: {matchLabels: {app: shop}}
        template: &pod
          metadata: {labels: {app: shop}}
          spec:
            containers:
            - name: shop
              image: luksa/kubia:v1
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: {preStop: {sleep: {seconds: 10}}}
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop}
  - barrier: the first node
  - drain: node-0
    within: 4s
    optional: true
  - heal: node-0
  - barrier: the second node
  - drain: node-1
    within: 4s
    optional: true
  expect:
  # The pod was never evicted.
  - that: {events: {reason: Killing, count: 0}}

- name: holds
  steps:
  - apply:
    - *service
    - *budget
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        # The fix.
        replicas: 2
        selector: {matchLabels: {app: shop}}
        template: *pod
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop}
  - barrier: the first node
  - drain: node-0
  - heal: node-0
  - barrier: the second node
  - drain: node-1
  - await: {rolledOut: {deployment: shop}}
  expect:
  - that: {events: {reason: Killing, count: ">=2"}}
  - that: {failedRequests: 0}
