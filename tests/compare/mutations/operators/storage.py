"""Mutates volumes and their mounts."""

from ..application import Application
from .registry import Edits, harmful, harmless

VOLUMES = "https://kubernetes.io/docs/concepts/storage/volumes/"
CLAIMS = "https://kubernetes.io/docs/concepts/storage/persistent-volumes/"
MOUNTS = "containers.*.volumeMounts.*"


@harmful(VOLUMES)
def mount_moved(app: Application) -> Edits:
    """Mount data or configuration where the program does not look for it."""
    return ((mount / "mountPath").set(f"/mnt/{mount.value['name']}") for mount in app.pods(MOUNTS))


@harmful(VOLUMES)
def data_mount_removed(app: Application) -> Edits:
    """Unmount the data. The store starts empty, and writes to the container's file system."""
    return (mount.remove() for mount in app.stores(MOUNTS))


@harmful(VOLUMES)
def data_mount_read_only(app: Application) -> Edits:
    """Keep a store from writing its data."""
    return ((mount / "readOnly").set(True) for mount in app.stores(MOUNTS))


@harmful(VOLUMES)
def data_sub_path_added(app: Application) -> Edits:
    """Mount a new, empty directory of the volume, which hides the data."""
    return ((mount / "subPath").set("store") for mount in app.stores(MOUNTS))


@harmful(CLAIMS)
def claim_missing(app: Application) -> Edits:
    """Name a claim that does not exist. The pod stays pending."""
    return (name.misspell() for name in app.pods("**.claimName"))


@harmless(VOLUMES)
def config_mount_read_only(app: Application) -> Edits:
    """Mark the mount of a ConfigMap as read-only, which it always is."""
    return ((mount / "readOnly").set(True) for mount in app.stateless(MOUNTS))


@harmless(VOLUMES)
def unused_volume_added(app: Application) -> Edits:
    """Add an `emptyDir` that no container mounts."""
    return ((pod / "volumes").append({"name": "scratch", "emptyDir": {}}) for pod in app.stateless())
