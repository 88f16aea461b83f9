# Faults in the good stack of `tests/tests/lab/planted.rs`: the rule that has to find and mend it, the question that shows
# it, and texts with what stands for them.
- rule: pre-stop
  only: rollout
  edits:
  - ["lifecycle: {preStop: {sleep: {seconds: 5}}}",
     "stdin: false"]
- rule: pre-stop
  only: rollout
  edits:
  - ["{sleep: {seconds: 5}}",
     "{exec: {command: [sh, -c, sleep 0.1]}}"]
- rule: grace-period
  only: rollout
  edits:
  - ["      containers:",
     "      terminationGracePeriodSeconds: 1\n      containers:"]
  - ["{sleep: {seconds: 5}}",
     "{exec: {command: [sleep, \"5\"]}}"]
- rule: readiness
  only: slow-start
  edits:
  - ["readinessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 2}",
     "stdin: false"]
  - ["startupProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 1, failureThreshold: 60}",
     "stdinOnce: false"]
- rule: readiness
  only: never-ready
  edits:
  - ["readinessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 2}",
     "stdin: false"]
  - ["startupProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 1, failureThreshold: 60}",
     "stdinOnce: false"]
  - ["livenessProbe: {httpGet: {path: /, port: 8080}}",
     "tty: false"]
- rule: startup
  only: slow-start
  edits:
  - ["startupProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 1, failureThreshold: 60}",
     "stdin: false"]
- rule: strategy
  only: rollout
  edits:
  - ["  replicas: 3",
     "  replicas: 3\n  strategy: {type: Recreate}"]
- rule: strategy
  only: rollout
  edits:
  - ["  replicas: 3",
     "  replicas: 3\n  strategy: {rollingUpdate: {maxUnavailable: 100%}}"]
- rule: replicas
  only: drain
  edits:
  - ["replicas: 3",
     "replicas: 1"]
  - ["kind: PodDisruptionBudget",
     "kind: ConfigMap"]
  - ["spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}",
     "data: {}"]
- rule: one-zone
  only: zone
  edits:
  - ["      containers:",
     "      nodeSelector: {topology.kubernetes.io/zone: eu-1a}\n      containers:"]
- rule: budget
  only: drain
  edits:
  - ["metadata: {labels: {app: web}}",
     "metadata: {labels: {app: web}, annotations: {squall.dev/starts-in: 40s}}"]
  - ["kind: PodDisruptionBudget",
     "kind: ConfigMap"]
  - ["apiVersion: policy/v1",
     "apiVersion: v1"]
  - ["spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}",
     "data: {}"]
- rule: blocking-budget
  only: drain
  edits:
  - ["{maxUnavailable: 1, selector",
     "{minAvailable: 3, selector"]
- rule: blocking-budget
  only: drain
  edits:
  - ["{maxUnavailable: 1, selector",
     "{maxUnavailable: 0, selector"]
- rule: min-ready
  only: crash
  edits:
  - ["minReadySeconds: 10",
     "minReadySeconds: 0"]
- rule: deadline
  only: slow-start
  edits:
  - ["  replicas: 3",
     "  replicas: 3\n  progressDeadlineSeconds: 20"]
- rule: target-port
  only: rollout
  edits:
  - ["targetPort: 8080",
     "targetPort: 8081"]
- rule: selector
  only: rollout
  edits:
  - ["  selector: {app: web}",
     "  selector: {app: wep}"]
- rule: autoscaled
  only: autoscaler
  edits:
  - ["apiVersion: policy/v1",
     "apiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\nmetadata: {name: web}\nspec: {minReplicas: 3, maxReplicas: 6, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}\n---\napiVersion: policy/v1"]
- rule: deep-readiness
  only: back-end
  edits:
  - ["readinessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 2}",
     "readinessProbe: {exec: {command: [redis-cli, -h, cache, ping]}, periodSeconds: 5}"]
- rule: deep-liveness
  only: back-end
  edits:
  - ["livenessProbe: {httpGet: {path: /, port: 8080}}",
     "livenessProbe: {exec: {command: [nc, -z, cache, \"6379\"]}, periodSeconds: 5}"]
- rule: webhook
  only: webhook
  edits:
  - ["apiVersion: policy/v1",
     "apiVersion: admissionregistration.k8s.io/v1\nkind: MutatingWebhookConfiguration\nmetadata: {name: sidecars}\nwebhooks:\n- name: sidecars.example.com\n  sideEffects: None\n  admissionReviewVersions: [v1]\n  clientConfig: {service: {name: sidecars, namespace: default}}\n  rules: [{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods]}]\n---\napiVersion: policy/v1"]
- rule: spread
  only: node-dies
  edits:
  - ["      topologySpreadConstraints:",
     "      affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: {matchFields: [{key: metadata.name, operator: In, values: [node-2]}]}}]},
      podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}}]}}"]
  - ["- {maxSkew", "# {maxSkew"]
  - ["- {maxSkew", "# {maxSkew"]
- rule: dead-node
  only: node-lost
  edits:
  - ["      containers:",
     "      tolerations: [{operator: Exists}]\n      containers:"]
- rule: dead-node
  only: node-lost
  edits:
  - ["      containers:",
     "      tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 6000}]\n      containers:"]
- rule: selector
  only: rollout
  edits:
  - ["{name: web}\nspec:\n  selector: {app: web}",
     "{name: web-svc}\nspec:\n  selector: {app: web, tier: front}"]
