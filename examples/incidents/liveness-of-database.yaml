name: liveness-of-database
title: A liveness probe depends on the database, so a slow database restarts every pod
explain: |
  On 3 November 2023, a database responded more slowly than usual. The liveness probes of an API waited for it and timed
  out after one second, so Kubernetes killed healthy pods. The remaining pods got more requests, became slow too, and
  were also killed. 80% of the infrastructure was down.
  https://www.vdnt.click/blog/k8s-liveness-probes

  In this scenario, the pods can serve without the database. In the `holds` arm, the liveness probe checks only the pod
  itself.
images:
- {name: "database:v1", port: 8080}
- {name: "database:slow", port: 8080, answerTime: 3s}
arms:
- name: fails
  clientsMayFail: true
  steps:
  - apply: &database
    - apiVersion: v1
      kind: Service
      metadata: {name: database}
      spec: {selector: {app: database}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: database}
      spec:
        selector: {matchLabels: {app: database}}
        template:
          metadata: {labels: {app: database}}
          spec: {containers: [{name: database, image: "database:v1"}]}
  - await: {endpoints: {service: database, ready: 1}}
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
            containers:
            - name: api
              image: luksa/kubia:v1
              readinessProbe: &probe {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              # The bug.
              livenessProbe:
                periodSeconds: 2
                timeoutSeconds: 5
                exec: {command: [curl, -m, "4", "http://database:8080/"]}
  - await: {rolledOut: {deployment: api}}
  - load: {service: api}
  - ctl: set image deployment database database=database:slow
  - await: {restarts: {labels: {app: api}, count: ">=2"}}
  - await: {failedRequests: ">=10"}
  - barrier: everything was restarted
  - ctl: set image deployment database database=database:v1
  - await: {endpoints: {service: api, ready: 2}}
  expect:
  - that: {failedRequests: ">=10"}

- name: holds
  steps:
  - apply: *database
  - await: {endpoints: {service: database, ready: 1}}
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
            containers:
            - name: api
              image: luksa/kubia:v1
              readinessProbe: *probe
              # The fix.
              livenessProbe: {periodSeconds: 2, timeoutSeconds: 5, httpGet: {path: /, port: 8080}}
  - await: {rolledOut: {deployment: api}}
  - load: {service: api}
  - ctl: set image deployment database database=database:slow
  - barrier: everything was restarted
  - ctl: set image deployment database database=database:v1
  expect:
  - that: {restarts: {labels: {app: api}, count: 0}}
  - that: {failedRequests: 0}
