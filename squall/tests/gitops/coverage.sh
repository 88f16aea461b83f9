sound='readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}, lifecycle: {preStop: {sleep: {seconds: 5}}}'
# web FIELDS_OF_THE_CONTAINER FIELDS_OF_THE_POD
web() { put app/web.yaml "$(deployment web "$sound, $1" "$2")" "$(service web)"; }
# pods REPLICAS_AND_STRATEGY
pods() { sed -i "s/replicas: 2/replicas: $1/" app/web.yaml; }
# ingress PORT_OF_THE_OLD_PATH PORT_OF_THE_MAIN_PATH
ingress() {
    path() { echo "{path: $1, pathType: Prefix, backend: {service: {name: web, port: {number: $2}}}}"; }
    put app/ingress.yaml "$(object networking.k8s.io/v1 Ingress web "rules: [{http: {paths: [$(path /old "$1"), $(path / "$2")]}}]")"
}
disk() { web "volumeMounts: [{name: d, mountPath: $1}]" 'volumes: [{name: d, persistentVolumeClaim: {claimName: data}}]'; }

## Only a change whose objects all took part in a check is green
web; put app/more.yaml "$(secret unused 'a: YQ==')"; commit
sed -i s/web:1/web:2/ app/web.yaml
change --markdown ../summary; has 'exit 0' '"coverage":"complete"'; grep -q '^### ✅' ../summary
put app/more.yaml "$(secret unused 'a: Yg==')"
change --markdown ../summary; grep -q '^### ⚠️.*Secret unused' ../summary
has 'exit 0' '"coverage":"partial"' '"cause":"noCheck"'

## Settings that exceed a limit are a gap in the change of their workload, and of no other
web; put app/api.yaml "$(deployment api "$sound, env: [{name: PEERS, value: '$(printf 'peer%d:80,' $(seq 400))'}]")"; commit
sed -i s/web:1/web:2/ app/web.yaml
change --only application; has 'exit 0' '"coverage":"complete"'
sed -i s/peer400/peer401/ app/api.yaml
change --only application; has 'exit 0' '"coverage":"partial"' 'some settings of container a of Deployment api'

## A template that no values render is a gap
chart; commit; put chart/templates/a.yaml "{{ if .Values.c }}$(pod a)"$'\n{{ end }}'
change; has 'exit 4' '"cause":"notRendered"'
change --allow-existing-gaps; has 'exit 0' '"coverage":"partial"'

## A gap with another cause is new
install() {
    put a.yaml "$(object source.toolkit.fluxcd.io/v1 HelmRepository charts "url: 'https://127.0.0.1:1'")" \
        "$(release a "version: $1, sourceRef: {kind: HelmRepository, name: $2}")"
}
install 1.0.0 charts; commit
install 2.0.0 charts; change --allow-existing-gaps; has 'exit 0'
install 1.0.0 chrats; change --allow-existing-gaps; has 'exit 4' '"cause":"newObstacle"'

## An old error of one path does not excuse the same error of another
web; ingress 81 8080; commit
sed -i s/web:1/web:2/ app/web.yaml; change; has 'exit 0' '"standing":"existing"'
ingress 81 81; change; has 'exit 1' 'error route'

## An error that only an invalid object has hidden is existing
disk /d; pods 1; put app/claim.yaml "$(claim data | sed s/1Gi/1GiB/)"; commit
put app/claim.yaml "$(claim data)"
change --only rollout; has 'exit 0' 'error shared-disk'

## Two servers of a database must not share a directory, and no revert may downgrade it
database() { disk /var/lib/postgresql/data; pods "$2"; sed -i "s/web:1/postgres:$1/; s/name: a,/&env: [{name: POSTGRES_PASSWORD, value: a}],/" app/web.yaml; }
put app/claim.yaml "$(claim data | sed s/Once/Many/)"
database 15 1; run; has 'exit 1' 'error shared-disk'
database 15 '1, strategy: {type: Recreate}'; commit
database 16 '1, strategy: {type: Recreate}'; commit
git revert -n HEAD; change --only application; has 'exit 1' 'cannot read the data'

## A single pod with a shared volume needs a hook too
disk /d; pods 1; put app/claim.yaml "$(claim data | sed s/Once/Many/)"; sed -i 's/lifecycle: {[^}]*}}},//' app/web.yaml
run --only rollout; has ' pre-stop: '

## Each Service of a pod gets requests
web "ports: [{containerPort: 8080}]}, {name: uploads, image: 'uploads:1', ports: [{containerPort: 9000}]"
put app/uploads.yaml "$(object v1 Service zuploads 'selector: {app: web}, ports: [{port: 9000}]')"
run --only rollout; has 'container uploads'

## With `assumptions: advice`, only facts fail
web; sed -i 's/lifecycle: {[^}]*}}},//' app/web.yaml; put squall.yaml 'assumptions: advice'
run --only rollout; has 'exit 0' 'advice pre-stop'
echo 'apps: {web: {onSigterm: immediate}}' >>squall.yaml
run --only rollout; has 'exit 1' 'error pre-stop'

## A new image needs no check of a single version
checks() { result=$(squall test . --base HEAD --offline -o json --skip "$skipped" "$@" | jq -c '[.apps[].rows[].question]'); }
skipped=never-ready,crash,errors,no-image,slow-start,undo,scale,failover,node-dies,node-lost,zone,drain,rollback
web; commit; sed -i s/web:1/web:2/ app/web.yaml
checks; has upgrade; lacks rollout
checks --exhaustive; has rollout
sed -i 's/seconds: 5/seconds: 6/' app/web.yaml; checks; has rollout

## A link without a target is named
web; ln -s missing.yaml app/secret.yaml
run --only rollout; has 'exit 0' 'link app/secret.yaml' '"coverage":"partial"'

## A SecretStore provides no Secret
web "$(reads db key)"; put app/db.yaml "$(secret db 'key: YQ==')" "$(object example.com/v1 SecretStore db '')"; commit
put app/db.yaml "$(object example.com/v1 SecretStore db '')"
change --deploy-tool argocd; has 'exit 1' 'error removed-config'
