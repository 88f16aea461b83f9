# web REPLICAS FIELDS_OF_THE_CONTAINER FIELDS_OF_THE_SPEC
web() {
    put app/web.yaml "$(deployment web "$2" | sed "s/replicas: 2/replicas: $1${3:+, $3}/")" "$(service web)"
}
probe() { echo "readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, initialDelaySeconds: ${1:-0}}"; }
hook='lifecycle: {preStop: {sleep: {seconds: 5}}}'
ingress() {
    put app/ingress.yaml "$(object networking.k8s.io/v1 Ingress "web$2" "ingressClassName: $1, rules: [{host: shop.example,
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 8080}}}}]}}]")"
}
# Like `run`, but for the text output.
show() { result=$(COLUMNS=900 squall test . --offline "$@" || echo "exit $?"); }
remote() { put app/kustomization.yaml "{resources: [web.yaml${1:+, 'https://127.0.0.1:1/$1.yaml'}]}"; }

## An outage that grows is worse, and one that hardly changes is existing
web 2 "$(probe), $hook" 'strategy: {type: Recreate}'; commit
web 2 "$(probe 3), $hook" 'strategy: {type: Recreate}'
change --only rollout
has 'exit 0' '"standing":"existing"'
web 2 "$(probe 60), $hook" 'strategy: {type: Recreate}'
change --only rollout
has 'exit 1' '"standing":"worse"' 'makes it worse'

## The outage of a singleton is advice once it grows
put squall.yaml 'apps: {web: {singleton: true}}'
web 1 "$(probe)" 'strategy: {type: Recreate}'; commit
web 1 "$(probe 60)" 'strategy: {type: Recreate}'
change --only rollout
has 'exit 0' 'advice singleton' 'makes it worse'

## An old rejection stays old when its place in a list changes
web 2 "$(reads Invalid a)"; commit
sed -i 's/env: \[/&{name: B, value: b}, /' app/web.yaml
change --allow-existing-gaps
has 'exit 0' '"standing":"existing"'

## Without a working ancestor, what a repair uncovers is unknown
web 2 "$(probe)"; echo ' a: [' >>app/web.yaml; commit
web 2 "$(probe)"
show --base HEAD --only rollout
has PASS 'UNCOVERED: pre-stop' 'FIXED: app'

## Without a working ancestor, a repair still answers for a pattern that it adds
put squall.yaml 'apps: {web: {users: true}}'
put app/secret.yaml "$(secret db 'key: YQ==')"
web 2 "$(reads db kye), $hook"; commit
web 2 "$(reads db key), $hook"
change --only rollout
has 'exit 0' 'error readiness'
web 2 "$(reads db key)"
change --only rollout
has 'exit 1' '1 new error'

## The result says what a change fixes, and the revert of that change passes
web 2 "$(probe)"; commit
web 2 "$(probe), $hook"
show --base HEAD --only rollout
has '1 error fixed' 'FIXED: Deployment web'
commit
web 2 "$(probe)"
show --base HEAD --only rollout
has PASS 'EXISTING: pre-stop' 'repairs or reverts'
# A month later, the same edit is no revert.
GIT_COMMITTER_DATE="@$(($(date +%s) + 31 * 86400)) +0000" git commit -q --allow-empty -m later
change --only rollout
has 'exit 1'

## A revert fails if it loses data
web 2; commit
put app/claim.yaml "$(claim data)"
put app/web.yaml "$(deployment web 'volumeMounts: [{name: d, mountPath: /d}]' \
    'volumes: [{name: d, persistentVolumeClaim: {claimName: data}}]' | sed 's/replicas: 2/replicas: 1/')" "$(service web)"
commit; git revert -n HEAD
change --deploy-tool argocd
has 'exit 1' 'error lost-data'

## A SealedSecret may get its former name back
sealed() { put app/secret.yaml "$(object bitnami.com/v1alpha1 SealedSecret "$1" 'encryptedData: {a: AgA}')"; }
sealed one; commit
sealed two; change; has 'exit 1'; commit
sealed one; change; has 'exit 0'

## Only a gap that the old version has too may pass
web 2; remote; commit
remote one
change --allow-existing-gaps
has 'exit 4'
commit; remote two
show --base HEAD
has 'exit 4' 'add --allow-existing-gaps'
show --base HEAD --allow-existing-gaps
has 'PASS: no new errors, but 1 part' 'WARNING: this change touches'

## The same holds for a chart that needs values, and for a workload
chart; commit
chart "$(pod '{{ required "set c" .Values.c }}')"
change --allow-existing-gaps; lacks 'exit 0'; commit
echo '# edited' >>chart/templates/all.yaml
change --allow-existing-gaps; has 'exit 0'
web 2; commit
web 2 '' 'paused: true'; change --allow-existing-gaps; has 'exit 4'; commit
web 3 '' 'paused: true'; change --allow-existing-gaps; has 'exit 0'

## A change cannot excuse itself quietly
web 2 "$(probe), $hook"; commit
web 2 "$(probe)"
for setting in 'ignore: [{rule: pre-stop, reason: a}]' 'availability: [{mayBeDown: true}]' 'apps: {web: {users: false}}'; do
    put squall.yaml "$setting"
    show --base HEAD --only rollout
    has PASS 'accepts its own error' '[pre-stop]'
done
put squall.yaml 'exclude: [app]'
change --allow-existing-gaps; has 'exit 4'
rm squall.yaml
show --only rollout --write-baseline known.txt
show --base HEAD --only rollout --baseline known.txt
has PASS 'accepts its own error'
git add known.txt; git commit -qm accept
show --base HEAD --only rollout --baseline known.txt
has PASS; lacks 'its own error'

## A loss that the ingress hides is an error only if something else calls the workload
web 2 "$(probe)"; ingress nginx
run --only rollout
has 'exit 0' 'advice pre-stop'
put app/caller.yaml "$(deployment caller 'env: [{name: URL, value: "http://web:8080"}]')"
run --only rollout
has 'exit 1' 'error pre-stop'

## The impact counts the requests through the load balancer
web 2 "$(probe)"; ingress alb ', annotations: {alb.ingress.kubernetes.io/target-type: ip}'
run --only rollout
jq -e '.findings[] | select(.rule == "pre-stop") | .impact | capture("about (?<s>[0-9]+) s").s | tonumber > 5' ../json

## A group starts with its longest outage, and its line accepts no longer one
web 1 "$(probe), $hook"; sed s/web/admin/g app/web.yaml >app/admin.yaml
web 1 "$(probe 60), $hook"
show --only drain
has 'clients of web see an outage' 'also in: admin'
grep -o 'availability: .*' <<<"$result" >squall.yaml
show --only drain; has PASS
web 1 "$(probe 120), $hook"
show --only drain; has 'exit 1'

## The comment says what will happen
web 2; put app/more.yaml "$(secret db 'key: b2xk')" "$(secret gone '')"; commit
sed -i s/web:1/web:2/ app/web.yaml; put app/more.yaml "$(secret db 'key: bmV3')" "$(claim data)"
show --base HEAD --only rollout --deploy-tool argocd -o markdown
has PASS 'Deletes: Secret default/gone' 'Creates: PersistentVolumeClaim default/data' 'Restarts: Deployment default/web' \
    '+      - image: web:2' '*** (changed)'
lacks b2xk bmV3

## The comment of a large change fits
web 2; commit
for name in $(seq 40); do put "app/$name.yaml" "$(object example.com/v1 Widget "w$name" "a: [$(seq -s, 500)]")"; done
show --base HEAD --only rollout -o markdown
has 'Rendered diff (40)' 'did not fit'
[ ${#result} -lt 65536 ]

## --init proposes environments and availability, and prints the workflow
for name in a b; do overlay $name/prod "$(deployment $name | sed 's/replicas: 2/replicas: 1/')"$'\n---\n'"$(service $name)"; done
web 2 "$(probe), $hook"; remote one
show --init
has '3 of 4 deployed workloads can be tested (75%)' --allow-existing-gaps
run --only rollout; has 'exit 0' '"status":"ignored"'
sed -i 's/^#- {path/- {path/' squall.yaml
show --environments; has 'environment prod'

## --watch follows a file that git ignores
overlay app "$(pod a)" 'configMapGenerator: [{name: a, files: [app.conf]}]'
put app/app.conf one; put .gitignore app.conf
mkfifo ../pipe
squall test . --watch --offline --only upgrade >/dev/null 2>../pipe &
trap 'kill $!' EXIT
exec 3<../pipe
timeout 60 grep -qm1 'waiting for a file' <&3
put app/app.conf longer
timeout 60 grep -qm1 'waiting for a file' <&3

## The revert of a setting need not restart the pods
mode() { put app/config.yaml "{apiVersion: v1, kind: ConfigMap, metadata: {name: web}, data: {MODE: $1}}"; }
web 2 'envFrom: [{configMapRef: {name: web}}]'; mode fast; commit
mode safe; change; has 'exit 1' stale-config; commit
mode fast; change; has 'exit 0'; lacks 'error fixed'

## Better evidence for an old finding does not make it worse
web 2 "$hook"; commit
web 2 "$hook, ports: [{containerPort: 8080}]"
change --only rollout
has 'exit 0' 'error readiness' '"standing":"unknown"'

## A repair answers for the data that a partly applied base has
web 2; commit
for mistake in "$(service Invalid_Name)" 'a: [ {apiVersion: v1, kind: Pod}'; do
    printf -- '---\n%s\n' "$mistake" >>app/web.yaml; commit
    put app/claim.yaml "$(claim data)"; commit
    web 2; rm app/claim.yaml
    change --deploy-tool argocd; has 'exit 1' 'error lost-data'; commit
done

## Scaling to zero makes a workload untestable
web 2; commit; web 0
change --allow-existing-gaps; has 'exit 4'

## A revert passes although other objects have changed since
put app/secret.yaml "$(secret a)"; web 2 "$(probe)"; commit
rm app/web.yaml; commit
put app/secret.yaml "$(secret a 'key: YQ==')"; commit
git revert -n HEAD~1
change --only rollout; has 'exit 0' 'error pre-stop'

## An error that is merely hidden is not fixed
web 2 "$(probe)"; commit
web 2 "$(probe)" 'strategy: {type: Recreate}'; change --only rollout; has '"fixed":[]'
put app/web.yaml "$(deployment web "$(probe)")"; change --only rollout; has '"fixed":[]'

## Reloader restarts the pods whose configuration changes
web 2 "$(reads db key)"; put app/secret.yaml "$(secret db 'key: b2xk')"
sed -i '0,/name: web/s##&, annotations: {reloader.stakater.com/auto: "true"}#' app/web.yaml; commit
put app/secret.yaml "$(secret db 'key: bmV3')"
change; has '"restarts":["Deployment default/web"]'

## The workflow runs where the project file is
web 2; cd app
show --init; has 'working-directory: app'

## A chart that never rendered may fail at its next missing value, but not at a new mistake
chart "$(secret a 'a: {{ .Values.c | b64enc }}')"; put chart/templates/z.yaml "$(secret z 'a: {{ .Values.d | b64enc }}')"; commit
rm chart/templates/z.yaml
result=$(squall test chart --base HEAD --allow-existing-gaps || :); has PASS
put chart/templates/z.yaml $'\n{{ end }}'
result=$(squall test chart --base HEAD --allow-existing-gaps || :); has FAIL

## The revert of a new dependency passes
web 2; commit
web 2 'env: [{name: URL, value: "http://api:8080"}]'; put app/api.yaml "$(deployment api)" "$(service api)"; commit
git revert -n HEAD; put app/secret.yaml "$(secret a)"
change --deploy-tool argocd; has 'exit 0' 'error service-change'

## A SealedSecret without a namespace may be deployed to any
sealed() { put app/secret.yaml "$(object bitnami.com/v1alpha1 SealedSecret "$1" 'encryptedData: {a: AgA}')"; }
sealed 'a, namespace: shop'; commit; sealed a
change; has 'exit 0'
change --namespace other; has 'exit 1'

## A pull secret may have a name that no Secret can have
put app/web.yaml "$(deployment web '' 'imagePullSecrets: [{name: myKey}]')" "$(service web)"
show --only application; has PASS

## A clear-text Secret that its kustomization does not list is a sample
overlay app "$(deployment web "$(reads db key)")"; put app/sample.yaml "$(secret db 'other: YQ==')"
run --only rollout; has 'exit 0' 'does not list'

## A new Application takes no objects from the others
stack() {
    put "apps/$1.yaml" "$(application "$1" "path: $1" 'syncPolicy: {automated: {prune: true}}')"
    put "$1/all.yaml" "$(deployment "$1" "$(reads shared key)")" "$(claim "$1")" "$(secret same "$1: YQ==")"
}
put apps/shared.yaml "$(secret shared 'key: YQ==')"; stack web; commit; stack api
change --only rollout; has 'exit 0'; lacks lost-data '"object":"Application web"'

## The revert of a broken base answers for the data that it unmounts, unless the base had hidden other data
store() {
    put app/store.yaml "$(claim data)" "$(deployment store "env: [{name: DATA_DIR, value: /d}]${1:+, volumeMounts: [$1]}" \
        'volumes: [{name: d, persistentVolumeClaim: {claimName: data}}]' | sed 's/replicas: 2/replicas: 1/')"
}
put app/secret.yaml "$(secret db 'key: YQ==')"
web 2 "$(reads db key)"; store; commit
web 2 "$(reads db kye)"; store '{name: d, mountPath: /d}'; commit
git revert -n HEAD
change --only rollout,upgrade,application; has 'exit 1' 'error lost-data'
store '{name: d, mountPath: /d}'; commit
store '{name: d, mountPath: /d, subPath: new}'; commit
git revert -n HEAD
change --only rollout,upgrade,application; has 'exit 0'

## Data that the base hid in one workload does not excuse unmounting that of another
store() {
    put "app/$1.yaml" "$(claim "$1")" "$(deployment "$1" "env: [{name: DATA_DIR, value: /d}]${2:+, volumeMounts: [$2]}" \
        "volumes: [{name: d, persistentVolumeClaim: {claimName: $1}}]" | sed 's/replicas: 2/replicas: 1/')"
}
store orders '{name: d, mountPath: /d}'; store users; commit
store orders '{name: d, mountPath: /d, subPath: new}'; store users '{name: d, mountPath: /d}'; commit
git revert -n HEAD
change --only rollout,upgrade,application; has 'exit 1' 'error lost-data'

## Data that the base hid in one directory does not excuse unmounting another
store() {
    put app/store.yaml "$(claim d)" "$(claim e)" "$(deployment store \
        "env: [{name: DATA_DIR, value: /d}, {name: INDEX_DIR, value: /e}], volumeMounts: [$1]" \
        'volumes: [{name: d, persistentVolumeClaim: {claimName: d}}, {name: e, persistentVolumeClaim: {claimName: e}}]' |
        sed 's/replicas: 2/replicas: 1/')"
}
# revert MOUNTS_OF_THE_BASE
revert() {
    rm -rf .git; git init -q
    store '{name: d, mountPath: /d}'; commit
    store "$1"; commit
    git revert -n HEAD
    change --only upgrade,application
}
revert '{name: d, mountPath: /d, subPath: new}'; has 'exit 0'
revert '{name: d, mountPath: /typo}'; has 'exit 0'
revert '{name: e, mountPath: /d}'; has 'exit 0'
revert '{name: d, mountPath: /d, subPath: new}, {name: e, mountPath: /e}'; has 'exit 1' 'error lost-data'
revert '{name: d, mountPath: /d, subPath: new}, {name: d, mountPath: /e, subPath: index}'; has 'exit 1' 'error lost-data'
revert '{name: e, mountPath: /e}'; has 'exit 1' 'error lost-data'

## A sidecar that keeps a mount does not excuse unmounting it from the app
store() {
    put app/store.yaml "$(claim d)" "$(claim e)" "$(deployment store \
        "env: [{name: DATA_DIR, value: /d}, {name: INDEX_DIR, value: /e}], volumeMounts: [$1]},
        {name: backup, image: 'backup:1', volumeMounts: [{name: e, mountPath: /backup}]" \
        'volumes: [{name: d, persistentVolumeClaim: {claimName: d}}, {name: e, persistentVolumeClaim: {claimName: e}}]' |
        sed 's/replicas: 2/replicas: 1/')"
}
# revert MOUNTS_OF_THE_BASE NAME_OF_THE_APP_IN_THE_BASE
revert() {
    rm -rf .git; git init -q
    store '{name: d, mountPath: /d}'; commit
    store "$1"; sed -i "s/{name: a,/{name: $2,/" app/store.yaml; commit
    git revert -n HEAD
    change --only upgrade,application
}
for name in a renamed; do
    revert '{name: d, mountPath: /d, subPath: new}' $name; has 'exit 0'
    revert '{name: d, mountPath: /d, subPath: new}, {name: e, mountPath: /e}' $name; has 'exit 1' 'error lost-data'
done
