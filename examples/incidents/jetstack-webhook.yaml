name: jetstack-webhook
title: An admission webhook intercepts every new pod, and its server is down
explain: |
  Jetstack upgraded a development cluster on GKE in which an admission webhook (Open Policy Agent) enforced rules. The
  webhook was misconfigured. The upgrade never finished, nodes were destroyed and recreated in an endless loop, and all
  tenants lost their services.
  https://blog.jetstack.io/blog/gke-webhook-outage/

  In this scenario, each node is drained in turn while the webhook's server is down. With `failurePolicy: Fail`, no pod
  is replaced. The `holds` arm ignores a webhook that does not respond.
arms:
- name: fails
  clientsMayFail: true
  steps:
  - apply: &shop
    - apiVersion: v1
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
              image: luksa/kubia:v1
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: {preStop: {sleep: {seconds: 10}}}
    # The webhook's Service, which has no pods.
    - apiVersion: v1
      kind: Service
      metadata: {name: policy}
      spec: {selector: {app: policy}, ports: [{port: 443}]}
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop}
  - apply:
      apiVersion: admissionregistration.k8s.io/v1
      kind: ValidatingWebhookConfiguration
      metadata: {name: policy-of-fails}
      webhooks:
      - name: policy.example.com
        # The bug.
        failurePolicy: Fail
        clientConfig: {service: {namespace: fails, name: policy}}
        namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: fails}}
        rules: &rules [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]
        sideEffects: None
        admissionReviewVersions: [v1]
  - barrier: the first node
  - drain: node-0
  - await: &both {pods: {ready: 2}}
    within: 1s
    optional: true
  - heal: node-0
  - barrier: the second node
  - drain: node-1
  - await: *both
    within: 1s
    optional: true
  - heal: node-1
  - barrier: the third node
  - drain: node-2
  - await: {failedRequests: ">=20"}
  - ctl: delete validatingwebhookconfiguration policy-of-fails
  - ctl: rollout restart deployment shop
  - await: *both
  expect:
  - that: {events: {reason: FailedCreate}}
  - that: {failedRequests: ">=20"}

- name: holds
  steps:
  - apply: *shop
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop}
  - apply:
      apiVersion: admissionregistration.k8s.io/v1
      kind: ValidatingWebhookConfiguration
      metadata: {name: policy-of-holds}
      webhooks:
      - name: policy.example.com
        # The fix.
        failurePolicy: Ignore
        clientConfig: {service: {namespace: holds, name: policy}}
        namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: holds}}
        rules: *rules
        sideEffects: None
        admissionReviewVersions: [v1]
  - barrier: the first node
  - drain: node-0
  - await: *both
  - heal: node-0
  - barrier: the second node
  - drain: node-1
  - await: *both
  - heal: node-1
  - barrier: the third node
  - drain: node-2
  - await: *both
  expect:
  - that: {failedRequests: 0}
