name: requests-after-sigterm
title: Pods exit on SIGTERM while they still receive requests
explain: |
  For months, each of a team's rollouts caused a few hundred 502 responses over about ten seconds. A terminating pod
  gets SIGTERM at the same moment as its address is removed from the endpoints. The application exited immediately, and
  the load balancer learned of the change a second or two later.
  https://minhle.xyz/blog/kubernetes-graceful-shutdown-sigterm-502-deploys

  In this scenario, endpoint changes reach the nodes late. In the `holds` arm, a preStop hook keeps the pod serving
  until the change has propagated.
arms:
- name: fails
  clientsMayFail: true
  steps:
  - apply:
    - &service
      apiVersion: v1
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
              image: example/shop:v1
              readinessProbe: &probe {periodSeconds: 1, httpGet: {path: /, port: 8080}}
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop, clients: 4}
  - fault: {hold: {of: kubelets, kind: EndpointSlice, delay: 100ms}}
    name: late
  - barrier: endpoint updates are delayed
  - ctl: set image deployment shop shop=example/shop:v2
  - await: {rolledOut: {deployment: shop, image: "example/shop:v2"}}
  - barrier: both are rolled out
  expect:
  - that: {failedRequests: ">=3"}

- name: holds
  steps:
  - apply:
    - *service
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
              image: example/shop:v1
              readinessProbe: *probe
              # The fix.
              lifecycle: {preStop: {sleep: {seconds: 25}}}
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop, clients: 4}
  - barrier: endpoint updates are delayed
  - ctl: set image deployment shop shop=example/shop:v2
  - await: {rolledOut: {deployment: shop, image: "example/shop:v2"}}
  - barrier: both are rolled out
  expect:
  - that: {failedRequests: 0}
