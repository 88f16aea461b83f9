"""The flags in kubectl's help, and values for them. A flag that has no entry here stops the comparison."""

import functools
import re
import subprocess

# These mostly make a command invalid, unless its form has them on purpose.
RARE = ("recursive", "selector", "field-selector", "all", "all-namespaces", "output-watch-events")
# A watch never ends, so it cannot be compared in this way.
ENDLESS = ("get --watch", "get --watch-only")
VERSION = "@VERSION@"

OF_OBJECT = [
    "{.metadata.name}",
    '{.kind}/{.metadata.name}{"\\n"}',
    "{.metadata.labels}",
    "{.metadata.annotations.note}",
    "{.metadata.annotations.example\\.com/port}",
    "{.metadata['name', 'namespace']}",
    "{['metadata']['labels']['app']}",
    "{.spec.replicas}{.spec.absent}",
    "{.spec.template.spec.containers[*].image}",
    "{.spec.template.spec.containers[1].name}",
    "{.spec.template.spec.containers[-1:].env[0]}",
    "{.spec.ports[?(@.port>=80)].name}",
    "{.spec.ports[?(@.port=='80')].name}",
    '{.status.conditions[?(@.type!="Ready")].status}',
    "{.data.MODE}",
    "{.spec.parts[::2]}",
    "{.metadata.name[0]}",
    "{$.spec..requests.memory}",
    "{metadata.name}",
    "name: {.metadata.name",
]
# kubectl can use a template with a range only once, so only `get` has those.
OF_LIST = [
    "{range .spec.template.spec.containers[*]}{.name}={.args} {end}",
    "{.items[*].metadata.name}",
    "{.items[0].metadata.name}",
    "{.items[-1].kind} {.items[0:1].metadata.name}",
    "{.items[1:].metadata.labels.tier}",
    "{.items[0,1].metadata.name}",
    "{.items[*]['metadata.name', 'spec.replicas']}",
    '{range .items[*]}{.metadata.name}{"\\t"}{.spec.replicas}{"\\n"}{end}',
    "{range .items[*]}{range .spec.ports[*]}{.port},{end}{$.kind};{end}",
    "{range .items[*]}{.metadata.name}",
    "{.items[?(@.metadata.labels.tier)].metadata.name}",
    "{.items[?(@.spec.replicas > 1)].metadata.name}",
    "{.items[?(@.metadata.labels.tier=='front')].metadata.name}",
    "{.items..ownerReferences[0].name}",
    "{.kind}{end}",
]
COLUMNS = [
    "NAME:.metadata.name,SIZE:.spec.replicas",
    "KIND:kind,IMAGES:{.spec.template.spec.containers[*].image}",
    "LABELS:.metadata.labels,PORTS:.spec.ports,NAME:.metadata.name",
    'NAME:.metadata.name,READY:.status.conditions[?(@.type=="Ready")].status',
    "NAME",
]
FORMATS = [
    *["yaml", "json", "name"] * 12,
    *(f"jsonpath={template}" for template in OF_OBJECT),
    *(
        "jsonpath={.items[*].metadata.name}",
        "jsonpath-as-json={.metadata.name}{.spec.ports[*].port}",
        "jsonpath-file=template",
    ),
    *("wide", "custom-columns=" + COLUMNS[0], "go-template={{.kind}}", "kyaml", "YAML"),
]
LABELS = ["tier=front", "tier", "app=web", "app in (web,db,solo)", "tier!=back,team=a", "!team", "app=none", ""]

# The values by flag, or by command and flag.
VALUES: dict[str, list[str]] = {
    "output": FORMATS,
    "get output": [
        *FORMATS,
        *["wide"] * 10,
        *(f"jsonpath={template}" for template in OF_LIST * 2),
        *(f"custom-columns={columns}" for columns in COLUMNS * 2),
        "custom-columns-file=columns",
    ],
    "delete output": ["name"] * 5 + ["yaml"],
    "apply view-last-applied output": ["json", "yaml"],
    "dry-run": ["client", "server"] * 3 + ["none"],
    "selector": LABELS,
    "field-selector": ["metadata.name=web", "metadata.name!=web", "metadata.namespace=shop"],
    "field-manager": ["pipeline"],
    "validate": ["strict", "warn", "false", "true"],
    "cascade": ["background", "foreground", "orphan", "false"],
    "grace-period": ["-1", "0", "5"],
    "timeout": ["0", "1m"],
    "prune-allowlist": ["core/v1/ConfigMap", "apps/v1/Deployment", "example.com/v1/Widget"],
    "resource-version": [VERSION, VERSION, "1"],
    "subresource": ["status", "scale"],
    "auth can-i subresource": ["log", "scale"],
    "label-columns": ["tier", "app,example.com/none"],
    "sort-by": [".metadata.name", "{.metadata.labels.app}", "metadata.name", ".spec.absent"],
    "containers": ["app", "*", "init", "app*", "*proxy", "none"],
    "env": ["EXTRA=1", "LEVEL-", "-"],
    "from": ["configmap/settings", "secret/keys", "cm/none"],
    "keys": ["MODE", "MODE,TOKEN"],
    "prefix": ["APP_"],
    "limits": ["cpu=2", "cpu=1500m,memory=0.5Gi", "memory=much"],
    "requests": ["cpu=0.1", "memory=64Mi", "cpu=0,memory=0"],
    "current-replicas": ["-1", "1", "2"],
    "revision": ["0", "1", "2", "2", "9", "-1"],
    "to-revision": ["0", "1", "2", "9", "-1"],
    "cluster-ip": ["None", "127.96.0.77"],
    "clusterip": ["None", "127.96.0.77"],
    "external-ip": ["192.0.2.1"],
    "load-balancer-ip": ["192.0.2.2"],
    "expose labels": ["exposed=yes", "a=1,b=2"],
    "expose selector": ["app=other,tier=back"],
    "expose type": ["ClusterIP", "NodePort", "LoadBalancer"],
    "port": ["80"],
    "protocol": ["TCP", "UDP"],
    "session-affinity": ["None", "ClientIP", "Sticky"],
    "target-port": ["8080", "http"],
    "replicas": ["0", "3"],
    "image": ["shop/other:1"],
    "from-literal": ["a=1", "url=x=y&z", "b="],
    "from-file": ["template", "key=columns", "manifests"],
    "from-env-file": ["variables"],
    "create secret generic type": ["Opaque", "example.com/own"],
    "docker-email": ["a@example.com"],
    "docker-server": ["registry.example.com"],
    "create job from": ["cronjob/tick"],
    "restart": ["Never", "OnFailure"],
    "tcp": ["81", "82:http,83:8083"],
    "node-port": ["30077"],
    "verb": ["list,watch", "*", "get"],
    "resource": ["deployments.apps/scale", "widgets", "svc,cm", "pods", "gadgets"],
    "resource-name": ["web"],
    "non-resource-url": ["/healthz"],
    "aggregation-rule": ["a=b"],
    "user": ["anna"],
    "group": ["ops"],
    "serviceaccount": ["shop:robot"],
    "max-unavailable": ["1"],
    "hard": ["pods=10,cpu=0.5"],
    "scopes": ["NotTerminating"],
    "annotation": ["a=b"],
    "class": ["nginx"],
    "default-backend": ["web:http"],
    "rule": ["shop.example/api*=api:80,tls=keys"],
    "description": ["a class"],
    "preemption-policy": ["Never"],
    "value": ["7"],
    # Only the form of a command gives these.
    **{flag: [] for flag in ("filename", "patch", "patch-file", "patch type", "for", "scale replicas", "name")},
    **{flag: [] for flag in ("docker-username", "docker-password", "schedule", "external-name", "role")},
    **{flag: [] for flag in ("clusterrole", "min-available", "create poddisruptionbudget selector")},
    **{flag: [] for flag in ("wait timeout", "rollout status timeout", "scale timeout")},
}


@functools.cache
def of_command(kubectl: str, command: str) -> dict[str, str]:
    """Return the default of each flag of a command."""
    text = subprocess.run([kubectl, *command.split(), "--help"], capture_output=True, text=True, check=True).stdout
    found = re.findall(r"(?m)^    (?:-\w, )?--([a-z-]+)=(.*):$", text)
    return {flag: default for flag, default in found if f"{command} --{flag}" not in ENDLESS}


def values(command: str, flag: str, default: str) -> list[str]:
    """Return the values to try."""
    if default in ("true", "false"):
        return [str(default == "false").lower()] * 5 + [default]
    own = f"{command} {flag}"
    return VALUES[own if own in VALUES else flag]
