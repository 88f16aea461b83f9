name: stateful-set-isolated
title: The node of a StatefulSet pod is cut off during an update, and a user force-deletes the pod
explain: |
  A StatefulSet pod has its own name and data, so it must never run twice. Its node is cut off in the middle of an
  update, and the control plane cannot know whether the pod is still running. The controller waits: it creates no
  replacement and updates no other pod. Then a user force-deletes the pod. The controller recreates it on another node
  and finishes the update in order. When the node comes back, it stops the old pod.
mutant: force-away
limit: 3m
arms:
- name: rollout
  steps:
  - apply:
    - apiVersion: v1
      kind: Service
      metadata: {name: db}
      spec: {clusterIP: None, selector: {app: db}, ports: [{port: 8080}]}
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
            # Spread the pods across the nodes if possible.
            affinity:
              podAntiAffinity:
                preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}
            containers:
            - name: db
              image: luksa/kubia:v1
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
  - await: {rolledOut: {statefulSet: db}}
  - fault: {cut: {from: node-1}}
    name: isolated
    when: {pods: {image: "luksa/kubia:v2", active: ">=1"}}
  - ctl: set image statefulset db db=luksa/kubia:v2
  - await: {pods: {image: "luksa/kubia:v2", active: ">=1"}}
  - sleep: 7s
  - ctl: delete po --field-selector=spec.nodeName=node-1 -l app=db --force --grace-period=0
    exit: any
  - await: {rolledOut: {statefulSet: db, image: "luksa/kubia:v2"}}
  - heal: isolated
  expect:
  - that: {rolledOut: {statefulSet: db, image: "luksa/kubia:v2"}}
    stays: 3s
  - that: {pods: {labels: {app: db}, active: 3, ready: 3}}
    stays: 3s
