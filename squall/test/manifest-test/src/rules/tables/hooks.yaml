# Hooks and sync waves, certificates, and objects that Helm does not own.
tools: [helm]
observe: [upgrade-findings]
cases:
- name: a CA bundle must change together with its certificate
  steps:
  - good
  - reads-secret
  - secret: ["name: s", "data: {tls.crt: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tYw==}"]
  - add: "{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.a.test}, spec: {group: a.test,
      version: v1, groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: default, name: web},
      caBundle: «LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tYQ==|$1»}}"
  cases:
  # The new bundle has the old certificate, both certificates, or only another one.
  - {with: ["LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tYQ=="], expect: ""}
  - {with: ["LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tYS0tLS0tQkVHSU4gQ0VSVElGSUNBVEUtLS0tLWI="], expect: ""}
  - {with: ["LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tYg=="], expect: regenerated-secret advice}

- name: hooks and waves must find the Secrets that they read
  cases:
  - steps: [{job: [$1, "envFrom: [{secretRef: {name: s}}]"]}, {new: [{secret: "name: s, annotations: {$2}"}]}]
    cases:
    - {with: ["helm.sh/hook: pre-upgrade", "helm.sh/hook: pre-upgrade"], steps: [[migrate, update]], expect: ""}
    - {with: ["helm.sh/hook: pre-upgrade", "helm.sh/hook: pre-upgrade, helm.sh/hook-weight: '5'"], expect: blocked-upgrade error}
    - {tools: [argocd], with: ["argocd.argoproj.io/hook: PreSync"], expect: blocked-upgrade error}
  - steps: [{job: ["helm.sh/hook: post-upgrade", "envFrom: [{secretRef: {name: s}}]"]}, {old: [{secret: "name: s"}]}]
    expect: removed-config error
  - steps:
    - good
    - reads-secret
    - new: [{secret: "name: s, annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: hook-succeeded}"}]
    expect: removed-config error
  - steps: [good, {new: [reads-secret, {secret: "name: s, annotations: {argocd.argoproj.io/sync-wave: '1'}"}]}]
    cases:
    - {tools: [argocd], expect: blocked-upgrade error}
    - {tools: [kubectl], expect: ""}
  - steps: [good, {new: [reads-secret, {secret: "name: s, annotations: {helm.sh/hook: pre-install}"}]}]
    expect: removed-config error

- name: a claim that is a hook loses its data
  steps: [good, {volume: "persistentVolumeClaim: {claimName: c}"}, {claim: "name: c, annotations: {helm.sh/hook: pre-upgrade}"}]
  expect: lost-data error

- name: a hook must be able to finish
  steps: [{job: ["helm.sh/hook: pre-upgrade, $2", $1]}]
  cases:
  - {with: ["args: [skills]}, {name: b, image: cloud-sql-proxy"], expect: blocked-upgrade error}
  - {with: ["args: [sh, -c, 'work # kill it']}, {name: b, image: istio/proxyv2"], expect: blocked-upgrade error}
  - {with: ["args: [sh, -c, 'work; pkill proxy']}, {name: b, image: istio/proxyv2"], expect: ""}
  - {with: ["}, {name: b, image: cloud-sql-proxy, args: [--quitquitquit]"], expect: ""}
  - {with: ["", "helm.sh/hook-delete-policy: hook-failed"], expect: blocked-upgrade advice}

- name: a hook that has always hung is an existing finding
  steps: [{job: ["helm.sh/hook: pre-upgrade", "}, {name: b, image: $1"]}]
  observe: [compared-findings]
  findings: {show: [status]}
  cases:
  - {with: [cloud-sql-proxy], expect: existing}
  - {with: [«busybox|cloud-sql-proxy»], expect: new}

- name: a hook at a suspicious time is advice
  cases:
  - steps:
    - job: ["helm.sh/hook: $1", "args: ['«a|b»']"]
    - [restartPolicy, "serviceAccountName: a, restartPolicy"]
    - new:
      - add: "{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: b},
          roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: r}, subjects: [{kind: ServiceAccount, name: a}]}"
    cases:
    - {with: [pre-upgrade], expect: blocked-upgrade advice}
    - {with: [post-upgrade], expect: ""}
  - steps:
    - worker: ["image: 'w:1'", "imagePullSecrets: [{name: r}]"]
    - new: [{job: ["helm.sh/hook: $1", "args: [a]"]}, ["shop/web:2", "w:1"]]
    cases:
    - {with: [pre-upgrade], expect: blocked-upgrade advice}
    - {with: [pre-rollback], expect: ""}
  - steps:
    - service: ["name: db", "spec: {ports: [{port: 1}]}"]
    - new: [{secret: ["name: s, annotations: {helm.sh/hook: $1}", "stringData: {a: b}"]}]
    cases:
    - {with: [pre-install], expect: blocked-upgrade advice}
    - {with: [pre-upgrade], expect: ""}
  - steps: [{add: "{apiVersion: a.test/v1, kind: Kiln, metadata: {name: a, annotations: {helm.sh/hook: 'pre-install,$1'}}}"}]
    cases:
    - {with: [pre-upgrade], expect: blocked-upgrade advice}
    - {with: [post-install], expect: ""}
  - steps: [{secret: ["name: s, annotations: {helm.sh/hook: 'pre-install,$1'}", "stringData: {}"]}]
    cases:
    - {with: [pre-upgrade], expect: blocked-upgrade advice}
    - {with: [post-install], expect: ""}

- name: an upgrade leaves out the changes of an installation hook
  cases:
  - steps: [good, reads-secret, {secret: ["name: s, annotations: {helm.sh/hook: pre-install}", "stringData: {a: «b|c»}"]}]
    expect: stale-config advice
  - steps: [{worker: "image: 'w:$1'"}, ["{name: w}", "{name: w, annotations: {helm.sh/hook: post-install}}"]]
    cases:
    - {with: ["1"], expect: ""}
    - {with: [«1|2»], expect: stale-config advice}

- name: the old version implies objects that Helm does not own
  cases:
  - steps: [good, reads-secret, {new: [{secret: "name: $1"}]}]
    cases:
    - {with: [s], expect: helm-ownership advice}
    - {with: [other], expect: ""}
  - steps:
    - add: "{apiVersion: example.com/v1, kind: Certificate, metadata: {name: a}, spec: {secretName: tls}}"
    - new: [{secret: "name: $1"}]
    cases:
    - {with: [tls], expect: helm-ownership advice}
    - {with: [other], expect: ""}

- name: an upgrade restores a placeholder
  steps:
  - add: "{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.a.test}, spec: {group: a.test,
      version: v1, groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: a, name: a}, $1}}"
  cases:
  - {with: ["caBundle: Cg=="], expect: helm-ownership advice}
  - {expect: ""}

- name: an object that becomes a hook survives only with `keep`
  steps: [{secret: ["name: s«|, annotations: {helm.sh/hook: pre-upgrade, helm.sh/resource-policy: $1}»", "stringData: {a: b}"]}]
  cases:
  - {with: [none], expect: removed-config advice}
  - {with: [keep], steps: [good, reads-secret], expect: no-rollback advice}

- name: Helm runs hooks one by one, and Argo CD by wave
  steps: [{job: ["helm.sh/hook: $1", "envFrom: [{secretRef: {name: s}}]"]}]
  cases:
  - steps: [{secret: "name: s, annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: hook-succeeded}"}]
    cases:
    - expect: blocked-upgrade error
      cases: [{with: [pre-upgrade]}, {with: [post-upgrade]}]
    - tools: [argocd, {HelmRelease: {upgrade: {disableHooks: true}}}]
      expect: ""
      cases: [{with: [pre-upgrade]}, {with: [post-upgrade]}]
  - steps: [{secret: ["name: s", "stringData: {a: «b|c»}"]}]
    cases:
    - {with: [pre-upgrade], expect: stale-config advice}
    - {with: [post-upgrade], expect: ""}

- name: Helm creates a hook again in each upgrade
  steps: [good]
  cases:
  - steps: [["{name: web}", "{name: web, annotations: {helm.sh/hook: 'post-install,post-upgrade'}}"]]
    expect: renamed-workload error
  - steps:
    - pod: "serviceAccountName: a"
    - add: "{apiVersion: v1, kind: ServiceAccount, metadata: {name: a, annotations: {helm.sh/hook: 'pre-install,pre-upgrade'}}}"
    expect: removed-config advice
