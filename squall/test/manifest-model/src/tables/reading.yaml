# Which objects are accepted, and which workloads are tested.
mayBeInvalid: true
observe: [problems]
cases:
- name: a problem has a line, and the other objects are kept
  steps: [good]
  cases:
  - {steps: [["replicas: 3", "replica: 3"]], expect: ["NotApplicable k8s.yaml:5"]}
  - {steps: [["containerPort: 8080", "containerPort: http"]], expect: ["Rejected k8s.yaml:15"]}
  - {steps: [[policy/v1, policy/v1beta1]], expect: ["Rejected k8s.yaml:26"]}
  - {steps: [["tcpSocket: {port: 8080}}", "tcpSocket: {port: http}}"]], expect: ["Rejected k8s.yaml:12"]}
  - steps: [{separately: [good, ["replicas: 3", "replicas: 2"]]}]
    expect: ["Conflict k8s.yaml:31", "Repetition k8s.yaml:51", "Repetition k8s.yaml:56"]
  - {steps: [["port: 80,", "port: 0,"]], observe: [problems, workloads], expect: [["Rejected k8s.yaml:24"], 1]}

- name: a cluster dump is tested without its generated objects
  steps: [good, ["metadata: {name: web}", "status: {replicas: 2}\nmetadata: {name: web, uid: a, resourceVersion: '7'}"]]
  cases:
  - {steps: [["replicas: 3", "replica: 3"]], expect: ["IgnoredField k8s.yaml:6"]}
  - {steps: [["replicas: 3", "replicas: -1"]], expect: ["Rejected k8s.yaml:6"]}
  - steps:
    - add: "{apiVersion: v1, kind: Pod, metadata: {name: web-1, labels: {app: web},
        ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: a, uid: b, controller: true}]}}"
    observe: [problems, skipped, shares-selector, /metadata/resourceVersion]
    expect: [[], 0, false, null]

- name: every workload that is not tested is listed
  steps: [good]
  observe: [workloads, skipped]
  expect: [0, 1]
  cases:
  - steps: [["replicas: 3", "replicas: 0"]]
  - steps: [["replicas: 3", "paused: true"]]
  - steps: [["replicas: 3", "replicas: many"]]
  - steps: [{kind: [argoproj.io/v1alpha1, Rollout]}]
  - steps: [{kind: [apps/v1, ReplicaSet]}]

- steps: [{add: "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: b, $1}], $2}}"}]
  cases:
  - name: a null limit is no limit
    cases:
    - {with: ["resources: {requests: {cpu: 1}, limits: {cpu: null}}"], expect: []}
    - {with: ["resources: {requests: {cpu: 1}, limits: {cpu: 0}}"], expect: ["Rejected k8s.yaml:1"]}
  - name: a pod may project a token of the default account
    with: ["", "volumes: [{name: token, projected: {sources: [{serviceAccountToken: {path: token}}]}}]"]
    expect: []

- name: a duplicate key fails only with Flux
  steps: [{config-map: ["name: a", "data: $1"]}]
  cases:
  - {with: ["{a: b, c: b}"], tools: [helm3, flux], expect: []}
  - {with: ["{<<: {a: b}, a: c}"], tools: [helm3, flux], expect: []}
  - {with: ["{a: b, a: b}"], tools: [helm3], expect: []}
  - {with: ["{a: b, a: b}"], tools: [flux], expect: ["NotApplicable k8s.yaml:1"]}
  - {with: ["{a: b, a: c}"], tools: [helm3], expect: ["IgnoredField k8s.yaml:1"]}
  - {with: ["{a: b, a: c}"], tools: [flux], expect: ["NotApplicable k8s.yaml:1"]}

- name: only a complete and long-running template of a custom kind is tested
  mayBeInvalid: false
  steps: [{add: "{apiVersion: a.io/v1, kind: $1, metadata: {name: a}, spec: {$2}}"}]
  cases:
  - observe: [kind]
    cases:
    - {with: [App, "template: {spec: {containers: [{name: web, image: web}]}}"], expect: Deployment}
    - {with: [App, "deployment: {spec: {template: {spec: {containers: [{name: web, image: web}]}}}}"], expect: Deployment}
    - {with: [App, "template: {metadata: 1, spec: {containers: [{image: web}]}}"], expect: Deployment}
    - {with: [ExtendedDaemonSet, "template: {spec: {containers: [{name: web, image: web}]}}"], expect: DaemonSet}
    - {with: [StatefulSet, "template: {spec: {containers: [{name: web, image: web}]}}"], expect: StatefulSet}
  - observe: [skip-reason]
    cases:
    - {with: [BroadcastJob, "template: {spec: {containers: [{name: web, image: web}]}}"], contains: run to completion}
    - {with: [Backup, "template: {spec: {restartPolicy: Never, containers: [{image: a}]}}"], contains: run to completion}
    - {with: [Kibana, "podTemplate: {spec: {containers: [{name: kibana}]}}"], contains: only a part}
    - {with: [Broker, "override: {template: {spec: {containers: [{name: web, image: web}]}}}"], contains: only a part}
    - with: [Cluster, "leader: {spec: {containers: [{name: web, image: web}]}}, worker: {spec: {containers: [{name: web, image: web}]}}"]
      contains: several pod templates
    - {with: [Database, "image: postgres"], contains: no pod template}
    - with: [App, "replicas: many, template: {spec: {containers: [{name: web, image: web}]}}"]
      contains: cannot be tested as a built-in kind

- name: a Knative Service has users
  steps: [knative]
  observe: [problems, container-port]
  expect: [[], 8080]
