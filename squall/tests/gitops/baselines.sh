# A baseline of format 2 may name a target as it is without the settings of Flux or Argo CD.
# The Service has a port name that the pods lack, which is an error of the workload.
app() {
    object apps/v1 Deployment "$1" "selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}},
      spec: {containers: [{name: a, image: 'web:1', ports: [{name: http, containerPort: 80}]}]}}"
    echo ---
    object v1 Service "$1" 'selector: {a: b}, ports: [{port: 80, targetPort: other}]'
}
check() { run --only rollout --baseline .git/baseline; }
# Takes the baseline that release e15634e5 wrote for the current manifests.
stored() { cp "$data/fixtures/baselines-2/$1.txt" .git/baseline; check; lacks 'exit 1'; has '"known"'; }

## An overlay gets a namespace and a prefix from Argo CD
overlay web "$(app web)"
stored overlay
put sync/a.yaml "$(application web 'path: web, kustomize: {namePrefix: eu-}' 'destination: {namespace: shop}')"
check; lacks 'exit 1'; has '"known"' 'sync (Application web): Deployment shop/eu-web'
overlay web "$(app api)"
check; has 'exit 1'

## Plain files get a namespace from Flux, and another directory is not covered
put web/all.yaml "$(app web)"
put sync/a.yaml "$(kustomization web 'path: web')"
stored plain
put sync/a.yaml "$(kustomization web 'path: web, targetNamespace: shop')"
check; lacks 'exit 1'; has '"known"' '(Kustomization web): Deployment shop/web'
overlay copy "$(app web)"
put sync/b.yaml "$(kustomization copy 'path: copy, targetNamespace: copy')"
check; has 'exit 1'

## A chart gets a release, whose directory then gets settings
chart "$(app '{{ .Release.Name }}-app')"
stored chart
overlay apps "$(release web 'sourceRef: {kind: GitRepository, name: flux-system}')"
check; lacks 'exit 1'; has '"known"' 'default/web-app'
stored release
put sync/a.yaml "$(kustomization apps 'path: apps, targetNamespace: shop')"
check; lacks 'exit 1'; has '"known"' '(Kustomization apps) (HelmRelease web): Deployment shop/web-app'

## A variable of Flux renames a workload
overlay web "$(app '"${APP_NAME}"')"
stored variable
put sync/a.yaml "$(kustomization web 'path: web, postBuild: {substitute: {APP_NAME: shop}}')"
check; lacks 'exit 1'; has '"known"' 'default/shop'

## A patch renames a workload
overlay web "$(app web)"
stored overlay
put sync/a.yaml "$(kustomization web 'path: web, patches: [{target: {kind: Deployment, name: web},
  patch: "- {op: replace, path: /metadata/name, value: shop}"}]')"
check; lacks 'exit 1'; has '"known"' 'default/shop'

## A release is not covered by the line of another environment
chart "$(app '{{ .Release.Name }}-app')"
overlay apps "$(release web 'sourceRef: {kind: GitRepository, name: flux-system}')"
stored release
mv apps staging
put sync/a.yaml "$(kustomization apps 'path: staging, targetNamespace: shop')"
check; has 'exit 1'

## A chart that needs its values files
chart "$(app '{{ .Release.Name }}-app')"
stored chart
put chart/values-prod.yaml 'c: prod'
put chart/templates/check.yaml '{{ $_ := required "c is missing" .Values.c }}'
check; lacks 'exit 1'; has '"known"' 'chart (values-prod.yaml)'

## A group of plain files is named after another directory than the one that Flux applies
put apps/api/all.yaml "$(app api)" "$(secret key 'a: YQ==')"
put apps/web/all.yaml "$(app web | sed "s/a: b/a: c/g; s/name: a,/name: a, $(reads key a),/")"
put apps/zone/all.yaml "$(service api)"
stored group
put sync/a.yaml "$(kustomization web 'path: apps/web, targetNamespace: shop')" "$(kustomization api 'path: apps/api, targetNamespace: shop')"
check; lacks 'exit 1'; has '"known"' '(Kustomization web): Deployment shop/web'

## A finding that has moved to another rule is accepted under the earlier one
while read -r case check rule earlier; do
    cp "$data/../../squall/test/manifest-test/src/rules/${rule//-/_}/cases/$case.yaml" app.yaml
    status() { squall test app.yaml --only "$check" -o json "$@" | jq -r "last(.findings[] | select(.rule == \"$rule\")).status"; }
    put squall.yaml "{enforce: [$rule], ignore: [{rule: quota, reason: a}]}"
    result="$rule: $(status)"; has new
    result="$rule: $(status --baseline "$data/fixtures/baselines-2/moved.txt")"; has known
    put squall.yaml "{enforce: [$rule], ignore: [{rule: $earlier, reason: a}]}"
    result="$rule: $(status)"; has ignored
done <<END
failing application missing-sub-path broken-config
failing application unexpanded-variable broken-config
failing application entry-point volatile-data
failing application heap-limit cannot-start
allows-all drain budget lost-requests
stateful-set-rollout rollout replicas lost-requests
stated-start rollout startup never-works
two-workloads rollout shared-disk cannot-start
job rollout shared-disk unfinished-work
END

## The project file may use earlier names too
overlay web "$(app web)"
put sync/a.yaml "$(application web 'path: web, kustomize: {namePrefix: eu-}' 'destination: {namespace: shop}')"
ignore() { put squall.yaml "ignore: [{rule: target-port, workload: $1, reason: a}]"; run --only rollout 2>../log; }
for name in web default/web; do ignore $name; lacks 'exit 1'; has '"ignored"'; done
ignore staging/web; has 'exit 1'; grep -q 'warning.*staging/web' ../log

## A baseline is written only on request
put web.yaml "$(app web | sed s/other/http/)"
commit; put web.yaml "$(app web)"
for flags in '' '--base HEAD' '--fail-on never'; do
    run --baseline known.txt $flags 2>../log; has 'exit 2'; grep -q -- --write-baseline ../log
done
change --write-baseline known.txt; has 'exit 2'
test ! -e known.txt
run --only rollout --write-baseline known.txt; lacks 'exit 1'; has '"known"'
run --only rollout --baseline known.txt; lacks 'exit 1'; has '"known"'
put web.yaml "$(app api)"
run --only rollout --baseline known.txt; has 'exit 1'

## A new baseline replaces an earlier one, but no other file
overlay web "$(app web)"
stored overlay
run --only rollout --write-baseline .git/baseline; grep -q 'format 3' .git/baseline
run --only rollout --write-baseline web/all.yaml; has 'exit 2'; grep -q Deployment web/all.yaml
