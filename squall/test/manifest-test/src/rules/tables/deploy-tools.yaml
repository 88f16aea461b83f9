# How the deploy tool and its settings affect the result of a change.
observe: [upgrade-findings]
cases:
- name: server-side apply keeps defaults and respects owners
  cases:
  - steps: [good, {strategy: "«|type: Recreate»"}]
    cases:
    - {tools: [helm3], expect: ""}
    - tools: [helm4, flux, {Application: {syncPolicy: {automated: {prune: true}, syncOptions: [ServerSideApply=true]}}}]
      expect: immutable-field error
  - steps: [good, {strategy: "«type: Recreate|»"}]
    cases:
    - {tools: [helm3], expect: ""}
    - {tools: [helm4, flux], expect: no-rollback advice}
  - tools: [helm3, helm4, flux]
    expect: ""
    cases:
    - steps: [good, {strategy: "«rollingUpdate: {maxSurge: 0, maxUnavailable: 1}|type: Recreate»"}]
    - steps: [{service: ["name: s", "spec: {«clusterIP: None, |»ports: [{port: 80}]}"]}]
  - steps:
    - good
    - add: "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web},
        spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, minReplicas: 4, maxReplicas: 6}}"
    cases:
    - {tools: [helm3, flux], expect: ""}
    - {tools: [helm4], expect: immutable-field error}

- name: server-side apply rejects a repeated variable
  steps: [good, {container: "env: [{name: A, value: b}, {name: A, value: c}]"}]
  mayBeInvalid: true
  observe: [findings]
  findings: {limit: 1, show: [rule, severity, line]}
  cases:
  - {tools: [helm3], expect: refused advice 14}
  - {tools: [helm4], expect: refused error 14}

- name: the settings of an Application apply to all objects
  tools: [{Application: {syncPolicy: {automated: {prune: true}}}}]
  cases:
  - steps: [good, ["{name: web}", "{name: «web|shop»}"]]
    cases:
    - {expect: renamed-workload error}
    - {tools: [{Application: {syncPolicy: {automated: {prune: true}, syncOptions: [PruneLast=true]}}}], expect: ""}
  - steps: [{claim: "name: «a|b», $1"}]
    cases:
    - {expect: lost-data error}
    - {tools: [{Application: {syncPolicy: {automated: {prune: true}, syncOptions: [Prune=false]}}}], expect: ""}
    - {with: ["annotations: {argocd.argoproj.io/sync-options: Prune=confirm}"], expect: ""}

- name: the waves and options of Argo CD decide what is safe
  tools: [argocd]
  steps: [good]
  cases:
  - steps: [["kind: Service\nmetadata: {", "kind: Service\nmetadata: {annotations: {argocd.argoproj.io/sync-wave: '1'}, "]]
    cases:
    - {steps: [{replace-all: ["8080", «8080|9090»]}], expect: service-change error}
    - {steps: [["version: v1", "version: v1«|, a: b»"], ["selector: {app: web", "selector: {app: web«|, a: b»"]], expect: ""}
  - steps:
    - container: "envFrom: [{configMapRef: {name: $1}}]"
    - image: "shop/web:«1|2»"
    - config-map: ["name: $1, annotations: {$2}", "data: {a: «b|c»}"]
    cases:
    - {with: [c, "argocd.argoproj.io/sync-wave: '1'"], expect: stale-config error}
    - {with: [«c|d», "argocd.argoproj.io/sync-options: PruneLast=true"], expect: ""}
    - with: [c]
      steps: [["{name: web}", "{name: web, annotations: {argocd.argoproj.io/sync-options: 'Force=true,Replace=true'}}"]]
      expect: renamed-workload error

- name: the settings of Flux apply to all objects
  tools: [flux]
  cases:
  - {steps: [{claim: "name: «a|b», labels: {kustomize.toolkit.fluxcd.io/prune: disabled}"}], expect: ""}
  - {steps: [job], expect: immutable-field error}
  - {steps: [{job: "kustomize.toolkit.fluxcd.io/ssa: IfNotPresent"}], expect: ""}
  - {tools: [{Kustomization: {force: true}}], steps: [job], expect: ""}
  - {steps: [good, {replace-all: ["app: web", "app: «web|shop»"]}], expect: immutable-field error}
  - steps: [{secret: "name: s«, annotations: {helm.sh/hook: pre-install}|»"}]
    cases:
    - {tools: [flux-helm], expect: ""}
    - {tools: [{HelmRelease: {upgrade: {disableTakeOwnership: true}}}], expect: helm-ownership error}
