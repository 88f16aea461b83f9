# What the rules find by comparing two versions.
observe: [upgrade-findings]
cases:
- name: an ordinary change has no finding with any tool
  tools: [kubectl, kubectl-prune, helm, argocd]
  expect: ""
  cases:
  - steps: [good]
  - steps: [good, {image: "shop/web:«1|2»"}, ["version: v1", "version: «v1|v2»"], ["replicas: 3", "replicas: «3|5»"]]
  - steps: [good, ["containerPort: 8080", "name: http, containerPort: «8080|9090»"], ["targetPort: 8080", "targetPort: http"]]
  - steps: [good, {new: [database]}]
  - steps: [{new: [good]}]
  - steps: [{old: [good]}]
  - steps: [{database-with-claim: "«|apiVersion: v1, kind: PersistentVolumeClaim, »metadata: {name: data}"}]

- name: an immutable field is found with its changed value
  findings: {show: [rule, severity, details]}
  cases:
  - steps: [{database-with-claim: "metadata: {name: data, labels: {chart: «a|b»}}"}]
    expect: "immutable-field error spec.volumeClaimTemplates[0].metadata.labels.chart: a → b"
  - steps: [database, ["spec: {", "spec: {serviceName: «a|b», "]]
    expect: "immutable-field error spec.serviceName: a → b"
  - steps: [good, ["spec: {selector: {app", "spec: {«|clusterIP: None, »selector: {app"]]
    expect: "immutable-field error spec.clusterIP: (not set) → None"
  - steps: [job]
    expect: 'immutable-field error spec.template.spec.containers[0].image: "shop/web:1" → "shop/web:2"'
  - steps: [{claim: ["name: data", "storageClassName: «a|b»"]}]
    expect: "immutable-field error spec.storageClassName: a → b"
  - steps: [{claim: "name: data"}, [1Gi, «2Gi|1Gi»]]
    expect: 'immutable-field error spec.resources.requests.storage: "2Gi" → "1Gi"'
  - steps:
    - add: "{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: web},
        roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: «a|b»}}"
    expect: "immutable-field error roleRef.name: a → b"
  - steps: [{secret: ["name: web", "immutable: true, stringData: {password: «a|b»}"]}]
    expect: immutable-field error stringData.password changes

- name: a running object is compared without the fields that the cluster has set
  tools: [helm]
  cases:
  - steps: [{database-with-claim: "metadata: {name: data«, labels: {a: b}|»}"}, ["{name: db", "{name: db«, uid: u|»"]]
    expect: immutable-field error
  - {steps: [database, [postgres, "postgres«|:2»"], ["{name: db", "{name: db«, uid: u|»"]], expect: ""}
  - {steps: [{claim: ["name: db«, uid: u|»", "«storageClassName: a, volumeName: v|»"]}], expect: ""}

- name: a Job that is created again may change
  expect: ""
  cases:
  - {tools: [helm], steps: [{job: "helm.sh/hook: pre-upgrade"}]}
  - {tools: [argocd], steps: [{job: "argocd.argoproj.io/sync-options: 'Force=true,Replace=true'"}]}
  - {steps: [job, ["spec: {", "spec: {ttlSecondsAfterFinished: 60, "]]}

- name: a Service must fit the running pods and keep its clients
  steps: [good]
  cases:
  - steps: [["selector: {app: web}", "selector: {app: web, version: v1}"], {replace-all: ["version: v1", "version: «v1|v2»"]}, {strategy: "type: Recreate"}]
    expect: service-change advice
  - {steps: [["selector: {app: web}", "selector: {app: web«|, version: v1»}"]], expect: ""}
  - steps: [["containerPort:", "name: «web|http», containerPort:"], ["targetPort: 8080", "targetPort: «web|http»"]]
    expect: service-change error
  - {steps: [["port: 80,", "port: «80|81»,"]], expect: service-change advice}
  - steps:
    - container: "args: ['«db|postgres»:5432']"
    - database
    - ["Service, metadata: {name: db}", "Service, metadata: {name: «db|postgres»}"]
    cases:
    - {tools: [helm], expect: service-change error}
    - {expect: ""}

- name: configuration must outlast the pods that need it
  steps: [good]
  cases:
  - steps: [{config-map: ["name: $1", "data: {a: b}"]}, {container: "envFrom: [{configMapRef: {name: $2}}]"}]
    cases:
    - {tools: [helm], with: [«a|b», a], expect: removed-config error}
    - {with: [«a|b», «a|b»], expect: removed-config advice}
    - {tools: [helm], with: [«a|b», "«a|b», optional: true"], expect: ""}
    - {tools: [argocd], with: [a-«5g7k2m9b4c|8h6t4d2f7m», a-«5g7k2m9b4c|8h6t4d2f7m»], expect: removed-config advice}
  - steps: [{volume: ["secret: {secretName: s}", "subPath: «a|b»"]}, {secret: ["name: s", "data: {«a|b»: Yw==}"]}]
    expect: removed-config error

- name: changed configuration must reach the pods
  steps: [good, {config-map: ["name: c", "data: {a: «one|two», b: same}"]}]
  cases:
  - {steps: [{container: "env: [{name: A, valueFrom: {configMapKeyRef: {name: c, key: b}}}]"}], expect: ""}
  - steps:
    - container: "env: [{name: A, valueFrom: {configMapKeyRef: {name: c, key: a}}}]"
    - ["{name: web}", "{name: web, annotations: {reloader.stakater.com/auto: 'true'}}"]
    expect: ""
  - {steps: [{volume: ["configMap: {name: c}", "subPath: a"]}], expect: stale-config error}
  - {steps: [{volume: "projected: {sources: [{configMap: {name: c, items: [{key: b, path: b}]}}]}"}], expect: ""}

- name: renames and deletions follow the tool
  tools: [helm]
  cases:
  - steps: [good, ["{name: web}", "{name: «web|shop», annotations: {argocd.argoproj.io/sync-options: PruneLast=true}}"]]
    expect: renamed-workload error
  - {steps: [{old: [deployment]}, service-and-budget], expect: renamed-workload error}
  - {tools: [kubectl], steps: [{claim: "name: «a|b»"}], expect: lost-data advice}
  - steps: [{database-with-claim: "metadata: {name: data}"}, ["{name: db}", "{name: $1}"]]
    cases:
    - {with: [«db|postgres»], expect: "lost-data error, renamed-workload advice"}
    - {with: ["db, namespace: «a|b»"], expect: lost-data error}
  - {steps: [good, {replace-all: ["{name: web}", "{name: web, namespace: «a|b»}"]}], expect: renamed-workload error}
  - {steps: [good, ["replicas: 3", "replicas: «3|0»"]], expect: service-change advice}

- name: a policy that leaves the old pods is advice without a default-deny policy
  tools: [helm]
  steps:
  - good
  - ["version: v1", "version: «v1|v2»"]
  - policy: ["name: web", "spec: {podSelector: {matchLabels: {version: «v1|v2»}}, ingress: [{}]}"]
  expect: policy-change advice

- name: routes must keep their backends and hosts
  tools: [helm]
  steps: [good]
  cases:
  - steps:
    - ["kind: Service\nmetadata: {name: web}", "kind: Service\nmetadata: {name: $1}"]
    - add: "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {rules: [{host: $2,
        http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: $3, port: {number: 80}}}}]}}]}}"
    cases:
    - {with: [«web|shop», a.test, web], expect: "service-change advice, service-change error"}
    - {with: [«web|shop», a.test, «web|shop»], expect: service-change advice}
    - {with: [web, «a|b».test, web], expect: service-change advice}
    - {with: [«web|shop», «a|b».test, «web|shop»], expect: "service-change advice, service-change advice"}
    - {with: [web, a.test, elsewhere], expect: ""}
  - {steps: [["spec: {selector: {app", "spec: {«type: LoadBalancer, |»selector: {app"]], expect: service-change advice}

- name: only the workloads that a change can affect are tested
  steps: [good, {separately: [good, {replace-all: [web, cart]}]}]
  observe: [unaffected]
  cases:
  - {steps: [{image: "shop/web:«1|2»"}], expect: [cart]}
  - {steps: [["maxUnavailable: 1", "maxUnavailable: «1|2»"]], expect: [cart]}
  - {steps: [{config-map: ["name: unused", "data: {a: «b|c»}"]}], expect: [cart, web]}
  - {steps: [{add: "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: {hard: {pods: '«8|9»'}}}"}], expect: []}
