name: stateful-set-stuck
title: A StatefulSet is updated to a nonexistent image, and reverting does not help
explain: |
  A StatefulSet was updated to an image that does not exist. Its controller replaced one pod and waited for that pod to
  become ready. When the old image was restored, the controller kept waiting, because it replaces no pod while one is
  unready. The broken pod has to be deleted manually.
  https://github.com/kubernetes/kubernetes/issues/67250

  The `holds` arm deletes the broken pod after restoring the old image.
arms:
- name: fails
  rolloutsMayBeStuck: true
  steps:
  - apply: &database
    - apiVersion: v1
      kind: Service
      metadata: {name: db}
      spec: {selector: {app: db}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: db}
      spec:
        serviceName: db
        replicas: 3
        selector: {matchLabels: {app: db}}
        template:
          metadata: {labels: {app: db}}
          spec:
            containers:
            - name: db
              image: luksa/kubia:v1
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: {preStop: {sleep: {seconds: 10}}}
  - await: {rolledOut: {statefulSet: db}}
  - load: {service: db}
  - ctl: set image statefulset db db=luksa/kubia:missing
  - await: {events: {reason: Failed, object: db-2}}
  - ctl: set image statefulset db db=luksa/kubia:v1
  - await: {rolledOut: {statefulSet: db}}
    within: 4s
    optional: true
  expect:
  - that: {pods: {image: "luksa/kubia:missing", active: 1}}
    stays: 3s

- name: holds
  steps:
  - apply: *database
  - await: {rolledOut: {statefulSet: db}}
  - load: {service: db}
  - ctl: set image statefulset db db=luksa/kubia:missing
  - await: {events: {reason: Failed, object: db-2}}
  - ctl: set image statefulset db db=luksa/kubia:v1
  # The fix.
  - ctl: delete po db-2
  - await: {rolledOut: {statefulSet: db}}
  expect:
  - that: {pods: {image: "luksa/kubia:v1", ready: 3}}
  - that: {failedRequests: 0}
