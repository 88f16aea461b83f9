"""Tables of request options, valid and slightly wrong. An entry that is repeated is chosen more often."""

from .edits import REMOVE, Edit, Json
from .steps import FIRST_VERSION, UID, VERSION

WRITE = [
    *[{"dryRun": value} for value in ("All", "All", "All", "true")],
    *[{"fieldValidation": value} for value in ("Strict", "Strict", "Strict", "Warn", "Ignore", "strict")],
    *[{"fieldManager": value} for value in ("two", "two", "", "m" * 129)],
    {"force": "true"},
    {"pretty": "true"},
    {"timeout": "30s"},
]
APPLY = [
    {"fieldManager": "one"},
    {"fieldManager": "one", "force": "true"},
    {"fieldManager": "one", "force": "true"},
    {"fieldManager": "two", "force": "true"},
    {"fieldManager": "two", "force": "false"},
]
DELETE_QUERIES = [
    {},
    *[{"gracePeriodSeconds": value} for value in ("0", "7", "soon")],
    *[{"propagationPolicy": value} for value in ("Foreground", "Background", "orphan")],
    {"orphanDependents": "true"},
    {"dryRun": "All"},
]
DELETE_BODIES: list[Json] = [
    {},
    *[{"gracePeriodSeconds": value} for value in (0, 5, 100, -1, "5")],
    *[{"propagationPolicy": value} for value in ("Foreground", "Background", "Orphan", "Other", "")],
    *[{"orphanDependents": value} for value in (True, False)],
    {"orphanDependents": True, "propagationPolicy": "Orphan"},
    *[{"dryRun": [value]} for value in ("All", "Some")],
]
PRECONDITIONS: list[Json] = [
    *[{"preconditions": {"uid": value}} for value in (UID, "other")],
    *[{"preconditions": {"resourceVersion": value}} for value in (VERSION, "1")],
]
LIST = [
    *[{"limit": value} for value in ("0", "1", "500", "-1", "many")],
    *[{"resourceVersion": value} for value in ("", "0", VERSION, "latest")],
    *[{"resourceVersion": FIRST_VERSION, "resourceVersionMatch": how} for how in ("Exact", "NotOlderThan", "Other")],
    {"resourceVersion": "0", "resourceVersionMatch": "Exact"},
    {"resourceVersionMatch": "NotOlderThan"},
    {"continue": "other"},
    {"watch": "false"},
    {"sendInitialEvents": "true"},
    {"allowWatchBookmarks": "true"},
    {"timeoutSeconds": "30"},
    {"fieldSelector": "metadata.name"},
]
WATCH = [
    {},
    {},
    {"watch": "1"},
    {"allowWatchBookmarks": "true"},
    {"resourceVersionMatch": "NotOlderThan"},
    {"sendInitialEvents": "true"},
    {"sendInitialEvents": "false", "resourceVersionMatch": "NotOlderThan", "allowWatchBookmarks": "true"},
]
LABEL_SELECTORS = [
    *["tier", "!tier", "tier=front", "tier==back", "tier!=front", "tier=", " tier = front "],
    *["tier in (front, back)", "tier notin (back)", "tier in ()", "tier>1", "tier in front", "tier=a b", "=a", ""],
]
SELECTABLE_FIELDS = {
    "Pod": """spec.nodeName spec.restartPolicy spec.schedulerName spec.serviceAccountName spec.hostNetwork status.phase
        status.podIP status.nominatedNodeName""",
    "Event": "involvedObject.kind involvedObject.name regarding.name reason reportingComponent source type",
    "Secret": "type",
    "Service": "spec.type spec.clusterIP",
    "Namespace": "status.phase",
    "Node": "spec.unschedulable",
    "ReplicaSet": "status.replicas",
    "ReplicationController": "status.replicas",
    "Job": "status.successful",
    "CertificateSigningRequest": "spec.signerName",
    "ResourceSlice": "spec.nodeName spec.driver",
    "Widget": "spec.color",
}
OBJECT_FORMATS = ["", "", "", "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1", "*/*", "text/html"]
LIST_FORMATS = ["", "", "", "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"]

_OWNER = {"apiVersion": "v1", "kind": "Node", "name": "owner", "uid": "owner-uid", "controller": True}
_METADATA: dict[str, list[Json]] = {
    "name": [REMOVE, "other", "UPPER", "a.b", "a:b", "a/b", "..", "1st", "n" * 64, "n" * 254],
    "namespace": ["default", "default", ""],
    "resourceVersion": [REMOVE, "", "0", FIRST_VERSION, "latest"],
    "uid": ["other", ""],
    "managedFields": [[], [{}]],
    "ownerReferences": [[_OWNER], [_OWNER, _OWNER], [_OWNER, {**_OWNER, "uid": "second-uid"}]],
    "finalizers": [["plain"], ["orphan", "foregroundDeletion"]],
}
# Edits of the fields that say which object is meant, and who owns it.
IDENTITIES = [
    *[[Edit(("metadata", name), value)] for name, values in _METADATA.items() for value in values],
    *[[Edit(("metadata", "name"), REMOVE), Edit(("metadata", "generateName"), value)] for value in ("gen-", "Gen_")],
    *[[Edit(("kind",), value)] for value in (REMOVE, "Other")],
    *[[Edit(("apiVersion",), value)] for value in (REMOVE, "other/v1")],
    [Edit(("metadata",), REMOVE)],
]
