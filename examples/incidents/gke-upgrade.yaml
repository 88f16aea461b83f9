name: gke-upgrade
title: Without a PodDisruptionBudget, nodes are upgraded faster than pods become ready
explain: |
  A team's GKE nodes were upgraded automatically on a Tuesday morning, and each node was drained in turn. Most
  Deployments had two pods and no PodDisruptionBudget, and new pods counted as ready before they could serve. Production
  was down for 45 minutes.
  https://dev.to/charlotte05478/the-gke-upgrade-that-took-down-our-production-pods-for-45-minutes-om9

  In this scenario, a pod takes three seconds to start serving. The second node is drained while the replacement for the
  first node's pod is still starting. The `holds` arm has a PodDisruptionBudget, so the drain waits.
cluster: {nodes: 2}
images:
- {name: "shop:v1", startTime: 3s}
arms:
- name: fails
  clientsMayFail: true
  steps:
  - apply: &shop
    - apiVersion: v1
      kind: Service
      metadata: {name: shop}
      spec: {selector: {app: shop}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        replicas: 2
        selector: {matchLabels: {app: shop}}
        template:
          metadata: {labels: {app: shop}}
          spec:
            containers:
            - name: shop
              image: shop:v1
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: {preStop: {sleep: {seconds: 10}}}
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop}
  - barrier: the first node
  - drain: node-0
  - heal: node-0
  - barrier: the second node
  - drain: node-1
  - await: {rolledOut: {deployment: shop}}
  expect:
  - that: {failedRequests: ">=20"}

- name: holds
  steps:
  - apply: *shop
  # The fix.
  - apply:
      apiVersion: policy/v1
      kind: PodDisruptionBudget
      metadata: {name: shop}
      spec: {minAvailable: 1, selector: {matchLabels: {app: shop}}}
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop}
  - barrier: the first node
  - drain: node-0
  - heal: node-0
  - barrier: the second node
  - drain: node-1
  - await: {rolledOut: {deployment: shop}}
  expect:
  - that: {failedRequests: 0}
