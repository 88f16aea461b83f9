# What well-known error messages mean. `known_errors.rs` describes the fields. The first match applies.
# All entries are general knowledge, and were not checked against a document.

errors:
# Messages of the apiserver and kubectl.
- phrases: ["no matches for kind|could not find the requested resource|ensure crds are installed"]
  meaning: >-
    the cluster does not serve this kind or version. Install its CustomResourceDefinition first. If a chart or an
    operator installs it, deploy that in an earlier release, wave or Kustomization (dependsOn). If the version was
    removed, update apiVersion
- phrases: ["metadata.annotations: too long"]
  meaning: >-
    client-side apply stores the whole object in an annotation, which is limited to 256 KiB. Use server-side apply for
    this object (ServerSideApply=true in Argo CD)
- phrases: ["job", "spec.template", "immutable"]
  meaning: >-
    the Job of an earlier deploy still exists, and its template cannot change. Give it a new name, make it a hook, or
    let the tool recreate it (force in Flux)
- phrases: ["selector", "immutable"]
  meaning: >-
    the new version changes the selector, which cannot be updated. Keep the old selector, or deploy the workload under
    a new name
- phrases: ["updates to statefulset spec"]
  meaning: >-
    the new version changes the selector, serviceName, podManagementPolicy or volumeClaimTemplates. Keep those fields,
    or delete the StatefulSet with --cascade=orphan and deploy again.
    First make sure that the new version still selects the running pods, and uses the same claims
- phrases: ["rollingupdate", "may not be specified"]
  meaning: >-
    the live Deployment keeps its defaulted rollingUpdate. Set rollingUpdate to null together with the type Recreate.
    With server-side apply, use two releases instead: write out rollingUpdate in the first, and replace it in the second
- phrases: ["clusterip", "immutable|may not change"]
  meaning: >-
    the new version clears or changes the address of a Service. Leave clusterIP out, and do not deploy with --force or
    Replace
- phrases: ["is immutable|cannot change roleref"]
  meaning: >-
    the new version changes a field that cannot be updated. Keep the old value, or create the object under a new name.
    A renamed claim starts empty, and a deploy tool may delete the old one, so copy its data first
- phrases: ["may not be specified when `value`|may not specify more than 1"]
  meaning: >-
    the live object keeps an old field beside its replacement. Set the old field to null
- phrases: ["port is already allocated"]
  meaning: >-
    another Service has this nodePort. Leave the field out, or use a free port
- phrases: ["apply failed with", "conflict"]
  meaning: >-
    another field manager owns these fields. Leave them to it, or take them over with --force-conflicts,
    which overwrites its values, such as the replicas of an autoscaler
- phrases: ["duplicate entries for key"]
  meaning: >-
    a list has the same key twice, which server-side apply rejects. Remove one of the entries
- phrases: ["field not declared in schema"]
  meaning: >-
    the field is misplaced, or the installed CustomResourceDefinition is older than the object. Correct the field, or
    upgrade the definition first
- phrases: ["status.storedversions"]
  meaning: >-
    objects may still be stored in a version that the new definition drops. Migrate them, and then remove that version
    from status.storedVersions
- phrases: ["attempting to grant rbac"]
  meaning: >-
    the account that deploys may grant only permissions that it has itself. Deploy with an account that has them
- phrases: ["security context constraint"]
  meaning: >-
    no SecurityContextConstraints of the service account allow the pod. Remove the fixed user, group or privilege that
    the message names

# Messages of Helm, Argo CD and Flux.
- phrases: ["invalid ownership metadata|resource that already exists"]
  meaning: >-
    the object exists, but does not belong to this release. Leave it to its owner, or adopt it with Helm's managed-by
    label and release annotations
- phrases: ["sh.helm.release", "too long"]
  meaning: >-
    the release is larger than the 1 MiB that its Secret can hold. Exclude files with .helmignore, or split the chart
- phrases: ["is not permitted in project|do not match any of the allowed"]
  meaning: >-
    the AppProject does not allow this kind, source or destination. Add it to the project if it is intended
- phrases: ["namespace not specified"]
  meaning: >-
    a namespaced object has no namespace. Set one in the object, or set targetNamespace

# Messages of the kubelet, container runtimes and their plugins.
- phrases: ["failed to assign an ip|no ip addresses available|no ips currently available"]
  meaning: >-
    the network plugin has no free address for this node. Enlarge its subnet or pool, or release leaked addresses
- phrases: ["cni plugin not initialized|cni config uninitialized|subnet.env: no such"]
  meaning: >-
    the network plugin does not run on this node. Install or repair its DaemonSet
- phrases: ["list of registered csi drivers"]
  meaning: >-
    the node plugin of this CSI driver does not run on the node. Check the selector, tolerations and kubelet directory
    of its DaemonSet
- phrases: ["helper program"]
  meaning: >-
    the node lacks the client for this file system. Install it there, for example nfs-common
- phrases: ["hostpath type check failed"]
  meaning: >-
    the node has no such path, or it is of another type. Correct the hostPath, or keep the pods off such nodes
- phrases: ["shared or slave mount|is not a shared mount"]
  meaning: >-
    the node's mount does not support the volume's mountPropagation. Remove that field, or make the mount shared
- phrases: ["mount", "not a directory"]
  meaning: >-
    a directory is mounted onto a file. Check that the subPath names an existing key or file
- phrases: ["exceed max volume count"]
  meaning: >-
    the nodes have as many volumes attached as they can. Add a node, or use a machine type with a higher limit
- phrases: ["statuscode: 401|statuscode: 403"]
  meaning: >-
    the probed path needs credentials or refuses the kubelet's address. Probe a path that is open
- phrases: ["statuscode: 404"]
  meaning: >-
    the app does not serve the probed path. Check whether a new version or a base path has moved it
- phrases: ["statuscode: 400|disallowedhost|invalid http_host|blocked host"]
  meaning: >-
    the app accepts only its own host names, while a probe names the pod's address. Set a Host header in the probe's
    httpHeaders

# Messages of common programs.
- phrases: ["lost+found"]
  meaning: >-
    the data directory is the root of a disk, so it is not empty. If the volume has no data yet, use a subPath or a
    directory below the mount
- phrases: ["data directory", "invalid permissions|group or world access"]
  meaning: >-
    fsGroup has opened the directory to the group. Restore the mode 700 in an init container, and set
    fsGroupChangePolicy to OnRootMismatch
- phrases: ["database files are incompatible|featurecompatibilityversion|can't handle rdb format"]
  meaning: >-
    the volume has the data of another major version. Return to that version, and follow the store's upgrade procedure
- phrases: ["password authentication failed|access denied for user|wrongpass"]
  meaning: >-
    the password differs from the one that the store has. A store keeps its first password on its volume, even if a
    chart generates a new Secret
- phrases: ["inconsistentclusterid|cluster id mismatch|already been bootstrapped"]
  meaning: >-
    the member's stored identity does not match its cluster. Restore the earlier ID.
    Replacing the member loses its data, so do that only with a backup, and while the others have a quorum
- phrases: ["change log lock|migration table is already locked|dirty database version"]
  meaning: >-
    an interrupted migration has left its lock or marker in the database. Make sure that no migration runs,
    repair any half-applied migration, and then release it
- phrases: ["flag provided but not defined|unknown flag|unknown long flag|unrecognized option"]
  meaning: >-
    this version of the image does not know an argument. Make the arguments and the image version match
- phrases: ["bind|listen", "permission denied"]
  meaning: >-
    the container's user may not bind a port below 1024. Use a higher port
- phrases: ["address already in use"]
  meaning: >-
    another container of the pod has this port, or with hostNetwork another process of the node. Use another port
- phrases: ["vm.max_map_count"]
  meaning: >-
    the node's vm.max_map_count is too low. Raise it on the nodes, or turn off memory mapping in the app
- phrases: ["no space left on device"]
  meaning: >-
    the volume is full. Enlarge its claim, or free some space
- phrases: ["serviceaccount/token", "no such file"]
  meaning: >-
    the pod gets no token. Set automountServiceAccountToken to true
- phrases: ["chown|chmod", "operation not permitted"]
  meaning: >-
    the container is not root, lacks a capability, or its volume does not allow the change, as with root_squash in
    NFS. Skip that step, and use fsGroup
