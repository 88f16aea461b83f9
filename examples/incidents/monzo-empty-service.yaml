name: monzo-empty-service
title: Restarted routers fail to start because one Service has no endpoints
explain: |
  On 27 October 2017, engineers at the bank Monzo restarted the routers between its services (linkerd). The new routers
  failed, and the whole platform was down. A service had been scaled to zero the day before, and the routers could not
  parse how that version of Kubernetes describes a service without endpoints. Deleting the empty services ended the
  outage.
  https://community.monzo.com/t/resolved-current-account-payments-may-fail-major-outage-27-10-2017/26296/95

  In this scenario, a router exits at startup if the Service `feature` exists and has no endpoints. The `holds` arm
  deletes the Service together with its pods.
arms:
- name: fails
  clientsMayFail: true
  steps:
  - apply: &feature
    - apiVersion: v1
      kind: Service
      metadata: {name: feature}
      spec: {selector: {app: feature}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: feature}
      spec:
        selector: {matchLabels: {app: feature}}
        template:
          metadata: {labels: {app: feature}}
          spec: {containers: [{name: feature, image: "luksa/kubia:v1"}]}
  - await: {endpoints: {service: feature, ready: 1}}
  - apply: &router
    - apiVersion: v1
      kind: Service
      metadata: {name: router}
      spec: {selector: {app: router}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: router}
      spec:
        serviceName: router
        replicas: 2
        selector: {matchLabels: {app: router}}
        template:
          metadata: {labels: {app: router}}
          spec:
            containers:
            - name: router
              image: luksa/kubia:v1
              command: [sh, -c, "if getent hosts feature; then nc -z feature 8080 || exit 1; fi; exec node app.js"]
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: {preStop: {sleep: {seconds: 10}}}
  - await: {rolledOut: {statefulSet: router}}
  - load: {service: router}
  - ctl: scale deployment feature --replicas=0
  - await: {endpoints: {service: feature, ready: 0}}
  - ctl: delete po router-1
  - await: {pods: {labels: {app: router}, ready: 2}}
    within: 3s
    optional: true
  - ctl: delete po router-0
  - await: {failedRequests: ">=20"}
  # What ended the outage.
  - ctl: delete service feature
  - await: {rolledOut: {statefulSet: router}}
  expect:
  - that: {failedRequests: ">=20"}

- name: holds
  steps:
  - apply: *feature
  - await: {endpoints: {service: feature, ready: 1}}
  - apply: *router
  - await: {rolledOut: {statefulSet: router}}
  - load: {service: router}
  - ctl: scale deployment feature --replicas=0
  # The fix.
  - ctl: delete service feature
  - ctl: delete po router-1
  - await: {pods: {labels: {app: router}, ready: 2}}
  - ctl: delete po router-0
  - await: {pods: {labels: {app: router}, ready: 2}}
  expect:
  - that: {failedRequests: 0}
