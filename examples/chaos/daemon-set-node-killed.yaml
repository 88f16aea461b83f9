name: daemon-set-node-killed
title: A node is killed during a DaemonSet update, and another node becomes eligible
explain: |
  A DaemonSet has one pod on each eligible node. One node is killed in the middle of an update. While that node has no
  ready pod, no other node may lose its pod. When the node is back, the update continues. Then another node gets the
  label that the DaemonSet selects, and must get a pod.
mutant: no-floor
cluster: {nodes: 4}
limit: 3m
settle: 30s
arms:
- name: rollout
  steps:
  - ctl: label node node-0 node-1 node-2 agents=yes
  - apply:
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: agent}
      spec:
        selector: {matchLabels: {app: agent}}
        updateStrategy: {rollingUpdate: {maxUnavailable: 1}}
        template:
          metadata: {labels: {app: agent}}
          spec:
            nodeSelector: {agents: "yes"}
            containers:
            - name: agent
              image: luksa/kubia:v1
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
  - await: {rolledOut: {daemonSet: agent}}
  - await: {pods: {labels: {app: agent}, ready: 3}}
  - fault: {kill: node-1}
    name: death
    when: {pods: {image: "luksa/kubia:v2", active: ">=1"}}
  - ctl: set image daemonset agent agent=luksa/kubia:v2
  - sleep: 10s
  - heal: death
  - await: {rolledOut: {daemonSet: agent, image: "luksa/kubia:v2"}}
  # Let the pods settle, because any pod change would also make the controller check the nodes.
  - sleep: 1s
  - ctl: label node node-3 agents=yes
  expect:
  - that: {pods: {image: "luksa/kubia:v2", active: 4, ready: 4}}
    stays: 3s
