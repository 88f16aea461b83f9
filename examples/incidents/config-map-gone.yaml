name: config-map-gone
title: An upgrade removes a ConfigMap, so replacement pods cannot start
explain: |
  KubeBlocks, a database operator, was upgraded from 0.8.2 to 0.9. Pods of existing clusters then failed, because a
  ConfigMap that they referenced was not found.
  https://github.com/apecloud/kubeblocks/issues/7202

  Running pods are unaffected, because they have already read their environment. The problem appears when the first pod
  is replaced. In the `holds` arm, the ConfigMap is optional.
arms:
- name: fails
  rolloutsMayBeStuck: true
  steps:
  - apply:
    - &config
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: db-env}
      data: {MODE: replica}
    - &service
      apiVersion: v1
      kind: Service
      metadata: {name: db}
      spec: {selector: {app: db}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: db}
      spec:
        serviceName: db
        replicas: 2
        selector: {matchLabels: {app: db}}
        template:
          metadata: {labels: {app: db}}
          spec:
            containers:
            - name: db
              image: luksa/kubia:v1
              # The bug.
              envFrom: [{configMapRef: {name: db-env}}]
              readinessProbe: &probe {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: &hook {preStop: {sleep: {seconds: 10}}}
  - await: {rolledOut: {statefulSet: db}}
  - load: {service: db}
  - ctl: delete configmap db-env
  - ctl: rollout restart statefulset db
  - await: {rolledOut: {statefulSet: db}}
    within: 5s
    optional: true
  expect:
  - that: {pods: {active: 2, ready: 1}}
    stays: 3s

- name: holds
  steps:
  - apply:
    - *config
    - *service
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: db}
      spec:
        serviceName: db
        replicas: 2
        selector: {matchLabels: {app: db}}
        template:
          metadata: {labels: {app: db}}
          spec:
            containers:
            - name: db
              image: luksa/kubia:v1
              # The fix.
              envFrom: [{configMapRef: {name: db-env, optional: true}}]
              readinessProbe: *probe
              lifecycle: *hook
  - await: {rolledOut: {statefulSet: db}}
  - load: {service: db}
  - ctl: delete configmap db-env
  - ctl: rollout restart statefulset db
  - await: {rolledOut: {statefulSet: db}}
  expect:
  - that: {pods: {active: 2, ready: 2}}
  - that: {failedRequests: 0}
