# A baseline may name a target as it is without the settings of Flux or Argo CD.
# The Service has a port name that the pods lack, which is an error of the workload.
app() {
    object apps/v1 Deployment "$1" "selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}},
      spec: {containers: [{name: a, image: 'web:1', ports: [{name: http, containerPort: 80}]}]}}"
    echo ---
    object v1 Service "$1" 'selector: {a: b}, ports: [{port: 80, targetPort: other}]'
}
check() { run --only rollout --baseline .git/baseline; }
record() { check; grep -qF "$1" .git/baseline; }

## An overlay gets a namespace and a prefix from Argo CD
overlay web "$(app web)"
record 'web: Deployment default/web'
put sync/a.yaml "$(application web 'path: web, kustomize: {namePrefix: eu-}' 'destination: {namespace: shop}')"
check; lacks 'exit 1'; has '"known"' 'sync (Application web): Deployment shop/eu-web'
overlay web "$(app api)"
check; has 'exit 1'

## Plain files get a namespace from Flux, and another directory is not covered
put web/all.yaml "$(app web)"
put sync/a.yaml "$(kustomization web 'path: web')"
record 'Deployment default/web'
put sync/a.yaml "$(kustomization web 'path: web, targetNamespace: shop')"
check; lacks 'exit 1'; has '"known"' '(Kustomization web): Deployment shop/web'
overlay copy "$(app web)"
put sync/b.yaml "$(kustomization copy 'path: copy, targetNamespace: copy')"
check; has 'exit 1'

## A chart gets a release, whose directory then gets settings
chart "$(app '{{ .Release.Name }}-app')"
record 'chart: Deployment default/test-app'
overlay apps "$(release web 'sourceRef: {kind: GitRepository, name: flux-system}')"
check; lacks 'exit 1'; has '"known"' 'default/web-app'
rm .git/baseline; record 'apps (HelmRelease web): Deployment default/web-app'
put sync/a.yaml "$(kustomization apps 'path: apps, targetNamespace: shop')"
check; lacks 'exit 1'; has '"known"' '(Kustomization apps) (HelmRelease web): Deployment shop/web-app'

## A variable of Flux renames a workload
overlay web "$(app '"${APP_NAME}"')"
record 'web: Deployment default/app-name'
put sync/a.yaml "$(kustomization web 'path: web, postBuild: {substitute: {APP_NAME: shop}}')"
check; lacks 'exit 1'; has '"known"' 'default/shop'

## A patch renames a workload
overlay web "$(app web)"
record 'web: Deployment default/web'
put sync/a.yaml "$(kustomization web 'path: web, patches: [{target: {kind: Deployment, name: web},
  patch: "- {op: replace, path: /metadata/name, value: shop}"}]')"
check; lacks 'exit 1'; has '"known"' 'default/shop'

## The project file may use former names too
overlay web "$(app web)"
put sync/a.yaml "$(application web 'path: web, kustomize: {namePrefix: eu-}' 'destination: {namespace: shop}')"
ignore() { put squall.yaml "ignore: [{rule: target-port, workload: $1, reason: a}]"; run --only rollout 2>../log; }
for name in web default/web; do ignore $name; lacks 'exit 1'; has '"ignored"'; done
ignore staging/web; has 'exit 1'; grep -q 'warning.*staging/web' ../log

## A missing baseline does not accept the errors of a change
put web.yaml "$(app web | sed s/other/http/)"
commit; put web.yaml "$(app web)"
change --baseline .git/baseline; has 'exit 1'; test ! -e .git/baseline
