name: reddit-node-labels
title: An upgrade removes a node label, and a selector no longer matches any node
explain: |
  On 14 March 2023, Reddit was down for 314 minutes after an upgrade from Kubernetes 1.23 to 1.24. The new version
  removed the label `node-role.kubernetes.io/master` from the control plane nodes. The route reflectors of the cluster's
  network were selected by that label, so none was left, and the nodes lost their routes.
  https://www.reddit.com/r/RedditEng/comments/11xx5o0/you_broke_reddit_the_piday_outage/

  In this scenario, the pods of a DaemonSet run on the nodes with that label. The `holds` arm selects nodes by the label
  that remains, `node-role.kubernetes.io/control-plane`.
arms:
- name: fails
  clientsMayFail: true
  steps:
  - ctl: &before label node --all node-role.kubernetes.io/master= node-role.kubernetes.io/control-plane=
  - apply:
    - &service
      apiVersion: v1
      kind: Service
      metadata: {name: reflector}
      spec: {selector: {app: reflector}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: reflector}
      spec:
        selector: {matchLabels: {app: reflector}}
        template:
          metadata: {labels: {app: reflector}}
          spec:
            # The bug.
            nodeSelector: {node-role.kubernetes.io/master: ""}
            containers: &containers
            - name: reflector
              image: luksa/kubia:v1
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: {preStop: {sleep: {seconds: 10}}}
  - await: {pods: {ready: 3}}
  - load: {service: reflector}
  - barrier: upgrade
  - ctl: label node --all node-role.kubernetes.io/master-
  - await: {failedRequests: ">=20"}
  # What ended the outage.
  - ctl: label node --all node-role.kubernetes.io/master=
  - await: {pods: {ready: 3}}
  expect:
  - that: {failedRequests: ">=20"}

- name: holds
  neverFewer: [{ready: 3, labels: {app: reflector}}]
  steps:
  - ctl: *before
  - apply:
    - *service
    - apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: reflector}
      spec:
        selector: {matchLabels: {app: reflector}}
        template:
          metadata: {labels: {app: reflector}}
          spec:
            # The fix.
            nodeSelector: {node-role.kubernetes.io/control-plane: ""}
            containers: *containers
  - await: {pods: {ready: 3}}
  - load: {service: reflector}
  # The other arm removes the label from all nodes.
  - barrier: upgrade
  expect:
  - that: {failedRequests: 0}
