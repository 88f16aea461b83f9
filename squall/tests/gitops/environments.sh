# Two clusters, whose directories share no word with what they deploy.
for pair in east:one west:two; do
    put "clusters/${pair%:*}/all.yaml" \
        "$(kustomization apps "path: apps/${pair#*:}, prune: true, targetNamespace: shop")" \
        "$(kustomization keys "path: keys/${pair#*:}, prune: true, targetNamespace: shop")"
    overlay "keys/${pair#*:}" "$(secret login 'user: YQ==, password: Yg==')"
done
overlay apps/one "$(deployment web "$(reads login password)")"
overlay apps/two "$(deployment web "$(reads login user)")"
put attic/old.yaml "$(deployment old | sed s,apps/v1,extensions/v1beta1,)"
commit

## One command prints the environments
result=$(squall test . --environments --offline)
has $'environment clusters/east\n' '  Kustomization apps: apps/one' $'deployed by nothing\n  attic/old.yaml'
result=$(squall test . --environments --offline -o json | jq -c '.environments | keys'); has '["clusters/east","clusters/west"]'

## A key is resolved within its environment
sed -i 's/, password: Yg==//' keys/two/all.yaml; change; has 'exit 0'
sed -i 's/, password: Yg==//' keys/one/all.yaml; change; has 'exit 1' 'error removed-config'
change --environment clusters/west; has 'exit 0'
change --environment north; has 'exit 2'

## A workload that nothing deploys is tested only if the change edits it
put settings/a.yaml "$(secret a)"
change; has 'exit 0' 'nothing deploys it' '"coverage":"partial"'
git mv attic archive; change; has 'exit 0'
put scripted/new.yaml "$(deployment new | sed s,apps/v1,extensions/v1beta1,)"
change; has 'exit 1' '"target":"scripted"'; lacks '"target":"archive"'
change --exclude scripted; has 'exit 0'

## An object in a file that nothing deploys is missing, wherever that file lies
overlay bases/login "$(object external-secrets.io/v1 ExternalSecret token 'data: [{secretKey: a}]')"; commit
put apps/one/all.yaml "$(deployment web "$(reads token a)")"
change; has 'exit 1' 'error not-deployed' bases/login/all.yaml

## Roots that define one Application differently are in different clusters
for name in dev prod; do
    put "roots/$name.yaml" "$(application "root-$name" "path: argo/$name")"
    put "argo/$name/web.yaml" "$(application web "path: web/$name")"; put "web/$name/all.yaml" "$(pod web)"
done
result=$(squall test . --environments --offline); has 'environment roots (dev.yaml: root-dev)' 'environment roots (prod.yaml'

## A file that nothing deploys provides nothing
put apps/one/flags.yaml '{apiVersion: v1, kind: ConfigMap, metadata: {name: flags}}'
put apps/one/all.yaml "$(deployment web 'envFrom: [{configMapRef: {name: flags}}]')"
change; has 'exit 1' 'error not-deployed'
sed -i 's/all.yaml/&, flags.yaml/' apps/one/kustomization.yaml; change; has 'exit 0'

## A broken root does not make other files look new
put clusters/east/kustomization.yaml 'resources: [all.yaml, missing.yaml]'
change; has 'exit 1' missing.yaml; lacks extensions/v1beta1

## Owners that deploy each other are followed once
for name in a b c d e f g h; do put "ring/$name.yaml" "$(kustomization "$name, namespace: flux" 'path: ring')"; done
result=$(squall test . --environments --offline); has 'environment ring'

## Argo CD reads subdirectories only with `recurse`
put sync/a.yaml "$(application a 'path: disks' 'syncPolicy: {automated: {prune: true}}')"
put disks/a.yaml "$(claim a)"; put disks/b.yaml "$(claim b)"; commit
mkdir disks/more; mv disks/b.yaml disks/more
change; has 'error lost-data'
sed -i 's/path: disks/&, directory: {recurse: true}/' sync/a.yaml; change; has 'exit 0'

## The directory of an Application may be inside the chart that defines it
git rm -qrf --ignore-unmatch .; git clean -qfd
chart "$(application web 'path: chart/web')"; put chart/web/all.yaml "$(pod web)"; commit
sed -i s/containers/contianers/ chart/web/all.yaml
change; has 'exit 1' contianers

## A source is another repository if a different one is a remote of the checkout
git remote add origin git@example.com:team/infra.git
source_and_sync() {
    object source.toolkit.fluxcd.io/v1 GitRepository "$1" "url: 'https://example.com/team/$1'"; echo ---
    object kustomize.toolkit.fluxcd.io/v1 Kustomization "$1" "sourceRef: {kind: GitRepository, name: $1}, path: deploy,
      targetNamespace: $1"
}
git clean -qfd; put cluster/all.yaml "$(source_and_sync infra)" "$(source_and_sync tenant)"; overlay deploy "$(pod web)"
run; has 'namespace: infra'; lacks 'namespace: tenant'
