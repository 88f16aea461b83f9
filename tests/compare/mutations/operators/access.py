"""Mutates ServiceAccounts and RBAC. Each pod that names an account runs a kubectl command that needs its Role."""

from ..application import Application
from .registry import Edits, harmful, harmless

RBAC = "https://kubernetes.io/docs/reference/access-authn-authz/rbac/"
ACCOUNTS = "https://kubernetes.io/docs/tasks/configure-pod-container/configure-service-account/"


@harmful(ACCOUNTS)
def account_missing(app: Application) -> Edits:
    """Name an account that does not exist. No pod can be created."""
    return (name.misspell() for name in app.pods("serviceAccountName"))


@harmful(ACCOUNTS)
def account_removed(app: Application) -> Edits:
    """Fall back to the default account, which has no Role."""
    return (name.remove() for name in app.pods("serviceAccountName"))


@harmful(ACCOUNTS)
def needed_token_unmounted(app: Application) -> Edits:
    """Take the credentials away from a pod that calls the API."""
    return ((name.parent / "automountServiceAccountToken").set(False) for name in app.pods("serviceAccountName"))


@harmful(RBAC)
def role_verb_removed(app: Application) -> Edits:
    """Forbid a request. `list` and `watch` are left out, because kubectl does not need them in every case."""
    return (verb.remove() for verb in app.find("Role", "rules.*.verbs.*") if verb.value not in ("list", "watch"))


@harmful(RBAC)
def role_wrong_group(app: Application) -> Edits:
    """Name the core group, to which the resource does not belong."""
    return (group.set("") for group in app.find("Role", "rules.*.apiGroups.*"))


@harmful(RBAC)
def binding_wrong_subject(app: Application) -> Edits:
    """Bind the Role to an account in another namespace."""
    return (namespace.set("default") for namespace in app.find("RoleBinding", "subjects.*.namespace"))


@harmless(RBAC)
def role_wildcard(app: Application) -> Edits:
    """Replace a group or a resource by the wildcard, which includes it."""
    return (name.set("*") for name in app.find("Role", "rules.*.apiGroups|resources.*"))


@harmless(ACCOUNTS)
def unused_token_unmounted(app: Application) -> Edits:
    """Take the credentials away from a pod that has no permissions anyway."""
    return (
        (pod / "automountServiceAccountToken").set(False) for pod in app.stateless() if not pod / "serviceAccountName"
    )
