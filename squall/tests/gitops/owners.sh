# The directory `sync` has the owners, and is itself applied with pruning.
put root/a.yaml "$(kustomization root 'path: sync, prune: true')"
put sync/keep.yaml '{apiVersion: v1, kind: ConfigMap, metadata: {name: keep}}'
overlay web "$(claim data)"
finalizer='finalizers: [resources-finalizer.argocd.argoproj.io]'
renamed() { put sync/a.yaml "$1"; commit; sed -i s/before/after/ sync/a.yaml; change; }
lost() { has 'exit 1' 'error lost-data' "$@"; }
kept() { has 'exit 0'; lacks lost-data; }

## A renamed Kustomization
renamed "$(kustomization before 'path: web, prune: true')"; lost 'renaming Kustomization before can delete PersistentVolumeClaim data'
renamed "$(kustomization before 'path: web, prune: true, targetNamespace: shop')"; lost
renamed "$(kustomization before 'path: web, prune: false, deletionPolicy: Delete')"; lost
renamed "$(kustomization before 'path: web, prune: false')"; kept
renamed "$(kustomization before 'path: web, prune: true, deletionPolicy: Orphan')"; kept
renamed "$(kustomization before 'path: web, prune: true, suspend: true')"; kept
overlay web "$(claim 'data, labels: {kustomize.toolkit.fluxcd.io/prune: disabled}')"
renamed "$(kustomization before 'path: web, prune: true')"; kept

## An owner that nothing prunes is advice
rm -r root
renamed "$(kustomization before 'path: web, prune: true')"; has 'exit 0' 'advice lost-data'

## A renamed Application
renamed "$(application "before, $finalizer" 'path: web')"; lost
renamed "$(application before 'path: web' 'syncPolicy: {automated: {prune: true}}')"; kept
overlay web "$(claim 'data, annotations: {argocd.argoproj.io/sync-options: Delete=false}')"
renamed "$(application "before, $finalizer" 'path: web')"; kept

## An ApplicationSet that generates another name
spec="generators: [{list: {elements: [{a: before}]}}], template: {metadata: {name: '{{a}}'}, spec: {source: {path: web}}}"
renamed "$(object argoproj.io/v1alpha1 ApplicationSet all "$spec")"; lost preserveResourcesOnDeletion
renamed "$(object argoproj.io/v1alpha1 ApplicationSet all "$spec, syncPolicy: {preserveResourcesOnDeletion: true}")"; kept

## A deletion reaches the objects of an unchanged chart
chart "$(claim files)"; overlay web "$(release web)"
renamed "$(kustomization before 'path: web, prune: true')"; lost 'PersistentVolumeClaim files'
renamed "$(release before '' 'releaseName: same')"; lost 'renaming HelmRelease before'

## A removed Application deletes its chart only with the finalizer
chart "$(claim files)"
put sync/a.yaml "$(application web 'path: chart' 'syncPolicy: {automated: {prune: true}}')"; commit; rm sync/a.yaml
change; kept
put sync/a.yaml "$(application "web, $finalizer" 'path: chart')"; commit; rm sync/a.yaml
change; lost

## An owner that its kustomization no longer lists
put sync/a.yaml "$(kustomization web 'path: web, prune: true')"
put sync/kustomization.yaml 'resources: [keep.yaml, a.yaml]'; commit
put sync/kustomization.yaml 'resources: [keep.yaml]'
change; lost 'out of Kustomization root'

## An object that moves to another owner
put one/a.yaml "$(claim a)"; put one/moved.yaml "$(claim moved)"; put two/b.yaml "$(claim b)"
put sync/a.yaml "$(kustomization one 'path: one, prune: true')" "$(kustomization two 'path: two, prune: true')"; commit
mv one/moved.yaml two
change; lost 'out of Kustomization one can delete PersistentVolumeClaim moved'
sed -i 's/one, prune: true/one, prune: false/' sync/a.yaml
change; kept

## Files that move within their owners
put sync/a.yaml "$(kustomization web 'path: web, prune: true')"; commit
mkdir sync/deep; mv sync/a.yaml sync/deep; mv web shop; sed -i 's/path: web/path: shop/' sync/deep/a.yaml
change; kept

## One of two clusters drops its owner
put root/b.yaml "$(kustomization other 'path: other, prune: true')"
put sync/a.yaml "$(kustomization web 'path: web, prune: true')"; cp -r sync other; commit; rm sync/a.yaml
change; lost

## A file that cannot be read removes no owner
put sync/a.yaml "$(kustomization web 'path: web, prune: true')"; commit; echo '  [' >>sync/a.yaml
change; has 'exit 1'; lacks lost-data

## A HelmRelease whose release gets another name
rm -r root; chart "$(claim files)"
renamed "$(release web '' 'releaseName: before')"; lost 'PersistentVolumeClaim files'
