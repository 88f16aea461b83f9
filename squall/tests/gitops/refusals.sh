overlay apps "$(claim data)"
encrypted='a: "ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]"'
flux() { put sync/a.yaml "$(kustomization a "path: apps, $1")"; }

## Flux needs a namespace for each object
flux 'targetNamespace: default'; commit; flux
change; has 'exit 1' 'has no namespace'

## Flux needs `decryption` for an encrypted Secret, and then decrypts any kind
flux 'targetNamespace: shop'; commit
put apps/all.yaml "$(claim data)" "$(secret login "$encrypted" 'sops: {version: 3.9.0}')"
change; has 'exit 1' 'lacks `decryption`'
flux 'targetNamespace: shop, decryption: {provider: sops}'; change; has 'exit 0'
put apps/all.yaml "$(claim data)" "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {$encrypted}, sops: {version: 3.9.0}}"
change; has 'exit 0' 'ConfigMap a'

## Flux needs valid and defined variables
flux 'targetNamespace: shop, postBuild: {substitute: {TAG: a}}'; commit
put apps/all.yaml "$(claim data)" "$(job migrate '${TGA}')"; change; has 'exit 1' TGA
git checkout -q .; sed -i s/TAG/cluster-name/ sync/a.yaml; change; has 'exit 1' 'not a valid name'

## Flux parses a value for `targetPath`
chart "$(claim data)"
put sync/a.yaml "$(release web '' 'valuesFrom: [{kind: ConfigMap, name: a, valuesKey: hosts, targetPath: a}]')" \
    '{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {hosts: "a:9092"}}'
commit; sed -i s/a:9092/a:9092,b:9092/ sync/a.yaml
change; has 'exit 1' 'has a comma'

## Flux deploys the edit of a chart only with a new version
chart "$(claim data)"; put sync/a.yaml "$(release web)"; commit
put chart/templates/more.yaml "$(claim more)"; change; has 'advice not-deployed'
sed -i s/1.0.0/1.0.1/ chart/Chart.yaml; change; lacks not-deployed

## Argo CD needs the source of a values file
chart "$(claim data)"; put prod.yaml 'a: b'
put sync/a.yaml "$(object argoproj.io/v1alpha1 Application a \
    'sources: [{repoURL: a, path: chart, helm: {valueFiles: [$values/prod.yaml]}}, {repoURL: a, ref: values}]')"
commit; sed -i 's/ref: values/ref: config/' sync/a.yaml
change; has 'exit 1' 'needs a source with `ref: values`'

## An object in two sources is named
overlay more "$(claim other)"
put sync/a.yaml "$(object argoproj.io/v1alpha1 Application a 'sources: [{repoURL: a, path: apps}, {repoURL: a, path: more}]')"
overlay more "$(claim data)"; run; has 'the second definition of PersistentVolumeClaim data'

## Argo CD needs its path, and `directory` turns kustomize off
put sync/a.yaml "$(application a 'path: apps')"; commit
put sync/a.yaml "$(application a 'path: apps, directory: {recurse: true}')"; change; has 'exit 1' 'turns kustomize off'
put sync/a.yaml "$(application a 'path: aps')"; change; has 'exit 1' 'its path aps does not exist'

## A list generator needs strings
put sync/a.yaml "$(object argoproj.io/v1alpha1 ApplicationSet a 'generators: [{list: {elements: [{tag: "1"}]}}],
  template: {metadata: {name: a}, spec: {source: {repoURL: a, path: apps}}}')"
commit; sed -i 's/"1"/2/' sync/a.yaml
change; has 'exit 1' string

## A sync wave waits for its claim
put sync/a.yaml "$(application a 'path: apps')"
class='{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: a, volumeBindingMode: WaitForFirstConsumer,
  metadata: {name: a, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}'
put apps/all.yaml "$class" "$(deployment web)"; commit
put apps/all.yaml "$class" "$(claim 'data, annotations: {argocd.argoproj.io/sync-wave: "-1"}')" \
    "$(deployment web '' 'volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]')"
change; has 'error blocked-upgrade: the sync hangs'
sed -i 's/"-1"/"0"/' apps/all.yaml; change; lacks 'the sync hangs'

## Flux waits for `dependsOn`
syncs() { put sync/a.yaml "$(kustomization "$1" "path: apps, targetNamespace: a, $2")" "$(kustomization b 'path: apps, targetNamespace: b, dependsOn: [{name: a}]')"; }
syncs a; commit
syncs renamed; change; has 'exit 1' 'Kustomization a, which does not exist'
syncs a 'dependsOn: [{name: b}]'; change; has 'exit 1' 'cycle'
syncs a 'interval: 1m'; change; has 'exit 0'
syncs a 'dependsOn: [{name: infra}]'; change; has 'exit 0' 'unless another repository defines it'
syncs 'a, namespace: own'; commit
syncs 'a, namespace: own' 'dependsOn: [{name: a, namespace: other}]'; change; has 'exit 0' 'unless another repository'

## The repository from which Flux starts has every dependency
put sync/a.yaml "$(kustomization 'flux-system, namespace: flux-system' 'path: sync')"
sync() { put sync/b.yaml "$(kustomization 'b, namespace: flux-system' "path: apps, targetNamespace: b, $1")"; }
sync; commit; sync 'dependsOn: [{name: infra}]'; change; has 'exit 1' 'Kustomization infra, which does not exist'

## A HelmRelease waits for another
releases() { overlay "$1" "$(release "$2" 'sourceRef: {kind: GitRepository, name: a}' "$3")" 'namespace: a'; }
chart; releases one a; releases two b 'dependsOn: [{name: a}]'; commit
releases two b 'dependsOn: [{name: a}], values: {a: b}'; change; has 'exit 0'
git checkout -q .; releases one renamed; change; has 'exit 1' 'HelmRelease a, which does not exist'

## An AppProject limits its Applications
project() { put sync/project.yaml "$(object argoproj.io/v1alpha1 AppProject team "sourceRepos: ['*'], destinations: [{server: '*', namespace: '$1'}], $2")"; }
put sync/a.yaml "$(application a 'path: apps' 'project: team, destination: {name: in-cluster, namespace: shop}')"
project 'sh*'; commit
project other; change; has 'exit 1' 'no destination for the namespace shop'
project 'sh*' "namespaceResourceBlacklist: [{group: '', kind: PersistentVolumeClaim}]"; change; has 'exit 1' 'the kind PersistentVolumeClaim'
project 'sh*'; overlay apps '{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: a}}'
change; has 'exit 1' 'the kind ClusterRole'
project '*' "clusterResourceWhitelist: [{group: '*', kind: '*'}]"; change; has 'exit 0'

## Helm refuses a stale lock file
chart; put lib/Chart.yaml '{apiVersion: v2, name: lib, version: 1.0.0}'
echo "{apiVersion: v2, name: chart, version: 1.0.0, dependencies: [{name: lib, version: '>=1.0.0 <2', repository: 'file://../lib',
  condition: a.b, tags: [c], alias: d, import-values: [{parent: e, child: f}]}]}" >chart/Chart.yaml
commit; helm dependency update chart; rm -r chart/charts
change; has 'exit 0'; lacks 'out of sync'; commit
sed -i 's/<2/<3/' chart/Chart.yaml; change; has 'exit 1' 'out of sync'
