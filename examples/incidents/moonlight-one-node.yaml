name: moonlight-one-node
title: All pods of an application run on one node, and the node crashes
explain: |
  In January 2019, Moonlight's website and API had outages for days. The scheduler had placed several CPU-intensive pods
  on the same node. They used all of its CPU, the node's kernel panicked, and all of the pods were lost at once.
  https://updates.moonlightwork.com/outage-post-mortem-87370

  In this scenario, only one node is schedulable when the application is deployed, and that node fails later. The
  `holds` arm allows only one pod per node, so the second pod waits for another node. Refused connections are retried on
  another pod (`retryBackends`), so only the requests in flight when the node fails can be lost.
cluster: {nodes: 2, retryBackends: true}
arms:
- name: fails
  clientsMayFail: true
  steps:
  - ctl: cordon node-1
  - apply:
    - &service
      apiVersion: v1
      kind: Service
      metadata: {name: api}
      spec: {selector: {app: api}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: api}
      spec:
        replicas: 2
        selector: {matchLabels: {app: api}}
        template:
          metadata: {labels: {app: api}}
          spec:
            containers: &containers
            - name: api
              image: luksa/kubia:v1
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
  - await: {pods: {ready: 2}}
  - barrier: deployed
  - ctl: uncordon node-1
  - load: {service: api}
  - barrier: the node dies
  - fault: {kill: node-0}
    name: panic
  - await: {failedRequests: ">=100"}
  - barrier: the node comes back
  - heal: panic
  - await: {endpoints: {service: api, ready: 2}}
  expect:
  - that: {failedRequests: ">=100"}

- name: holds
  clientsMayFail: true
  steps:
  - ctl: cordon node-1
  - apply:
    - *service
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: api}
      spec:
        replicas: 2
        selector: {matchLabels: {app: api}}
        template:
          metadata: {labels: {app: api}}
          spec:
            # The fix.
            affinity:
              podAntiAffinity:
                requiredDuringSchedulingIgnoredDuringExecution:
                - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: api}}}
            containers: *containers
  - await: {pods: {ready: 1}}
  - barrier: deployed
  - ctl: uncordon node-1
  - await: {pods: {ready: 2}}
  - load: {service: api}
  - barrier: the node dies
  - barrier: the node comes back
  - await: {endpoints: {service: api, ready: 2}}
  expect:
  # The requests that were in flight.
  - that: {failedRequests: "<=5"}
