# How workloads of custom kinds are judged and fixed.
observe: [findings]
mayBeInvalid: true
cases:
- name: fixes set only the fields that the kind has
  cases:
  - findings: {only: [strategy], show: [severity, remedy, change]}
    cases:
    - {steps: [{rollout: "{canary: {maxUnavailable: 3}}"}], expect: error fix /0/spec/strategy/canary/maxUnavailable}
    - steps: [good, {kind: [apps.kruise.io/v1alpha1, CloneSet]}, ["minReadySeconds: 10", "updateStrategy: {maxUnavailable: 90%}"]]
      expect: error fix /0/spec/updateStrategy/maxUnavailable
    - {steps: [good, {kind: [apps.openshift.io/v1, DeploymentConfig]}, {strategy: "type: Recreate"}], expect: error decision}
  - steps:
    - good
    - add: "{apiVersion: argoproj.io/v1alpha1, kind: Rollout, metadata: {name: web}, spec: {replicas: 3,
        strategy: {canary: {}}, workloadRef: {kind: Deployment, name: web, scaleDown: onsuccess}}}"
    cases:
    - steps: [no-hook]
      findings: {only: [pre-stop], show: [severity, remedy, change]}
      expect: error fix /0/spec/template/spec/containers/0/lifecycle/preStop
    - {findings: {only: [min-ready], show: [severity, remedy, change]}, expect: advice fix /3/spec/minReadySeconds}
  - steps: [good, ["minReadySeconds: 10", ""]]
    findings: {only: [min-ready], show: [severity, remedy, change]}
    cases:
    - {steps: [{kind: [apps.kruise.io/v1alpha1, CloneSet]}], expect: advice fix /0/spec/minReadySeconds}
    - {steps: [{kind: [a.io/v1, App]}], expect: advice decision}
  - steps: [good, {kind: [a.io/v1, App]}]
    cases:
    - steps: [no-hook]
      findings: {only: [pre-stop], show: [severity, remedy, change]}
      cases:
      - {steps: [["template:", "pods:"]], expect: error fix /0/spec/pods/spec/containers/0/lifecycle/preStop}
      - {steps: [["selector: {matchLabels: {app: web}}", ""]], expect: advice decision}
    - findings: {only: [replicas], show: [severity, remedy, change]}
      cases:
      - {steps: [one-pod], expect: error fix /0/spec/replicas}
      - {steps: [["replicas: 3", "size: 3"]], expect: advice decision}

- name: a Knative Service gets only advice
  steps: [knative]
  findings: {only: [error, fix]}
  expect: ""

- name: an autoscaler can target a Rollout
  steps:
  - rollout: "{canary: {}}"
  - add: "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: {minReplicas: 4,
      maxReplicas: 9, scaleTargetRef: {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: web}}}"
  findings: {only: [autoscaled], show: [severity, remedy]}
  expect: error decision

- name: the mistakes that Argo rejects are errors
  steps: [{rollout: $1}]
  cases:
  - findings: {limit: 1, show: [message]}
    cases:
    - {with: ["{type: RollingUpdate}"], contains: "exactly one of `canary` and `blueGreen`"}
    - {with: ["{blueGreen: {}}"], contains: "`activeService` is required"}
    - {with: ["{blueGreen: {activeService: web, previewService: web}}"], contains: "different Services"}
    - {with: ["{blueGreen: {activeService: web, previewService: next}}"], contains: "the Service next does not exist"}
    - {with: ["{canary: {maxSurge: 0, maxUnavailable: 0}}"], contains: "spec.strategy.canary.maxUnavailable"}
    - {with: ["{canary: {trafficRouting: {nginx: {}}}}"], contains: "needs `stableService` and `canaryService`"}
    - {with: ["{canary: {scaleDownDelaySeconds: 5}}"], contains: "needs `trafficRouting`"}
    - {with: ["{canary: {steps: [{setWeight: 101}]}}"], contains: "from 0 to 100"}
    - {with: ["{canary: {steps: [{pause: null}]}}"], contains: "exactly one action"}
    - {with: ["{canary: {steps: [{setWeight: 1, pause: {}}]}}"], contains: "exactly one action"}
    - {with: ["{canary: {steps: [{pause: {duration: 1d}}]}}"], contains: "the unit s, m or h"}
  - findings: {limit: 1, show: [rule, severity, line]}
    expect: refused error 6
    cases:
    - with: ["{type: RollingUpdate}"]
    - with: ["{blueGreen: {}}"]
    - with: ["{blueGreen: {activeService: web, previewService: web}}"]
    - with: ["{blueGreen: {activeService: web, previewService: next}}"]
    - with: ["{canary: {maxSurge: 0, maxUnavailable: 0}}"]
    - with: ["{canary: {trafficRouting: {nginx: {}}}}"]
    - with: ["{canary: {scaleDownDelaySeconds: 5}}"]
    - with: ["{canary: {steps: [{setWeight: 101}]}}"]
    - with: ["{canary: {steps: [{pause: null}]}}"]
    - with: ["{canary: {steps: [{setWeight: 1, pause: {}}]}}"]
    - with: ["{canary: {steps: [{pause: {duration: 1d}}]}}"]

- name: an HTTPRoute needs both Services
  steps:
  - rollout: "{canary: {stableService: web, canaryService: next, trafficRouting: {plugins: {argoproj-labs/gatewayAPI: {httpRoute: web}}}}}"
  findings: {only: [route], limit: 1, show: [severity, remedy]}
  cases:
  - {expect: advice none}
  - steps:
    - add: "{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web},
        spec: {rules: [{backendRefs: [{name: web, port: 80}]}]}}"
    expect: error decision
