put sync/a.yaml "$(application a 'path: apps' 'syncPolicy: {automated: {prune: true}}')"
put apps/web.yaml "$(deployment web "$(reads login password)")" "$(service web)"
external() { object external-secrets.io/v1 ExternalSecret "$@"; }
database() { object postgresql.cnpg.io/v1 Cluster "$1" 'instances: 2'; }
together() { change --only application; }

## A generated Secret has only the listed keys
put squall.yaml "operators: [{group: example.com, kind: Login, creates: [{kind: Secret, name: ['{/spec/to}'], keys: ['{/spec/keys/*}']}]}]"
for generator in "$(external login 'data: [{secretKey: password}]')" "$(object example.com/v1 Login a 'to: login, keys: [password]')" \
    "$(object bitnami.com/v1alpha1 SealedSecret login 'encryptedData: {password: YQ==}')"; do
    put apps/login.yaml "$generator"; commit; sed -i s/password/phrase/ apps/login.yaml
    change; has 'exit 1' 'error removed-config'
done

## A generated Secret goes with its owner, unless another takes over
put apps/login.yaml "$(external login 'dataFrom: [{extract: {key: a}}]')"; commit
sed -i 's/dataFrom/target: {name: other}, &/' apps/login.yaml; change; has 'error removed-config'
put apps/login.yaml "$(object external-secrets.io/v1 ClusterExternalSecret a 'externalSecretName: login')"; change; has 'exit 0'

## A database is deleted with its Cluster
put apps/db.yaml "$(database orders)"; commit; put apps/db.yaml "$(database sales)"
change; has 'exit 1' 'error lost-data'

## A Cluster provides only its real Services
put apps/db.yaml "$(database orders)"
put apps/web.yaml "$(deployment web 'env: [{name: DATABASE_URL, value: "postgres://orders-rw:5432/a"}]')"; commit
sed -i s/orders-rw/orders-ro/ apps/web.yaml; together; has 'exit 0'; lacks new-requirement
sed -i s/orders-ro/orders/ apps/web.yaml; together; has 'error failed-calls'

## A CRD comes from a named directory, or from a chart of the environment
put apps/widget.yaml "$(object example.com/v1 Widget a 'size: 1')"; put schemas/widget.yaml "$(definition)"; commit
sed -i 's/size: 1/size: big/' apps/widget.yaml
change; has 'exit 0'
change --crds schemas; has 'exit 1' spec.size
chart "$(claim data)"; mv schemas chart/crds; put sync/b.yaml "$(application b 'path: chart')"
git add chart schemas sync; git commit -qm chart
change; has 'exit 1' spec.size

## Istio expands no host with a dot, and needs a port if there are several
put apps/route.yaml "$(object networking.istio.io/v1 Gateway edge 'servers: [{hosts: ["*"], port: {number: 80, protocol: HTTP}}]')" \
    "$(object networking.istio.io/v1 VirtualService web 'hosts: [a.test], gateways: [edge], http: [{route: [{destination: {host: web}}]}]')"
commit
sed -i 's/host: web/&.default/' apps/route.yaml; together; has 'does not expand a host with a dot'
git checkout -q .; sed -i 's/port: 8080}/&, {name: metrics, port: 9090}/' apps/web.yaml; together; has 'several ports'

## A listener admits routes by their namespace and their kind
put apps/route.yaml '{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {team: a}}}' \
    "$(object gateway.networking.k8s.io/v1 Gateway edge 'gatewayClassName: a, listeners: [{name: a, port: 80, protocol: HTTP,
      allowedRoutes: {namespaces: {from: Selector, selector: {matchLabels: {team: a }}}}}]')" \
    "$(object gateway.networking.k8s.io/v1 HTTPRoute web 'parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 8080}]}]')"
commit
for edit in 's/team: a }/team: b }/' 's/protocol: HTTP/protocol: TCP/'; do
    git checkout -q .; sed -i "$edit" apps/route.yaml; together; has 'no listener'
done

## Cilium denies all else once a policy has a deny rule, and needs a DNS rule for names
put apps/web.yaml "$(deployment web 'env: [{name: DATABASE_URL, value: "postgres://db.shop.io:5432/a"}]')"; commit
dns='{toEntities: [cluster], toPorts: [{ports: [{port: "53"}]}]}'
for rules in 'egressDeny: [{toCIDR: [192.0.2.0/24]}]' "egress: [$dns, {toFQDNs: [{matchName: db.shop.io}]}]"; do
    put apps/policy.yaml "$(object cilium.io/v2 CiliumNetworkPolicy a "endpointSelector: {}, $rules")"
    together; has 'advice failed-calls'
done
sed -i 's/"53"}]/&, rules: {dns: [{matchPattern: "*"}]}/' apps/policy.yaml; together; lacks failed-calls
