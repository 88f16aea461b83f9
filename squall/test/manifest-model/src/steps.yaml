# The steps with which the test tables build their manifests. A step is one of these:
#
#   [OLD, NEW]                 Replaces the first OLD. Further lines of NEW are indented as far as OLD.
#   {replace-all: [OLD, NEW]}  Replaces every OLD.
#   {add: TEXT}                Adds a document.
#   {separately: STEPS}        Adds the documents of STEPS, whose replacements do not touch earlier documents.
#   {old: STEPS}, {new: STEPS} Applies to one version of an upgrade. In a text, «a|b» is `a` in the old one and `b` in the new.
#   deployment, service-and-budget, database
#                              Adds those parts of `GOOD` and `DATABASE` in fixtures.rs.
#   NAME, {NAME: ARGUMENTS}    Applies the steps below. $1, $2 and so on are the arguments, which may be left out.

# The workload that follows all recommendations, and edits to it.
good: [deployment, service-and-budget]
one-pod: [["replicas: 3", "replicas: 1"]]
stateful: [["kind: Deployment", "kind: StatefulSet"]]
# The API version and the kind that replace those of the Deployment.
kind: [["apiVersion: apps/v1\nkind: Deployment", "apiVersion: $1\nkind: $2"]]
strategy: [["minReadySeconds: 10", "strategy: {$1}"]]
annotations: [["version: v1}}", "version: v1}, annotations: {$1}}"]]
pod: [["containers:", "$1\ncontainers:"]]
container: [["image: shop/web:1", "$1\nimage: shop/web:1"]]
image: [["shop/web:1", "$1"]]
sibling: [["- name: web", "- {$1}\n- name: web"]]
instead-of-ports: [["ports: [{containerPort: 8080}]", "$1"]]
hook: [["{sleep: {seconds: 5}}", "$1"]]
no-hook: [["lifecycle: {preStop: {sleep: {seconds: 5}}}", "tty: false"]]
# The source of a volume, and further fields of its mount.
volume: [{pod: "volumes: [{name: v, $1}]"}, {container: "volumeMounts: [{name: v, mountPath: /v, $2}]"}]
reads-secret: [{container: "envFrom: [{secretRef: {name: s}}]"}]
node-port: [["spec: {selector: {app", "spec: {type: NodePort, selector: {app"]]

# Other objects. The arguments are the metadata and the remaining fields, unless a comment names them.
secret: [{add: "{apiVersion: v1, kind: Secret, metadata: {$1}, $2}"}]
config-map: [{add: "{apiVersion: v1, kind: ConfigMap, metadata: {$1}, $2}"}]
service: [{add: "{apiVersion: v1, kind: Service, metadata: {$1}, $2}"}]
namespace: [{add: "{apiVersion: v1, kind: Namespace, metadata: {name: default, $1}}"}]
policy: [{add: "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {$1}, $2}"}]
claim:
- add: "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {$1},
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, $2}}"
# The annotations, and further fields of the container.
job:
- add: "{apiVersion: batch/v1, kind: Job, metadata: {name: migrate, annotations: {$1}},
    spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: 'shop/web:«1|2»', $2}]}}}}"
# The database with one claim template. The argument has the template's fields beside its spec.
database-with-claim:
- separately:
  - database
  - ["spec: {", "spec: {volumeClaimTemplates: [{$1, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], "]
# A Deployment without a Service. The arguments are the fields of its container and of its pod.
worker:
- add: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: w}, spec: {selector: {matchLabels: {a: b}},
    template: {metadata: {labels: {a: b}}, spec: {containers: [{name: web, $1}], $2}}}}"
# The resources and the verbs that the default ServiceAccount may use.
permissions:
- add: "{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: a},
    rules: [{apiGroups: ['*'], resources: [$1], verbs: [$2]}]}"
- add: "{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: a},
    roleRef: {kind: Role, name: a}, subjects: [{kind: ServiceAccount, name: default}]}"

# Routes to the Service `web`.
ingress:
- add: "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shop}, spec: {ingressClassName: traefik,
    rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}"
alb-ingress:
- ingress
- - "{name: shop}, spec: {ingressClassName: traefik"
  - "{name: shop, annotations: {alb.ingress.kubernetes.io/target-type: ip}}, spec: {ingressClassName: alb"
route:
- add: "{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: shop},
    spec: {parentRefs: [{name: public}], rules: [{backendRefs: [{name: web, port: 80}]}]}}"

knative:
- add: "{apiVersion: serving.knative.dev/v1, kind: Service, metadata: {name: web}, spec: {template: {spec:
    {containerConcurrency: 5, containers: [{image: web, livenessProbe: {httpGet: {path: /}}}]}}}}"
# The workload as an Argo Rollout with the given strategy.
rollout: [good, {kind: [argoproj.io/v1alpha1, Rollout]}, ["replicas: 3", "replicas: 3\nstrategy: $1"]]

# Further containers for the pod of `good`.
app-container: [{sibling: "name: app, image: shop/app, ports: [{containerPort: 3000}], $1"}]
log-container: [{sibling: "name: logs, image: fluent/fluent-bit, ports: [{containerPort: 2020}]"}]
sql-container: [{sibling: "name: sql, image: 'gcr.io/cloud-sql-connectors/cloud-sql-proxy:2'"}]
istio: [{annotations: "sidecar.istio.io/inject: 'true', proxy.istio.io/config: 'concurrency: 2'"}]
