# In the test of a change, --fix edits nothing that an unchanged target uses. Each app lacks a preStop hook.
app() { deployment "$1" "readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}, $2" "$3"; echo ---; service "$1"; }
# The values of the chart are the image and the hook.
app_chart() {
    chart 'apiVersion: apps/v1
kind: Deployment
metadata: {name: "{{ .Release.Name }}"}
spec:
  replicas: 2
  selector: {matchLabels: {app: "{{ .Release.Name }}"}}
  template:
    metadata: {labels: {app: "{{ .Release.Name }}"}}
    spec:
      containers:
      - name: a
        image: web:{{ .Values.tag }}
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
        lifecycle: {{ toJson .Values.lifecycle }}
---
{apiVersion: v1, kind: Service, metadata: {name: "{{ .Release.Name }}"},
  spec: {selector: {app: "{{ .Release.Name }}"}, ports: [{port: 8080}]}}'
    put chart/values.yaml $'tag: "1"\nlifecycle: {preStop: {sleep: {seconds: 5}}}'
}
own='sourceRef: {kind: GitRepository, name: flux-system}'
fix() { git add -A; result=$(COLUMNS=900 squall test . --offline --base HEAD --only rollout --skip rollback --fix 2>&1 || true); }
is_refused() { fix; git diff --exit-code >&2; has 'not fixed' 'an unchanged target'; }
edits() { fix; result="edited: $(git diff --name-only). $result"; has "edited: $1."; }

## A directory that two owners apply
put web/all.yaml "$(app web)"
put sync/prod.yaml "$(application prod 'path: web' 'destination: {namespace: prod}')"
commit
put sync/dev.yaml "$(application dev 'path: web' 'destination: {namespace: dev}')"
is_refused

## An overlay that two owners apply
overlay web "$(app web)"
put sync/prod.yaml "$(kustomization prod 'path: web, targetNamespace: prod')"
commit
put sync/dev.yaml "$(kustomization dev 'path: web, targetNamespace: dev')"
is_refused

## A HelmRelease in a base
app_chart
overlay base "$(release web "$own" 'values: {lifecycle: {preStop: {sleep: {seconds: 0}}}}')"
put prod/kustomization.yaml '{resources: [../base], namespace: prod}'
commit
put dev/kustomization.yaml '{resources: [../base], namespace: dev}'
is_refused

## A changed release is fixed beside an unchanged one in the same file
app_chart
put apps/all.yaml "$(release api "$own")"
commit
put apps/all.yaml "$(release api "$own")" "$(release web "$own" 'values: {lifecycle: {preStop: {sleep: {seconds: 0}}}}')"
edits apps/all.yaml

## The values file of a changed target is fixed in the directory of an unchanged chart
app_chart
commit
put chart/values-dev.yaml 'lifecycle: {preStop: {sleep: {seconds: 0}}}'
edits chart/values-dev.yaml

## A new overlay is fixed beside an unchanged one
overlay base "$(app web)"
put prod/kustomization.yaml '{resources: [../base], namespace: prod}'
commit
put dev/kustomization.yaml $'resources: [../base]\nnamespace: dev'
edits dev/kustomization.yaml
