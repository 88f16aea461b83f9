cluster=$(mktemp -d)
trap 'squall cluster down --dir "$cluster" >&2' EXIT
squall cluster up --detach --dir "$cluster" --apiservers 1 --controller-managers 1 --multi-node-kubelet --process-images off >&2
export KUBECONFIG=$cluster/kubeconfig
web() { put web.yaml "$(deployment web "resources: {requests: {cpu: 100m}}, $1")"; }
live() { run --from-cluster "$@"; }
web; squall apply --server-side --field-manager kubectl -f web.yaml; squall rollout status deployment/web

## The names of objects, the schemas and the owners of fields are read
web "$(reads login password)"; live; has 'exit 1' 'neither the cluster nor the manifests have Secret login'
secret login 'password: Y2FuYXJ5' | squall apply -f -; live; has 'exit 0'; lacks canary Y2FuYXJ5
put widget.yaml "$(object example.com/v1 Widget a 'size: big')"; live; has 'exit 1' 'does not serve the kind Widget'
definition | squall apply -f -; squall wait --for condition=Established crd/widgets.example.com; live; has 'exit 1' spec.size
rm widget.yaml; squall patch deployment web --field-manager scaler -p '{"spec": {"replicas": 3}}'
live --deploy-tool kubectl-server-side; has 'exit 1' 'owns the field .spec.replicas'

## Policies and quotas are read
object admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy plain 'matchConstraints: {resourceRules:
  [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}]},
  validations: [{expression: "!has(object.spec.template.spec.containers[0].tty)", message: no terminals}]' | squall apply -f -
object admissionregistration.k8s.io/v1 ValidatingAdmissionPolicyBinding plain 'policyName: plain, validationActions: [Deny]' |
    squall apply -f -
web 'tty: true'; live; has 'exit 1' 'no terminals'
web 'args: [new]'; live; has 'exit 0'
object v1 ResourceQuota share 'hard: {requests.cpu: 200m}' | squall apply -f -
live --only rollout; has 'exit 1' 'error stuck: the upgrade is stuck' share

## Secrets are requested only as a table without the objects
exec 3< <(exec kubectl proxy --port 0 -v 6 2>../requests)
trap 'kill $!; squall cluster down --dir "$cluster" >&2' EXIT
read -r line <&3
web "$(reads login password)"; KUBECONFIG=/dev/null live --server "http://${line##* }"; has 'have Secret login'
result=$(grep '/secrets.*200 OK' ../requests); has includeObject=None
test -z "$(grep -v includeObject=None <<<"$result")"
