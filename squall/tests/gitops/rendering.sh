encrypted='"ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]"'

## A chart is tested with each of its values files
chart; put chart/values-prod.yaml 'a: prod'; put chart/ci/small-values.yaml 'a: small'
run; has 'Pod test-prod-default' 'Pod test-small-default'

## A dependency in the repository needs no build
chart; put app/Chart.yaml '{apiVersion: v2, name: app, version: 1.0.0,
  dependencies: [{name: chart, version: 1.0.0, repository: "file://../chart"}]}'
put app/values.yaml 'chart: {a: parent}'
run; has 'Pod test-parent-default'

## Changed lines that no values render are named
chart "$(claim a; echo '{{- if .Values.more }}'; echo ---; claim b; echo '{{- end }}')"; commit
sed -i 's/name: b/name: c/' chart/templates/all.yaml
change; has 'all.yaml:9: no tested values reach'

## A new patch must select an object
overlay web "$(claim data)"; commit
overlay web "$(claim data)" 'patches: [{target: {kind: PersistentVolumeClaim, name: date},
  patch: "- {op: add, path: /metadata/labels, value: {a: b}}"}]'
change; has 'exit 1' 'error not-deployed: this patch has no effect'
sed -i s/date/data/ web/kustomization.yaml; change; has 'exit 0'

## Flux reads files outside a kustomization
put shared/web.yaml "$(pod web)"; put apps/kustomization.yaml 'resources: [../shared/web.yaml]'
put sync/a.yaml "$(kustomization a 'path: apps, targetNamespace: shop')"
run; has 'Pod web'; lacks LoadRestrictionsNone

## A Secret of ksops has its clear-text keys
overlay web "$(deployment web "$(reads login password)")" 'generators: [ksops.yaml]'
put web/ksops.yaml '{apiVersion: viaduct.ai/v1, kind: ksops, metadata: {name: a}, files: [login.yaml]}'
put web/login.yaml "$(secret login "password: $encrypted" 'sops: {version: 3.9.0}')"; commit
sed -i s/password/phrase/ web/login.yaml
change; has 'exit 1' 'error removed-config'

## A part that cannot be rendered leaves the rest tested
put .gitignore .env
for part in 'bases: ["https://example.invalid/a/b//c?ref=v1"]' 'secretGenerator: [{name: login, envs: [.env]}]' \
    'helmCharts: [{name: db, repo: "https://example.invalid", version: 1.0.0}]'; do
    overlay web "$(job migrate one)" "$part"; commit
    sed -i s/one/two/ web/all.yaml
    change; has 'exit 1' 'error immutable-field'
done

## A change to a part that cannot be rendered gets no verdict
overlay web "$(claim data)" 'bases: ["https://example.invalid/a/b//c?ref=v1"]'; commit
sed -i s/=v1/=v2/ web/kustomization.yaml
change; has 'exit 4' --fetch
