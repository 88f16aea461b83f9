# Enters an empty repository, and defines the functions that the cases in this directory use.
data=$(dirname "${BASH_SOURCE[0]}")/../../../tests/data
cd "$(mktemp -d)"
git init -q

# put FILE DOCUMENT...
put() { mkdir -p "$(dirname "$1")"; { echo "$2"; [ $# = 2 ] || printf -- '---\n%s\n' "${@:3}"; } >"$1"; }
commit() { git add -A; git commit -qm old; }

# object API_VERSION KIND NAME SPEC
object() { printf 'apiVersion: %s\nkind: %s\nmetadata: {name: %s }\nspec: {%s }\n' "$@"; }
application() { object argoproj.io/v1alpha1 Application "$1" "source: {repoURL: a, $2}, $3"; }
kustomization() {
    object kustomize.toolkit.fluxcd.io/v1 Kustomization "$1" "sourceRef: {kind: GitRepository, name: flux-system}, $2"
}
release() { object helm.toolkit.fluxcd.io/v2 HelmRelease "$1" "chart: {spec: {chart: chart, $2}}, $3"; }
claim() { object v1 PersistentVolumeClaim "$1" 'accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}'; }
# A bare pod is listed by its name and is not simulated, which keeps the cases fast.
pod() { object v1 Pod "$1" "containers: [{name: a, image: 'web:1'}]"; }
job() { object batch/v1 Job "$1" "template: {spec: {restartPolicy: Never, containers: [{name: a, image: a, args: ['$2']}]}}"; }
# deployment NAME FIELDS_OF_THE_CONTAINER FIELDS_OF_THE_POD
deployment() {
    object apps/v1 Deployment "$1" "replicas: 2, selector: {matchLabels: {app: $1}}, template: {metadata: {labels: {app: $1}},
      spec: {containers: [{name: a, image: 'web:1', $2}], $3}}"
}
service() { object v1 Service "$1" "selector: {app: $1}, ports: [{name: http, port: 8080}]"; }
secret() { echo "{apiVersion: v1, kind: Secret, metadata: {name: $1}, data: {$2}, $3}"; }
# reads SECRET KEY
reads() { echo "env: [{name: A, valueFrom: {secretKeyRef: {name: $1, key: $2}}}]"; }
# A CRD of the kind Widget, with the one field `size`.
definition() {
    object apiextensions.k8s.io/v1 CustomResourceDefinition widgets.example.com 'group: example.com, scope: Namespaced,
      names: {kind: Widget, plural: widgets}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema:
      {type: object, properties: {spec: {type: object, properties: {size: {type: integer}}}}}}}]'
}
overlay() { put "$1/kustomization.yaml" "{resources: [all.yaml], $3}"; put "$1/all.yaml" "$2"; }
# The name of the chart's pod shows the values.
chart() {
    put chart/Chart.yaml '{apiVersion: v2, name: chart, version: 1.0.0}'
    put chart/values.yaml '{a: default, b: default}'
    put chart/templates/all.yaml "${1:-$(pod '{{ .Release.Name }}-{{ .Values.a }}-{{ .Values.b | default "none" }}')}"
}

# Runs `squall test`. The result has the exit code, the JSON output, a line for each finding, and the rendered objects.
run() {
    local code=0
    : >../objects
    squall test . --offline --only upgrade -o json --fixed ../objects "$@" >../json || code=$?
    result="exit $code $(jq -r 'tojson, (.findings[] | "\(.severity) \(.rule): \(.message)")' ../json; cat ../objects)"
}
change() { run --base HEAD "$@"; }
has() { for text; do [[ $result = *"$text"* ]] || { echo "missing: $text"$'\n'"$result" >&2; exit 1; }; done; }
lacks() { for text; do [[ $result != *"$text"* ]] || { echo "unexpected: $text"$'\n'"$result" >&2; exit 1; }; done; }
