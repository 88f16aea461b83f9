name: grafana-priorities
title: Higher-priority pods preempt the production pods
explain: |
  Grafana Labs gave the large pods of its Hosted Prometheus service a higher priority than other pods, so that the extra
  pod that an upgrade needs could be scheduled by preemption. On 19 July 2019, these priorities caused an outage of
  about 30 minutes.
  https://grafana.com/blog/2019/07/24/how-a-production-outage-was-caused-using-kubernetes-pod-priorities/

  In this scenario, a second installation gets the new priority before production does. A node has capacity for only one
  of the two, so the scheduler preempts production. In the `holds` arm, production has the same priority, and the second
  installation stays pending.
arms:
- name: fails
  clientsMayFail: true
  steps:
  - apply:
    - apiVersion: scheduling.k8s.io/v1
      kind: PriorityClass
      metadata: {name: ingester-of-fails}
      value: 1000
    - &service
      apiVersion: v1
      kind: Service
      metadata: {name: production}
      spec: {selector: {app: production}, ports: [{port: 8080}]}
    # Production has no priority yet.
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: production}
      spec:
        replicas: 2
        selector: {matchLabels: {app: production}}
        template:
          metadata: {labels: {app: production}}
          spec:
            nodeSelector: {kubernetes.io/hostname: node-0}
            containers: &containers
            - name: ingester
              image: luksa/kubia:v1
              resources: {requests: {cpu: "12"}}
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: {preStop: {sleep: {seconds: 10}}}
  - await: {rolledOut: {deployment: production}}
  - load: {service: production}
  - apply:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: second}
      spec:
        replicas: 2
        selector: {matchLabels: {app: second}}
        template:
          metadata: {labels: {app: second}}
          spec:
            priorityClassName: ingester-of-fails
            nodeSelector: {kubernetes.io/hostname: node-0}
            containers: *containers
  - await: {failedRequests: ">=20"}
  - ctl: delete deployment second
  - await: {rolledOut: {deployment: production}}
  expect:
  - that: {events: {reason: Preempted, count: 2}}
  - that: {failedRequests: ">=20"}

- name: holds
  rolloutsMayBeStuck: true
  steps:
  - apply:
    - apiVersion: scheduling.k8s.io/v1
      kind: PriorityClass
      metadata: {name: ingester-of-holds}
      value: 1000
    - *service
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: production}
      spec:
        replicas: 2
        selector: {matchLabels: {app: production}}
        template:
          metadata: {labels: {app: production}}
          spec:
            # The fix.
            priorityClassName: ingester-of-holds
            nodeSelector: {kubernetes.io/hostname: node-1}
            containers: *containers
  - await: {rolledOut: {deployment: production}}
  - load: {service: production}
  - apply:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: second}
      spec:
        replicas: 2
        selector: {matchLabels: {app: second}}
        template:
          metadata: {labels: {app: second}}
          spec:
            priorityClassName: ingester-of-holds
            nodeSelector: {kubernetes.io/hostname: node-1}
            containers: *containers
  - await: {events: {reason: FailedScheduling}}
  expect:
  - that: {pods: {labels: {app: production}, ready: 2}}
    stays: 3s
  - that: {failedRequests: 0}
