# Mistakes in a workload, its Service and its PodDisruptionBudget.
observe: [findings]
findings: {without: [note, lost-requests], show: [rule, severity, remedy]}
cases:
- steps: [good]
  cases:
  - name: each mistake is found by its rule and by no other
    cases:
    - {expect: ""}
    - {steps: [{hook: "{sleep: {seconds: 3}}"}], expect: pre-stop advice fix}
    - {steps: [["{maxUnavailable: 1", "{minAvailable: 4"]], expect: blocking-budget error decision}
    - steps: [stateful, ["replicas: 3", "replicas: 2"], ["{maxUnavailable: 1", "{minAvailable: 2"]]
      expect: blocking-budget error decision
    - steps:
      - ["replicas: 3", "paused: false"]
      - add: "{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, spec: {scaleTargetRef: {name: web}}}"
      expect: replicas advice decision
    - {steps: [one-pod, ["{maxUnavailable: 1", "{minAvailable: 1"]], expect: "replicas error decision, blocking-budget error decision"}
    - {steps: [["topologySpreadConstraints:", "#"]], expect: spread advice fix}
    - steps: [one-pod, {pod: "volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]"}, {claim: "name: data"}]
      expect: shared-disk advice decision

  - name: a budget may select its pods with `matchExpressions`
    steps: [["1, selector: {matchLabels: {app: web}}", "1, selector: {matchExpressions: [{key: app, operator: In, values: [web]}]}"]]
    expect: ""

  - name: a budget does not block drains if it also selects the pods of a custom resource that is not tested
    steps:
    - ["{maxUnavailable: 1", "{minAvailable: 4"]
    - add: "{apiVersion: example.com/v1, kind: App, spec: {template: {metadata: {labels: {app: web}}}}}"
    expect: ""

  - name: no budget is added beside one that cannot be read
    steps: [[policy/v1, policy/v1beta1]]
    kubernetes: 24
    mayBeInvalid: true
    expect: ""

  - steps: [["maxUnavailable: 1, selector: {matchLabels: {app: web}}", "selector: {matchLabels: {app: x}}"]]
    cases:
    - name: a new budget has the selector, an unused name and no namespace
      observe: [/3]
      expect:
        apiVersion: policy/v1
        kind: PodDisruptionBudget
        metadata: {name: web-2}
        spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}, unhealthyPodEvictionPolicy: AlwaysAllow}
    - name: a budget that would also select a Job is a decision
      steps:
      - add: "{apiVersion: batch/v1, kind: Job, metadata: {name: a}, spec: {template: {metadata: {labels: {app: web}},
          spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}"
      expect: shared-selector error decision, budget error decision
    - name: a budget is added if the other budgets are duplicates or in another namespace
      steps:
      - add: "{apiVersion: policy/$1, kind: PodDisruptionBudget, metadata: {$2}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: x}}}}"
      kubernetes: 24
      mayBeInvalid: true
      findings: {only: [budget], without: [note], show: [rule]}
      expect: budget
      cases:
      - with: [v1, "name: web"]
      - with: [v1beta1, "name: old, namespace: other"]

  - name: a Deployment for each zone has neither too few replicas nor too few zones
    steps:
    - one-pod
    - pod: "nodeSelector: {topology.kubernetes.io/zone: a}"
    - separately: [deployment, one-pod, {pod: "nodeSelector: {topology.kubernetes.io/zone: b}"}, ["{name: web}", "{name: b}"]]
    expect: ""

  - name: fixes respect the fields around them
    cases:
    - steps: [["replicas: 3", "replicas: 3\nstrategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 3}}"]]
      observe: [/0/spec/strategy/rollingUpdate]
      expect: {maxSurge: 0, maxUnavailable: 1}
    - steps: [["{maxUnavailable: 1", "{minAvailable: 80%, unhealthyPodEvictionPolicy: AlwaysAllow"]]
      observe: [/2/spec]
      expect: {minAvailable: 66%, unhealthyPodEvictionPolicy: AlwaysAllow, selector: {matchLabels: {app: web}}}
    - steps: [["topologySpreadConstraints:", "#"]]
      observe: [/0/spec/template/spec/topologySpreadConstraints/0]
      expect:
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: web}}
        matchLabelKeys: [pod-template-hash]

  - findings: {only: [shared-selector], show: [severity, remedy, change]}
    cases:
    - steps:
      - add: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: $1}, spec: {selector: {matchLabels: {id: $1}},
          template: {metadata: {labels: {app: web, id: $1}}, spec: {containers: [{name: a, $2}]}}}}"
      cases:
      - name: only pods that evidently do not serve the port are selected by mistake
        steps: [["version: v1", "version: v1, component: web"]]
        cases:
        - {with: [web-worker, "image: shop/web:1"], expect: advice fix /1/spec/selector/component}
        - {with: [tasks, "image: shop/web:1, args: [celery, -A, shop]"], expect: advice fix /1/spec/selector/component}
        - {with: [mail, "image: shop/web:1, args: [send-mail, --batch=5]"], expect: advice fix /1/spec/selector/component}
        - {with: [cache, "image: redis, ports: [{containerPort: 6379}]"], expect: error fix /1/spec/selector/component}
        - {with: [web-canary, "image: shop/web:2"], expect: ""}
        - {with: [web-zone-b, "image: shop/web:1, args: [--workers, '4']"], expect: ""}
        - {with: [web-v2, "image: shop/rewrite"], expect: ""}
        - {with: [web-worker, "image: shop/web:1, ports: [{containerPort: 8080}]"], expect: ""}
        - {with: [static, "image: nginx, env: [{name: PORT, value: '8080'}]"], expect: ""}
      - name: a selector is narrowed only by a lasting label that nothing else needs
        with: [web-worker, "image: shop/web:1, ports: [{containerPort: 9090}]"]
        cases:
        - {expect: error decision}
        - steps:
          - ["version: v1", "version: v1, component: web"]
          - ["{port: 80, targetPort: 8080}", "{name: http, port: 80, targetPort: 8080}, {name: metrics, port: 9090}"]
          expect: error decision /1/spec/selector/component
        - steps: [["{containerPort: 8080}", "{name: http, containerPort: 8080}"], ["targetPort: 8080", "targetPort: http"]]
          expect: ""
    - name: a Job is selected by mistake if it runs while there are users
      steps:
      - ["version: v1", "version: v1, component: web"]
      - add: "{apiVersion: batch/v1, kind: Job, metadata: {name: a, annotations: {helm.sh/hook: $1}}, spec: {template:
          {metadata: {labels: {app: web}}, spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}"
      cases:
      - {with: [pre-upgrade], expect: error fix /1/spec/selector/component}
      - {with: [pre-install], expect: ""}
      - {with: [test], expect: ""}

  - name: unready addresses are removed only if nothing seems to need them
    steps: [["spec: {selector: {app", "spec: {publishNotReadyAddresses: true, selector: {app"]]
    findings: {only: [not-ready-addresses], show: [severity, remedy]}
    cases:
    - {steps: [{container: "args: [--join=web]"}], expect: error decision}
    - {steps: [stateful], expect: advice decision}
    - {steps: [stateful, {image: hashicorp/vault}], expect: ""}
    - {steps: [[publishNot, "clusterIP: None, publishNot"]], expect: ""}
