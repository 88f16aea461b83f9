name: autoscaler-overruled
title: Applying a manifest that sets replicas removes the pods that the autoscaler added
explain: |
  A HorizontalPodAutoscaler keeps at least five pods, but the Deployment's manifest says `replicas: 1`. Each `kubectl
  apply` of a new version scales the Deployment to one pod until the autoscaler scales it up again. Meanwhile, one pod
  has to serve the full load.
  https://github.com/kubernetes/kubernetes/issues/66385

  In this scenario, the autoscaler keeps three pods. The `holds` arm omits `replicas` from the manifest.
arms:
- name: fails
  steps:
  - apply:
    - &service
      apiVersion: v1
      kind: Service
      metadata: {name: shop}
      spec: {selector: {app: shop}, ports: [{port: 8080}]}
    - &autoscaler
      apiVersion: autoscaling/v2
      kind: HorizontalPodAutoscaler
      metadata: {name: shop}
      spec: {minReplicas: 3, maxReplicas: 6, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        # The bug.
        replicas: 1
        selector: {matchLabels: {app: shop}}
        template: &old
          metadata: {labels: {app: shop}}
          spec:
            containers:
            - name: shop
              image: luksa/kubia:v1
              readinessProbe: &probe {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: &hook {preStop: {sleep: {seconds: 10}}}
  - await: {pods: {ready: 3}}
  - load: {service: shop}
  - apply:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        replicas: 1
        selector: {matchLabels: {app: shop}}
        template: &new
          metadata: {labels: {app: shop}}
          spec:
            containers: [{name: shop, image: "luksa/kubia:v2", readinessProbe: *probe, lifecycle: *hook}]
  - await: {rolledOut: {deployment: shop, image: "luksa/kubia:v2"}}
  expect:
  # Once for the new Deployment, and once for the new version.
  - that: {events: {reason: SuccessfulRescale, count: 2}}

- name: holds
  neverFewer: [{ready: 3, labels: {app: shop}}]
  steps:
  - apply:
    - *service
    - *autoscaler
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      # The fix: no `replicas`.
      spec: {selector: {matchLabels: {app: shop}}, template: *old}
  - await: {pods: {ready: 3}}
  - load: {service: shop}
  - apply:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec: {selector: {matchLabels: {app: shop}}, template: *new}
  - await: {rolledOut: {deployment: shop, image: "luksa/kubia:v2"}}
  expect:
  - that: {events: {reason: SuccessfulRescale, count: 1}}
  - that: {failedRequests: 0}
