# The settings with which Flux and Argo CD render a chart or a directory.

## Override files replace the parameters of a chart, and the file of the Application comes last
chart
put sync/a.yaml "$(application web 'path: chart, helm: {parameters: [{name: b, value: own}]}')"
put chart/.argocd-source.yaml '{path: other, helm: {parameters: [{name: a, value: all}]}}'
run; has 'Pod web-all-default'
commit
put chart/.argocd-source-web.yaml 'helm: {parameters: [{name: b, value: "0", forcestring: true}]}'
change; has 'Pod web-default-0'
put chart/.argocd-source-web.yaml 'helm: ['
change; has 'exit 4' 'reading chart/.argocd-source-web.yaml'

## An override file without an Application is named
chart; commit
put chart/.argocd-source.yaml 'helm: {}'
change; has 'no Application in the tested paths reads it'; lacks 'no workload is affected'

## The first override file of an overlay changes only what it sets
overlay web "$(pod web; echo ---; claim data)" 'images: [{name: web, newName: mirror/web}]'
put sync/a.yaml "$(application web 'path: web' 'destination: {namespace: shop}')"
commit
put web/.argocd-source-web.yaml 'kustomize: {images: ["web=*:2"]}'
change; has 'mirror/web:2'; lacks lost-data
commit; echo text >README.md
change; has 'no workload is affected'

## Patterns in valueFiles are sorted, and leave out the files that are named
chart; put envs/1.yaml '{a: one, b: one}'; put envs/2.yaml '{a: two}'; put envs/3.yaml '{a: three}'
put sync/a.yaml "$(application web 'path: chart, helm: {valueFiles: [/envs/3.yaml, "../envs/*.yaml"]}')" \
    "$(application api 'path: chart, helm: {valueFiles: ["none/*.yaml"]}')"
run; has 'Pod web-two-one' 'none/*.yaml is not in this repository'

## fileParameters keep every character
chart "$(pod 'x{{ .Values.a | sha1sum }}')"; put chart/text '{a,b}\c=d'
put sync/a.yaml "$(application web 'path: chart, helm: {fileParameters: [{name: a, path: text}]}')"
run; has "Pod x$(sha1sum <chart/text | cut -c1-40)"

## The valuesFiles of Flux replace values.yaml
chart; put prod.yaml 'a: prod'
put sync/a.yaml "$(release web 'valuesFiles: [prod.yaml]')" "$(release api 'valuesFiles: [chart/values.yaml, prod.yaml]')"
run; has 'Pod web-prod-none' 'Pod api-prod-default'

## The values schema can be turned off
chart; put chart/values.schema.json '{"required": ["c"]}'
put sync/a.yaml "$(application web 'path: chart, helm: {skipSchemaValidation: true}')" \
    "$(release api '' 'upgrade: {disableSchemaValidation: true}')"
run; has 'Pod web-default' 'Pod api-default'; lacks 'exit 1'
sed -i s/true/false/ sync/a.yaml
run; has 'exit 1'

## The settings of an Application replace those of the overlay, which is still tested for another Application
overlay web "$(pod web)" 'namePrefix: own-'
put sync/a.yaml "$(application b 'path: web')" \
    "$(application a 'path: web, kustomize: {namePrefix: a-, images: ["web:3"], commonLabels: {by: $ARGOCD_APP_NAME}}')"
run; has 'Pod a-web' 'web:3' 'by: a' 'Pod own-web'

## Flux patches a directory without a kustomization
put web/deep/a.yaml "$(pod web)"; overlay web/more "$(pod more)"
put sync/a.yaml "$(kustomization a 'path: ./web, targetNamespace: shop, nameSuffix: -a, images: [{name: web, newTag: v4}],
  commonMetadata: {labels: {team: red}},
  patches: [{target: {kind: Pod}, patch: "[{\"op\": \"add\", \"path\": \"/spec/hostname\", \"value\": \"patched\"}]"}]')"
run; has 'Pod web-a' 'Pod more-a' 'namespace: shop' 'web:v4' 'team: red' 'hostname: patched'; lacks 'web:1'
run --exclude web; lacks 'Pod web'

## Variables reach a chart through nested Kustomizations, of which the first applies itself
chart
put cluster/a.yaml "$(kustomization root 'path: cluster, postBuild: {substitute: {ROOT: root}}')" \
    "$(kustomization web 'path: web, postBuild: {substitute: {A: "${ROOT}"}, substituteFrom: [{kind: ConfigMap, name: vars}]}')"
overlay vars '{apiVersion: v1, kind: ConfigMap, metadata: {name: vars}, data: {A: lost, B: one}}'
overlay web "$(release web '' 'values: {a: "${A}", b: "${B}${C:=c}"}')"
run; has 'Pod web-root-onec'; lacks 'exit 1'
commit; echo text >README.md
change; has 'no workload is affected'
sed -i s/one/two/ vars/all.yaml
change; has 'Pod web-root-twoc'

## A Kustomization that gets another path is tested as an upgrade
overlay one "$(claim one)"; overlay two "$(claim two)"
put sync/a.yaml "$(kustomization a 'path: one, prune: true')"; commit
sed -i s/one/two/ sync/a.yaml
change; has 'error lost-data: Flux deletes this claim'

## A path in another repository is not built
overlay web "$(pod web)"
source=source.toolkit.fluxcd.io/v1
put sync/a.yaml "$(object $source GitRepository flux-system 'url: a/fleet')" "$(object $source GitRepository other 'url: a/b')" \
    "$(kustomization a 'path: web, namePrefix: a-' | sed s/flux-system/other/)"
run; has 'Pod web'; lacks 'Pod a-web'

## Flux keeps the part of an image that it does not set
overlay web "$(pod web)" 'images: [{name: web, newName: mirror/web, newTag: own}]'
put sync/a.yaml "$(kustomization a 'path: web, images: [{name: web, newTag: v2}]')" \
    "$(kustomization b 'path: web, images: [{name: web, newName: other/web}]')"
run; has mirror/web:v2 other/web:own

## A base that an Application applies is tested, and a new overlay does not change it
overlay base "$(pod web)"; put sync/a.yaml "$(application a 'path: base')"; commit
put dev/kustomization.yaml '{resources: [../base], namePrefix: dev-}'
run; has 'Pod web'; lacks 'Pod dev-web'
change; has 'Pod dev-web' 'dev (without an owner)'; lacks 'Pod web'

## A fix is confirmed with the settings
overlay web "$(object apps/v1 Deployment web 'replicas: 2, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}},
  spec: {containers: [{name: a, image: "web:${TAG}", readinessProbe: {tcpSocket: {port: 80}}}]}}'
  echo ---; object v1 Service web 'selector: {a: b}, ports: [{port: 80}]')"
put web/kustomization.yaml 'resources: [all.yaml]'
put sync/a.yaml "$(kustomization a 'path: web, namePrefix: a-, postBuild: {substitute: {TAG: v2}}')"
run --only rollout; has 'error pre-stop'
squall test . --offline --only rollout --fix --fail-on never >&2
run --only rollout; has 'exit 0'

## A variable from a Secret is not printed, however long it is
overlay web "$(job migrate '${PASSWORD}')"
for padding in '' "$(printf '%0100d' 0)"; do
    put sync/a.yaml "$(kustomization web 'path: web, postBuild: {substituteFrom: [{kind: Secret, name: vars}]}')" \
        "{apiVersion: v1, kind: Secret, metadata: {name: vars}, stringData: {PASSWORD: canary-one$padding}}"
    commit; sed -i s/canary-one/canary-two/ sync/a.yaml
    change; result=$(cat ../json); has immutable-field; lacks canary
done

## A changed setting of the project file is listed as not tested
put web.yaml "$(pod web)"
put squall.yaml 'kubeVersion: "1.33"'
commit; echo 'podSecurity: {default: restricted}' >>squall.yaml
change; has 'the change to `podSecurity`'; lacks kubeVersion 'no workload is affected'
