# What well-known error messages mean. The first match applies.
#
# phrases      the lowercase phrases that a message must contain; `|` separates the alternatives of a phrase
# meaning      the usual cause, and then what to do
# source       where the wording of the error is documented, as a path below https://github.com
# failing      a line with the error, shortened and with other names
# lookAlike    a constructed line with similar words, which is healthy or has another cause; no entry may match it

errors:
# Messages of the apiserver and kubectl.
- phrases: ["no matches for kind"]
  meaning: >-
    the cluster does not serve this kind or version. Install its CustomResourceDefinition first. If a chart or an
    operator installs it, deploy that in an earlier release, wave or Kustomization (dependsOn). If the version was
    removed, update apiVersion
  source: helm/helm/blob/HEAD/pkg/action/upgrade.go
  failing: 'unable to recognize "": no matches for kind "Kiln" in version "pottery.io/v1"'
  lookAlike: 'no matches for the search term'
- phrases: ["metadata.annotations: too long"]
  meaning: >-
    client-side apply stores the whole object in an annotation, which is limited to 256 KiB. Use server-side apply for
    this object (ServerSideApply=true in Argo CD)
  source: argoproj/argo-cd/blob/HEAD/docs/operator-manual/upgrading/3.2-3.3.md
  failing: '"kilns.pottery.io" is invalid: metadata.annotations: Too long'
  lookAlike: 'reading metadata.annotations took too long'
- phrases: ["job.batch", "spec.template: invalid value", "field is immutable"]
  meaning: >-
    the Job of an earlier deploy still exists, and its template cannot change. Give it a new name, make it a hook, or
    let the tool recreate it (force in Flux)
  source: helm/helm/issues/8296
  failing: 'Job.batch "sums" is invalid: spec.template: Invalid value: core.PodTemplateSpec{}: field is immutable'
  lookAlike: 'job sums has an immutable spec.template, and is unchanged'
- phrases: ["spec.selector: invalid value", "field is immutable"]
  meaning: >-
    the new version changes the selector, which cannot be updated. Keep the old selector, or deploy the workload under
    a new name
  source: jetstack/version-checker/issues/140
  failing: 'spec.selector: Invalid value: v1.LabelSelector{}: field is immutable'
  lookAlike: 'using an immutable selector'
- phrases: ["forbidden: updates to statefulset spec"]
  meaning: >-
    the new version changes the selector, serviceName, podManagementPolicy or volumeClaimTemplates. Keep those fields,
    or delete the StatefulSet with --cascade=orphan and deploy again.
    First make sure that the new version still selects the running pods, and uses the same claims
  source: kubernetes/kubernetes/issues/56341
  failing: 'spec: Forbidden: updates to statefulset spec for fields other than replicas'
  lookAlike: 'no updates to StatefulSet spec are needed'
- phrases: ["rollingupdate: forbidden: may not be specified"]
  meaning: >-
    the live Deployment keeps its defaulted rollingUpdate. Set rollingUpdate to null together with the type Recreate.
    With server-side apply, use two releases instead: write out rollingUpdate in the first, and replace it in the second
  source: kubernetes/kubernetes/issues/24198
  failing: 'spec.strategy.rollingUpdate: Forbidden: may not be specified when strategy `type` is ''Recreate'''
  lookAlike: 'rollingUpdate may not be specified yet, so the default applies'
- phrases: ["spec.clusterip: invalid value", "field is immutable"]
  meaning: >-
    the new version clears or changes the address of a Service. Leave clusterIP out, and do not deploy with --force or
    Replace
  source: argoproj/argo-cd/blob/HEAD/gitops-engine/pkg/utils/kube/kube_test.go
  failing: 'spec.clusterIP: Invalid value: "10.96.0.44": field is immutable'
  lookAlike: 'keeping the immutable clusterIP'
- phrases: [": field is immutable"]
  meaning: >-
    the new version changes a field that cannot be updated. Keep the old value, or create the object under a new name.
    A renamed claim starts empty, and a deploy tool may delete the old one, so copy its data first
  source: kubernetes/apimachinery/blob/HEAD/pkg/api/validate/immutable.go
  failing: 'spec.size: Invalid value: null: field is immutable'
  lookAlike: 'the cache is immutable'
- phrases: ["provided port is already allocated"]
  meaning: >-
    another Service has this nodePort. Leave the field out, or use a free port
  source: ansible/awx-operator/issues/814
  failing: 'spec.ports[0].nodePort: Invalid value: 30080: provided port is already allocated'
  lookAlike: 'the port is already allocated to this session'
- phrases: ["apply failed with", "conflict: |conflicts: "]
  meaning: >-
    another field manager owns these fields. Leave them to it, or take them over with --force-conflicts,
    which overwrites its values, such as the replicas of an autoscaler
  source: kubernetes/apimachinery/blob/HEAD/pkg/util/managedfields/internal/conflict.go
  failing: 'Apply failed with 1 conflict: conflict with "helm": .spec.replicas'
  lookAlike: 'apply failed with a timeout, and without a conflict'
- phrases: ["duplicate entries for key"]
  meaning: >-
    a list has the same key twice, which server-side apply rejects. Remove one of the entries
  source: kubernetes-sigs/structured-merge-diff/blob/HEAD/typed/validate.go
  failing: 'env: duplicate entries for key [name="MODE"]'
  lookAlike: 'removed 2 duplicate entries'
- phrases: ["field not declared in schema"]
  meaning: >-
    the field is misplaced, or the installed CustomResourceDefinition is older than the object. Correct the field, or
    upgrade the definition first
  source: argoproj/argo-cd/blob/HEAD/docs/faq.md
  failing: '.spec.glaze: field not declared in schema'
  lookAlike: 'every field is declared in schema v2'
- phrases: ["status.storedversions", "spec.versions"]
  meaning: >-
    objects may still be stored in a version that the new definition drops. Migrate them, and then remove that version
    from status.storedVersions
  source: kubernetes/apiextensions-apiserver/blob/HEAD/pkg/apis/apiextensions/validation/validation.go
  failing: 'status.storedVersions[0]: Invalid value: "v1beta1": missing from spec.versions'
  lookAlike: 'status.storedVersions is up to date'

# Messages of Helm, Argo CD and Flux.
- phrases: ["invalid ownership metadata"]
  meaning: >-
    the object exists, but does not belong to this release. Leave it to its owner, or adopt it with Helm's managed-by
    label and release annotations
  source: helm/helm/blob/HEAD/pkg/action/validate.go
  failing: 'invalid ownership metadata; label validation error'
  lookAlike: 'skipping a resource that already exists'
- phrases: ["sh.helm.release", "data: too long"]
  meaning: >-
    the release is larger than the 1 MiB that its Secret can hold. Exclude files with .helmignore, or split the chart
  source: helm/helm/issues/9788
  failing: 'Secret "sh.helm.release.v1.web.v9" is invalid: data: Too long: must have at most 1048576 bytes'
  lookAlike: 'reading sh.helm.release.v1.web.v9 took too long'
- phrases: ["is not permitted in project|do not match any of the allowed destinations"]
  meaning: >-
    the AppProject does not allow this kind, source or destination. Add it to the project if it is intended
  source: argoproj/argo-cd/blob/HEAD/util/argo/argo.go
  failing: 'namespace ''shop'' do not match any of the allowed destinations in project ''web'''
  lookAlike: '2 files do not match any of the allowed extensions'
- phrases: ["namespace not specified: "]
  meaning: >-
    a namespaced object has no namespace. Set one in the object, or set targetNamespace
  source: fluxcd/pkg/blob/HEAD/ssa/errors/errors.go
  failing: 'Service/web namespace not specified: the server could not find the requested resource'
  lookAlike: 'namespace not specified, watching all namespaces'

# Messages of the kubelet, container runtimes and their plugins.
- phrases: ["no ip addresses available in range"]
  meaning: >-
    the network plugin has no free address for this node. Enlarge its subnet or pool, or release leaked addresses
  source: containernetworking/plugins/blob/HEAD/plugins/ipam/host-local/backend/allocator/allocator.go
  failing: 'no IP addresses available in range set: 10.1.0.1-10.1.0.254'
  lookAlike: 'no IP addresses available for IPv6, using IPv4'
- phrases: ["cni plugin not initialized|cni config uninitialized"]
  meaning: >-
    the network plugin does not run on this node. Install or repair its DaemonSet
  source: kubernetes/kubernetes/issues/43815
  failing: 'network plugin is not ready: cni config uninitialized'
  lookAlike: 'cni plugin initialized'
- phrases: ["not found in the list of registered csi drivers"]
  meaning: >-
    the node plugin of this CSI driver does not run on the node. Check the selector, tolerations and kubelet directory
    of its DaemonSet
  source: kubernetes-csi/csi-driver-host-path/issues/71
  failing: 'driver name hostpath.csi.k8s.io not found in the list of registered CSI drivers'
  lookAlike: 'added to the list of registered CSI drivers'
- phrases: ["/sbin/mount.<type> helper program"]
  meaning: >-
    the node lacks the client for this file system. Install it there, for example nfs-common
  source: longhorn/longhorn/issues/1799
  failing: 'you might need a /sbin/mount.<type> helper program'
  lookAlike: 'starting the helper program'
- phrases: ["hostpath type check failed"]
  meaning: >-
    the node has no such path, or it is of another type. Correct the hostPath, or keep the pods off such nodes
  source: kubernetes/kubernetes/issues/90263
  failing: 'hostPath type check failed: /data is not a directory'
  lookAlike: 'hostPath type check passed'

# Messages of common programs.
- phrases: ["invalid http_host header|host validation failed for"]
  meaning: >-
    the app accepts only its own host names, while a probe names the pod's address. Set a Host header in the probe's
    httpHeaders
  source: M0NsTeRRR/helm-charts/pull/431
  failing: 'error: Host validation failed for: 10.1.0.7:3000'
  lookAlike: 'HTTP probe failed with statuscode: 400'
- phrases: ["contains a lost+found directory"]
  meaning: >-
    the data directory is the root of a disk, so it is not empty. If the volume has no data yet, use a subPath or a
    directory below the mount
  source: sixeyed/kiamol/issues/72
  failing: 'It contains a lost+found directory, perhaps due to it being a mount point'
  lookAlike: 'skipping lost+found'
- phrases: ["data directory", "has invalid permissions|has group or world access"]
  meaning: >-
    fsGroup has opened the directory to the group. Restore the mode 700 in an init container, and set
    fsGroupChangePolicy to OnRootMismatch
  source: apecloud/kubeblocks/issues/6471
  failing: 'FATAL:  data directory "/pgdata" has invalid permissions'
  lookAlike: 'checking the data directory for invalid permissions'
- phrases: ["database files are incompatible with server"]
  meaning: >-
    the volume has the data of another major version. Return to that version, and follow the store's upgrade procedure
  source: docker/docs/pull/6779
  failing: 'FATAL:  database files are incompatible with server'
  lookAlike: 'setting featureCompatibilityVersion to 7.0'
- phrases: ["password authentication failed for user"]
  meaning: >-
    the password differs from the one that the store has. A store keeps its first password on its volume, even if a
    chart generates a new Secret
  source: bitnami/charts/issues/18150
  failing: 'FATAL:  password authentication failed for user "postgres"'
  lookAlike: 'password authentication is enabled for user "postgres"'
- phrases: ["could not acquire change log lock"]
  meaning: >-
    an interrupted migration has left its lock or marker in the database. Make sure that no migration runs,
    repair any half-applied migration, and then release it
  source: rancher/rancher/issues/6057
  failing: 'LockException: Could not acquire change log lock. Currently locked by web-0'
  lookAlike: 'Successfully released change log lock'
- phrases: ["dirty database version", "fix and force"]
  meaning: >-
    a migration has failed halfway. Repair the database, and then force the version that it really has
  source: golang-migrate/migrate/blob/HEAD/GETTING_STARTED.md
  failing: 'Dirty database version 1. Fix and force version'
  lookAlike: 'no dirty database version found'
- phrases: ["flag provided but not defined: -|unknown flag: --"]
  meaning: >-
    this version of the image does not know an argument. Make the arguments and the image version match
  source: golang/go/blob/HEAD/src/flag/flag.go
  failing: 'flag provided but not defined: -glaze'
  lookAlike: 'ignoring an unknown flag in the packet'
- phrases: ["bind() to|bind:", ":80 |:443 |:80:|:443:", "permission denied"]
  meaning: >-
    the container's user may not bind a port below 1024. Use a higher port
  source: nginx/docker-nginx/issues/571
  failing: 'bind() to 0.0.0.0:80 failed (13: Permission denied)'
  lookAlike: '[initandlisten] /data/db/journal: Permission denied'
- phrases: ["address already in use"]
  meaning: >-
    another container of the pod has this port, or with hostNetwork another process of the node. Use another port
  source: golang/go/blob/HEAD/src/syscall/zerrors_linux_amd64.go
  failing: 'listen tcp :8080: bind: address already in use'
  lookAlike: 'address already registered'
- phrases: ["vm.max_map_count", "too low"]
  meaning: >-
    the node's vm.max_map_count is too low. Raise it on the nodes, or turn off memory mapping in the app
  source: elastic/cloud-on-k8s/issues/2853
  failing: 'max virtual memory areas vm.max_map_count [65530] is too low'
  lookAlike: 'vm.max_map_count = 262144'
- phrases: ["could not resize shared memory segment", "no space left on device"]
  meaning: >-
    the container's /dev/shm is too small. Mount an emptyDir with the medium Memory there
  source: timescale/helm-charts/pull/131
  failing: 'could not resize shared memory segment "/PostgreSQL.12345" to 4194304 bytes: No space left on device'
  lookAlike: 'resized a shared memory segment'
- phrases: ["write|mkdir", "no space left on device"]
  meaning: >-
    the file system of that path is full. Free some space, or enlarge its claim if it has one
  source: golang/go/blob/HEAD/src/syscall/zerrors_linux_amd64.go
  failing: 'write /data/log: no space left on device'
  lookAlike: 'inotify_add_watch: no space left on device'
- phrases: ["kubernetes.io/serviceaccount/token: no such file"]
  meaning: >-
    the pod gets no token. Set automountServiceAccountToken to true
  source: owncloud/ocis-charts/issues/274
  failing: '/var/run/secrets/kubernetes.io/serviceaccount/token: No such file or directory'
  lookAlike: 'kubeconfig: no such file, using serviceaccount/token'
- phrases: ["changing permissions of|could not change permissions of", "operation not permitted"]
  meaning: >-
    the container's user does not own the directory, and fsGroup changes only its group. Use a directory below the
    mount, or skip that step
  source: goharbor/harbor-helm/issues/330
  failing: 'could not change permissions of directory "/data": Operation not permitted'
  lookAlike: 'skipping chmod to avoid "operation not permitted"'
# Messages of nginx about a request. The settings are those of ingress-nginx.
- phrases: ["connection refused) while connecting to upstream"]
  meaning: >-
    nothing listened on that port of the pod's address. If all requests fail, check the targetPort, and bind to 0.0.0.0.
    If they fail during rollouts, the pods lack a readiness probe or a preStop delay; squall test shows which
  source: nginx/nginx/blob/HEAD/src/http/ngx_http_upstream.c
  failing: 'connect() failed (111: Connection refused) while connecting to upstream'
  lookAlike: 'connection refused while connecting to the cache'
- phrases: ["timed out) while connecting to upstream|unreachable) while connecting to upstream|no route to host) while connecting to upstream"]
  meaning: >-
    the pod was already gone, or packets to it are dropped. Check its preStop delay, and the firewalls and network
    plugin between the nodes
  source: nginx/nginx/blob/HEAD/src/http/ngx_http_upstream.c
  failing: 'upstream timed out (110: Operation timed out) while connecting to upstream'
  lookAlike: 'client timed out (110: Operation timed out) while waiting for request'
- phrases: ["timed out) while reading response header from upstream"]
  meaning: >-
    the app took longer than the proxy waits. Make it faster, or raise proxy-read-timeout (default 60 s)
  source: nginx/nginx/blob/HEAD/src/http/ngx_http_upstream.c
  failing: 'upstream timed out (110: Operation timed out) while reading response header from upstream'
  lookAlike: 'client timed out (110: Operation timed out) while reading client request headers'
- phrases: ["upstream prematurely closed connection|reset by peer) while reading response header from upstream"]
  meaning: >-
    the app closed the connection without a response. If all requests fail, it expects another backend-protocol.
    Otherwise it exited, or its keep-alive timeout is shorter than upstream-keepalive-timeout (default 60 s)
  source: nginx/nginx/blob/HEAD/src/http/ngx_http_upstream.c
  failing: 'upstream prematurely closed connection while reading response header from upstream'
  lookAlike: 'client prematurely closed connection'
- phrases: ["upstream sent no valid http/1.0 header|wrong version number) while ssl handshaking to upstream"]
  meaning: >-
    the proxy and the app use different protocols. Set backend-protocol to what that port speaks
  source: nginx/nginx/blob/HEAD/src/http/modules/ngx_http_proxy_module.c
  failing: 'upstream sent no valid HTTP/1.0 header while reading response header from upstream'
  lookAlike: 'SSL_do_handshake() failed (wrong version number) while SSL handshaking, client: 192.0.2.1'
- phrases: ["upstream sent too big header"]
  meaning: >-
    the headers of the response, often its cookies, exceed the proxy's buffer. Raise proxy-buffer-size (default 4k)
  source: nginx/nginx/blob/HEAD/src/http/ngx_http_upstream.c
  failing: 'upstream sent too big header while reading response header from upstream'
  lookAlike: 'an upstream response is buffered to a temporary file'
- phrases: ["client intended to send too large body"]
  meaning: >-
    an upload exceeds the proxy's limit. Raise proxy-body-size (default 1m)
  source: nginx/nginx/blob/HEAD/src/http/ngx_http_core_module.c
  failing: 'client intended to send too large body: 2000000 bytes'
  lookAlike: 'a client request body is buffered to a temporary file'

# Errors that need no explanation. A quotation of a container's output keeps only the first entry of this file that it has,
# so specific errors come first. Never add an ordinary word, because it may be a password.
#
# texts        the lowercase text of each error; `#` stands for a digit
# source       where the wording comes from
plainErrors:
- source: kubernetes/kubernetes/tree/HEAD/pkg/probe
  texts:
  - "http probe failed with statuscode: ###"
  - probe terminated redirects
  - this server does not implement the grpc health protocol
  - health rpc did not complete
  - service unhealthy
- source: golang/go/tree/HEAD/src, the packages net, crypto/x509, os, runtime and context
  texts:
  - no such host
  - server misbehaving
  - i/o timeout
  - tls handshake timeout
  - certificate signed by unknown authority
  - certificate has expired or is not yet valid
  - server gave http response to https client
  - client sent an http request to an https server
  - malformed http response
  - executable file not found
  - invalid memory address or nil pointer dereference
  - index out of range
  - context deadline exceeded
  - unexpected eof
  - out of memory
- source: golang/go/blob/HEAD/src/syscall/zerrors_linux_amd64.go
  texts:
  - connection refused
  - connection reset by peer
  - connection timed out
  - no route to host
  - network is unreachable
  - cannot assign requested address
  - read-only file system
  - permission denied
  - operation not permitted
  - no such file or directory
  - not a directory
  - is a directory
  - exec format error
  - no space left on device
  - disk quota exceeded
  - input/output error
  - too many open files
  - cannot allocate memory
  - resource temporarily unavailable
  - device or resource busy
  - broken pipe
  - segmentation fault
  - illegal instruction
- source: bminor/glibc/blob/HEAD/sysdeps/posix/gai_strerror-strs.h
  texts: [name or service not known, temporary failure in name resolution, no address associated with hostname]
- source: the output of bash, dash and the simulated shell
  texts: [command not found, unbound variable, parameter not set, bad address]
- source: the error codes and the output of Node.js
  texts: [econnrefused, econnreset, etimedout, ehostunreach, eai_again, eaddrinuse, eacces, cannot find module]
- source: zammad/zammad-helm/issues/52
  texts: [remaining connection slots are reserved]
- source: puckel/docker-airflow/issues/430
  texts: [too many clients already]
- source: cloudnative-pg/cloudnative-pg/issues/1566
  texts: [the database system is not yet accepting connections]
- source: helm/charts/issues/10427
  texts: [rejecting connections]
- source: embabel/embabel-agent/issues/621
  texts: [could not resolve placeholder, error creating bean]
- source: the class library of Java
  texts:
  - outofmemoryerror
  - unknownhostexception
  - classnotfoundexception
  - noclassdeffounderror
  - unsupportedclassversionerror
  - nullpointerexception
  - illegalargumentexception
  - illegalstateexception
- source: the built-in exceptions of Python
  texts: [no module named, importerror, syntaxerror, keyerror, valueerror, typeerror, attributeerror, nameerror, memoryerror]
- source: no single program; these are common ways to report an error
  texts:
  - 'http/#.#" ###'
  - authentication failed
  - access denied
  - cannot log in
  - login failed
  - is forbidden
  - could not resolve
  - cannot resolve
  - cannot connect
  - can't connect
  - could not connect
  - failed to connect
  - unable to connect
  - attempting to acquire leader lease
  - could not acquire
  - already in use
  - is locked
  - no quorum
  - no leader
  - no endpoints
  - is required
  - must be set
  - is not set
  - does not exist
  - already exists
  - not found
  - timed out
  - waiting for
  - "exited with ###"
  - "exited with ##"
  - "exited with #"
