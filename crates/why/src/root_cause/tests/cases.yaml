# Each case is a cluster with the nodes `a` and `b`, in which the workload `web` goes from revision `old` to `new`. The old
# pod `web-0` is ready on node `a`. All objects were created `age` seconds ago (default 700).
#
# kind, workload    the workload's kind (default Deployment), and fields to merge into it
# both, old, new    fields of the pod templates, where `container` is the only container
# unscheduled       adds the pod `web-1` with this message of the scheduler
# container         adds the pod `web-1` on node `b` with this container status
# revision          the revision of `web-1` (default `new`)
# rejection         why the new ReplicaSet cannot create pods
# pod, oldPod, nodes, objects, events, log    further fields and objects; `log` may be a map with the names of pods
# laterLog          the part of `log` since the last change of a route's path (default: all of it)
# custom            an object to diagnose instead of the workload
# url, wait         a URL to diagnose instead, and whether to diagnose as `--wait` does
# forbidden         a resource that may not be read
#
# Unless a case has an EndpointSlice, its Services get the slices that follow from its pods.
cases:
- name: host port
  both: &port {container: {ports: [{containerPort: 80, hostPort: 80}]}}
  nodes: &one-worker {b: &control-plane {spec: {taints: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]}}}
  unscheduled: &no-port 1 node(s) didn't have free ports for the requested pod ports
- {name: host port without access to nodes, both: *port, unscheduled: *no-port, forbidden: nodes}
- {name: no access to pods, unscheduled: *no-port, forbidden: pods}
- name: anti-affinity against the surge
  both: &apart
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: disk, labelSelector: {matchLabels: {app: web}}}]}}
  unscheduled: &not-apart 2 node(s) didn't match pod anti-affinity rules
- {name: anti-affinity with too few domains, both: *apart, unscheduled: *not-apart, workload: {spec: {replicas: 2}}}
- name: affinity terms that different pods satisfy
  new: &together
    affinity:
      podAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: disk, labelSelector: {matchLabels: {app: db}}}
        - {topologyKey: disk, labelSelector: {matchLabels: {tier: cache}}}
  unscheduled: &not-together 2 node(s) didn't match pod affinity rules
  objects:
  - {kind: Pod, metadata: {name: db, labels: {app: db}}, spec: {nodeName: a}}
  - {kind: Pod, metadata: {name: cache, labels: {tier: cache}}, spec: {nodeName: a}}
- name: affinity terms that one pod satisfies by now
  new: *together
  unscheduled: *not-together
  objects: [{kind: Pod, metadata: {name: db, labels: {app: db, tier: cache}}, spec: {nodeName: a}}]
- name: no room for the surge
  both: &large {container: {resources: {requests: {cpu: 1500m}}}}
  nodes: *one-worker
  unscheduled: 1 Insufficient cpu
- {name: autoscaler adds a node, both: *large, unscheduled: 1 Insufficient cpu, events: {TriggeredScaleUp: pod triggered scale-up}}
- {name: request larger than any node, new: {container: {resources: {requests: {memory: 64Gi}}}}, unscheduled: 2 Insufficient memory}
- {name: request without its unit, both: {container: {resources: {requests: {cpu: "250"}}}}, unscheduled: 2 Insufficient cpu}
- name: spread counts a tainted node
  both:
    topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
  nodes: *one-worker
  unscheduled: 1 node(s) didn't match pod topology spread constraints
- {name: misspelled node label, new: {nodeSelector: {disk: fsat}}, unscheduled: 2 node(s) didn't match Pod's node affinity/selector}
- {name: cordon, nodes: {a: {spec: {unschedulable: true}}, b: *control-plane}, unscheduled: 1 node(s) were unschedulable}
- name: only reserved nodes
  nodes: {a: {spec: {taints: [{key: dedicated, value: db, effect: NoSchedule}]}}, b: *control-plane}
  unscheduled: 2 node(s) had untolerated taint(s)
- {name: unknown scheduler, new: {schedulerName: batch}, unscheduled: ""}
- {name: scheduling gate, new: {schedulingGates: [{name: example.com/wait}]}, unscheduled: gated}

- name: volume attached to the old pod's node
  both: &data {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
  container: &creating {state: {waiting: {reason: ContainerCreating}}}
  events: {FailedAttachVolume: Multi-Attach error for volume "disk" Volume is already used by pod(s) web-0}
  objects:
  - &bound {kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], volumeName: disk}, status: {phase: Bound}}
- name: volume on a node that is gone
  new: *data
  unscheduled: 2 node(s) had volume node affinity conflict
  objects:
  - *bound
  - kind: PersistentVolume
    metadata: {name: disk}
    spec: {nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [c]}]}]}}}
- name: released volume
  new: *data
  unscheduled: &unbound pod has unbound immediate PersistentVolumeClaims
  objects:
  - &pending {kind: PersistentVolumeClaim, metadata: {name: data}}
  - {kind: PersistentVolume, metadata: {name: disk}, spec: {claimRef: {namespace: shop, name: data, uid: gone}}, status: {phase: Released}}
- name: released volume of another claim
  new: *data
  unscheduled: *unbound
  objects:
  - *pending
  - {kind: PersistentVolume, metadata: {name: disk}, spec: {claimRef: {namespace: bank, name: data, uid: gone}}, status: {phase: Released}}
- name: no default class
  new: *data
  unscheduled: *unbound
  objects: [*pending, &class {kind: StorageClass, metadata: {name: standard}, provisioner: csi.example.com}]
- name: missing class
  new: *data
  unscheduled: *unbound
  objects: [{kind: PersistentVolumeClaim, metadata: {name: data}, spec: {storageClassName: gp2}}, *class]
- {name: missing claim, new: *data, unscheduled: not found}
- {name: renamed claim, old: *data, new: {volumes: [{name: data, persistentVolumeClaim: {claimName: dta}}]}, unscheduled: not found}

- name: quota against the surge
  rejection: &exceeded "exceeded quota: team, requested: pods=1, used: pods=1, limited: pods=1"
  objects: &quota [{kind: ResourceQuota, metadata: {name: team}, spec: {hard: {pods: "1"}}, status: {used: {pods: "1"}}}]
- {name: quota below the replicas, rejection: *exceeded, objects: *quota, workload: {spec: {replicas: 3}}}
- {name: quota was deleted, rejection: *exceeded}
- {name: quota needs requests, rejection: "failed quota: team: must specify limits.memory for: app; requests.cpu for: app", objects: *quota}
- name: limit range
  new: {container: {resources: {limits: {cpu: "2"}}}}
  rejection: maximum cpu usage per Container is 1, but limit is 2
  objects: [{kind: LimitRange, metadata: {name: bounds}, spec: {limits: [{type: Container, max: {cpu: "1"}}]}}]
- {name: Pod Security, rejection: 'violates PodSecurity "restricted:latest": allowPrivilegeEscalation != false'}
- {name: Pod Security against a needed privilege, rejection: 'violates PodSecurity "baseline:latest": hostPath volumes'}
- {name: service account, kind: DaemonSet, new: {serviceAccountName: agent}, events: {FailedCreate: serviceaccount "agent" not found}}
- {name: priority class, new: {priorityClassName: high}, rejection: no PriorityClass with name high was found}
- {name: runtime class, new: {runtimeClassName: gvisor}, rejection: RuntimeClass "gvisor" not found}
- name: webhook scaled to zero
  rejection: &hook-fails 'failed calling webhook "check.example.com": no endpoints available'
  objects:
  - &hook
    kind: ValidatingWebhookConfiguration
    metadata: {name: policy}
    webhooks: [{name: check.example.com, clientConfig: {service: {namespace: shop, name: hook}}}]
  - {kind: Service, metadata: {name: hook}, spec: {selector: {app: hook}}}
  - {kind: Deployment, metadata: {name: hook}, spec: {replicas: 0, template: {metadata: {labels: {app: hook}}}}}
- {name: webhook without a Service, rejection: *hook-fails, objects: [*hook]}

- {name: unknown tag, container: &no-image {state: {waiting: {reason: ErrImagePull, message: manifest unknown}}}, age: 5}
- {name: slow registry, container: {state: {waiting: {reason: ErrImagePull, message: i/o timeout}}}, age: 5}
- name: unused pull secret
  container: {state: {waiting: {reason: ImagePullBackOff}}}
  events: {Failed: 'Failed to pull image "shop/web:new": 401 Unauthorized'}
  objects: [{kind: Secret, metadata: {name: registry}, type: kubernetes.io/dockerconfigjson}]
- name: misspelled config map
  new: {container: {envFrom: [{configMapRef: {name: setings}}]}}
  container: {state: {waiting: {reason: CreateContainerConfigError, message: configmap "setings" not found}}}
  objects: &settings [{kind: ConfigMap, metadata: {name: settings}, data: {db-host: db}}]
- name: misspelled key
  new: {container: {env: [{name: DB, valueFrom: {configMapKeyRef: {name: settings, key: DB_HOST}}}]}}
  container: {state: {waiting: {reason: CreateContainerConfigError, message: couldn't find key DB_HOST in ConfigMap shop/settings}}}
  objects: *settings
- name: root image
  container: {state: {waiting: {reason: CreateContainerConfigError, message: container has runAsNonRoot and image will run as root}}}
- {name: starting, container: *creating, age: 100}
- {name: first crash, container: {restartCount: 1, state: {terminated: {exitCode: 1}}}}
- name: crash loop
  container: &crashing {restartCount: 5, state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: 1}}}
- {name: read-only root, container: *crashing, log: "mkdir /tmp/cache: read-only file system"}
- name: out of memory
  new: {container: {resources: {limits: {memory: 200Mi}}}}
  container: {restartCount: 5, state: {terminated: {exitCode: 137, reason: OOMKilled}}}
- name: liveness probe kills a slow start
  new: {container: {livenessProbe: {tcpSocket: {port: 80}}}}
  container: *crashing
  events: {Killing: Container app failed liveness probe, Unhealthy: "Liveness probe failed: connection refused"}
- name: wrong probe port
  new: &probed {container: {readinessProbe: {httpGet: {port: 80}}}}
  container: &running {state: {running: {startedAt: "2026-01-01T00:00:00Z"}}}
  events: &refused {Unhealthy: "Readiness probe failed: connection refused"}
  log: 12:30:59 Listening on http://0.0.0.0:8080
- {name: slow start, new: *probed, container: *running, events: *refused, age: 300}
- {name: leader lock, new: *probed, container: *running, events: *refused, log: attempting to acquire leader lease shop/web}
- {name: standby replica, new: *probed, container: *running, log: attempting to acquire leader lease, workload: {spec: {replicas: 3}}, oldPod: {spec: {nodeName: b}}}
- {name: loopback, new: *probed, container: *running, events: *refused, log: "serving.go:213] Serving on 127.0.0.1:80"}
- {name: missing permission, container: *crashing, log: 'User "system:serviceaccount:shop:web" cannot list resource "pods"', new: {serviceAccountName: web}}
- {name: unwritable volume, both: *data, new: {container: {volumeMounts: [{name: data, mountPath: /app/data}]}}, container: *crashing, log: "mkdir data/x: Permission denied"}
- name: waits for its own Service
  container: *crashing
  log: service web has no endpoints
  oldPod: {status: {conditions: []}}
  objects: [{kind: Service, metadata: {name: web}, spec: {selector: {app: web}}}]
- {name: running Job, kind: Job}
- {name: readiness gate, new: {readinessGates: [{conditionType: example.com/lb}]}, container: {ready: true}}

- {name: paused, workload: {spec: {paused: true}}}
- name: finalizer against Recreate
  workload: {spec: {strategy: {type: Recreate}}}
  oldPod: {metadata: {deletionTimestamp: "2026-01-01T00:00:30Z", finalizers: [example.com/drain]}}
- {name: StatefulSet on a bad revision, kind: StatefulSet, container: *no-image}
- {name: StatefulSet with a corrected template, kind: StatefulSet, container: *no-image, revision: old}
- name: StatefulSet on a dead node
  kind: StatefulSet
  container: *running
  pod: &deleted {metadata: {deletionTimestamp: "2026-01-01T00:00:30Z"}}
  nodes: &dead {b: {status: {conditions: [{type: Ready, status: Unknown, message: Kubelet stopped posting node status., lastTransitionTime: "2026-01-01T00:00:00Z"}]}}}
- {name: quorum, kind: StatefulSet, workload: {spec: {replicas: 5}}, both: *probed, container: *running, log: waiting for quorum}
- name: partition
  kind: StatefulSet
  workload: {spec: {updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}}, status: {availableReplicas: 2}}
- name: OnDelete
  kind: StatefulSet
  workload: {spec: {replicas: 1, updateStrategy: {type: OnDelete}}, status: {replicas: 1, updatedReplicas: 0}}
- {name: DaemonSet with a dead node, kind: DaemonSet, container: *running, revision: old, pod: *deleted, nodes: *dead}
- {name: DaemonSet on a bad revision, kind: DaemonSet, container: *crashing}
- name: half-finished rolling-update
  custom:
    kind: ReplicationController
    metadata: {name: v2, annotations: {kubectl.kubernetes.io/update-source-id: "v1:v1", kubectl.kubernetes.io/desired-replicas: "3"}}
    spec: {template: {spec: {containers: [{image: "web:2"}]}}}
  objects: [{kind: ReplicationController, metadata: {name: v1}}]

- name: condition with a terminal escape
  custom: {kind: Kiln, metadata: {name: one}, status: {conditions: [{type: Ready, status: "False", reason: Cold, message: "no\e[2J fire"}]}}
- name: negative condition
  custom: {kind: Kiln, metadata: {name: one}, status: {conditions: [{type: Ready, status: "True"}, {type: Degraded, status: "True"}]}}
- name: harmless conditions
  custom:
    kind: Kiln
    metadata: {name: one}
    status: {conditions: [{type: Ready, status: "True"}, {type: Degraded, status: "False"}, {type: UpdateAvailable, status: "False"}]}
- {name: unobserved generation, custom: {kind: Kiln, metadata: {name: one, generation: 3}, status: {observedGeneration: 2}}}
- name: owned workload
  custom: {kind: Kiln, metadata: {name: one}, status: {phase: Updating}}
  workload: {metadata: {ownerReferences: [{apiVersion: argoproj.io/v1alpha1, kind: Kiln, name: one, uid: one, controller: true}]}}
  container: *no-image
- name: Rollout waits for promotion
  kind: Rollout
  workload: &paused
    spec: &canary {strategy: {canary: {steps: [{setWeight: 20}, {pause: {}}, {pause: {duration: 1h}}]}}}
    status: {phase: Paused, currentStepIndex: 1, currentPodHash: new, stableRS: old, pauseConditions: &pause [{reason: CanaryPauseStep, startTime: "2026-01-01T00:00:00Z"}]}
- {name: Rollout paused with a broken canary, kind: Rollout, workload: *paused, container: *crashing}
- {name: Rollout in a timed pause, kind: Rollout, workload: {spec: *canary, status: {phase: Paused, currentStepIndex: 2, pauseConditions: *pause}}}
- name: Rollout aborted by an analysis
  kind: Rollout
  workload:
    status: {phase: Degraded, abort: true, currentPodHash: new, stableRS: old, canary: {currentStepAnalysisRunStatus: {name: errors, status: Failed, message: too many}}}
  objects: [{kind: AnalysisRun, metadata: {name: errors}}]
- {name: phase Deployed, custom: {kind: Kiln, metadata: {name: one}, status: {phase: Deployed}}}
- {name: phase Cluster in healthy state, custom: {kind: Kiln, metadata: {name: one}, status: {phase: Cluster in healthy state}}}
- {name: phase Firing, custom: {kind: Kiln, metadata: {name: one}, status: {phase: Firing}}}
- {name: phase Inactive, custom: {kind: Kiln, metadata: {name: one}, status: {phase: Inactive}}}
- {name: phase Not Ready, custom: {kind: Kiln, metadata: {name: one}, status: {phase: Not Ready}}}
- name: owned object in an unknown phase
  custom: {kind: Kiln, metadata: {name: one}, status: {conditions: [{type: Degraded, status: "True"}]}}
  objects:
  - kind: Kiln
    metadata: {name: two, ownerReferences: [{apiVersion: argoproj.io/v1alpha1, kind: Kiln, name: one, uid: one, controller: true}]}
    status: {phase: Firing}
- name: drain against a budget that needs every pod
  custom: &drained {kind: Node, metadata: {name: c}, spec: {unschedulable: true}, status: {conditions: [{type: Ready, status: "True"}]}}
  oldPod: &on-drained {spec: {nodeName: c}}
  objects:
  - &tight {kind: PodDisruptionBudget, metadata: {name: keep}, spec: &keep-one {minAvailable: 1, selector: {matchLabels: {app: web}}}, status: {expectedPods: 1, currentHealthy: 1, desiredHealthy: 1}}
- name: drain against a budget with a crashing pod
  custom: *drained
  oldPod: *on-drained
  container: *crashing
  objects:
  - &spent {kind: PodDisruptionBudget, metadata: {name: spent}, spec: *keep-one, status: {expectedPods: 2, currentHealthy: 1, desiredHealthy: 1}}
- {name: drain against two budgets, custom: *drained, oldPod: *on-drained, objects: [*tight, *spent]}
- {name: drain of a pod without a controller, custom: *drained, oldPod: {spec: {nodeName: c}, metadata: {ownerReferences: []}}}
- {name: cordoned node that nothing holds, custom: *drained, oldPod: *on-drained}
- name: namespace behind an unavailable API
  custom:
    kind: Namespace
    metadata: {name: shop, deletionTimestamp: &deleted "2026-01-01T00:00:00Z"}
    status: {conditions: [{type: NamespaceDeletionDiscoveryFailure, status: "True", message: Discovery failed}]}
  objects:
  - {kind: APIService, metadata: {name: v1.heat.io}, spec: {service: &server {namespace: shop, name: server, port: 443}}, status: {conditions: [{type: Available, status: "False"}]}}
- name: namespace behind a finalizer whose controller is stopped
  custom:
    kind: Namespace
    metadata: {name: shop, deletionTimestamp: *deleted}
    status: {conditions: [{type: NamespaceContentRemaining, status: "True", message: "Some resources are remaining: kilns.argoproj.io has 1 resource instances"}]}
  objects:
  - &finalized {kind: Kiln, metadata: {name: one, deletionTimestamp: *deleted, finalizers: [pottery.io/cool-down]}}
  - {kind: Deployment, metadata: {name: pottery-operator}, spec: {replicas: 0}}
- {name: finalizer without a controller, custom: *finalized}
- name: finalizer behind a webhook
  custom: *finalized
  objects:
  - &guard
    kind: ValidatingWebhookConfiguration
    metadata: {name: guard}
    webhooks: [{name: guard.io, clientConfig: {service: *server}, rules: [{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: [kilns, pods]}]}]
- name: webhook that blocks its own pods
  rejection: 'failed calling webhook "guard.io": no endpoints'
  oldPod: {status: {phase: Failed}}
  objects: [*guard, {kind: Service, metadata: {name: server}, spec: {selector: {app: web}}}]
- name: claim of a finished pod
  custom: {kind: PersistentVolumeClaim, metadata: {name: data, deletionTimestamp: *deleted, finalizers: [kubernetes.io/pvc-protection]}}
  oldPod: {spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}, status: {phase: Succeeded}}
- name: Job with a proxy that keeps running
  kind: Job
  both: {restartPolicy: Never}
  oldPod: {status: {containerStatuses: [{name: app, state: {terminated: {exitCode: 0}}}, {name: proxy, state: {running: {}}}]}}
- name: hook that runs before its service account exists
  custom: &release {kind: Release, metadata: {name: shop}}
  kind: Job
  workload: {metadata: {annotations: {helm.sh/hook: pre-upgrade}}}
  oldPod: {metadata: {ownerReferences: []}}
  events: {FailedCreate: serviceaccount "shop" not found}
  objects: &pending
  - {kind: Secret, metadata: {name: sh.helm.release.v1.shop.v9, labels: {owner: helm, status: deployed}}}
  - {kind: Secret, metadata: {name: sh.helm.release.v1.shop.v10, labels: {owner: helm, status: pending-upgrade}}}
- {name: interrupted upgrade, custom: *release, objects: *pending}
- {name: release with a crashing pod, custom: *release, objects: *pending, container: *crashing, workload: &member {metadata: {annotations: {meta.helm.sh/release-name: shop}}}}
- {name: release without access to Secrets, custom: *release, container: *crashing, workload: *member, forbidden: secrets}
- name: Application that needs an object of a later wave
  rejection: serviceaccount "shop" not found
  custom:
    kind: Application
    metadata: {name: shop}
    status:
      operationState: {phase: Running, message: waiting for healthy state of apps/Deployment/web}
      resources: [{kind: ServiceAccount, name: shop}]
- name: Kustomizations that depend on each other
  custom: {kind: Kustomization, metadata: {name: one}, spec: {dependsOn: [{name: two}]}, status: &unready {conditions: [{type: Ready, status: "False"}]}}
  objects: [{kind: Kustomization, metadata: {name: two}, spec: {dependsOn: [{name: one}]}, status: *unready}]
- name: Kustomization with a crashing workload
  custom: {kind: Kustomization, metadata: {name: one}, spec: {wait: true}, status: {conditions: [{type: Ready, status: "False"}], inventory: {entries: [{id: shop_web_apps_Deployment}]}}}
  container: *crashing
- {name: call to a missing Service, container: *crashing, log: "dial tcp: lookup db on 10.96.0.10:53: no such host"}
- {name: call to a host outside the cluster, container: *crashing, log: "main.go:120 cannot connect to db.example.com:5432"}
- name: call that a policy blocks
  container: *crashing
  log: "dial tcp 10.96.0.7:5432: i/o timeout"
  objects:
  - {kind: Service, metadata: {name: db}, spec: {clusterIP: 10.96.0.7, selector: {app: db}, ports: [{port: 5432}]}}
  - {kind: Pod, metadata: {name: db, labels: {app: db}}, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}
  - {kind: NetworkPolicy, metadata: {name: closed}, spec: {podSelector: {}, policyTypes: [Ingress]}}
- {name: changed variable, container: *crashing, old: {container: {env: [{name: KEY, value: one}]}}, new: {container: {env: [{name: KEY, value: two}]}}}
- name: script with an unset address
  new: {container: {command: [sh, -c, "nc -z $DB_HOST ${DB_PORT:-1} && $APP_HOME/run"]}}
  container: *crashing
  log: waiting for the database
- name: script with an address in a variable
  new: {container: {command: [sh, -c, "nc -z ${DB} 5432"], env: [{name: DB, value: db}]}}
  container: *crashing
  log: waiting for the database
- name: init container that needs a later proxy
  new: {initContainers: [{name: migrate, image: shop/migrate}]}
  container: {state: {waiting: {reason: PodInitializing}}}
  pod: {spec: {containers: [{name: app}, {name: proxy}]}, status: {initContainerStatuses: [{name: migrate, state: {running: {startedAt: "2026-01-01T00:00:00Z"}}}]}}
  log: cannot connect to 127.0.0.1:5432
- name: probe that kills an app after a fatal error
  both: {container: {livenessProbe: {tcpSocket: {port: 80}}}}
  container: *crashing
  events: {Killing: Container app failed liveness probe}
  log: FATAL unknown setting
- name: Job whose claim is missing
  kind: Job
  new: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
  unscheduled: persistentvolumeclaim "data" not found
- {name: log that names part of a host, new: {container: {env: [{name: DB_HOST, value: shop-mysql}]}}, container: *crashing, log: Waiting for MySQL}
- name: unready member without a majority
  kind: StatefulSet
  workload: {spec: {podManagementPolicy: Parallel}}
  oldPod: {metadata: {labels: {controller-revision-hash: new}}, status: {conditions: []}}
  new: {nodeSelector: {disk: none}}
  unscheduled: 2 node(s) didn't match Pod's node affinity/selector
- name: drain against the budget of an operator's pod
  custom: *drained
  oldPod: &operated {spec: {nodeName: c}, metadata: {ownerReferences: [{apiVersion: argoproj.io/v1alpha1, kind: Kiln, name: one, uid: one, controller: true}]}}
  objects: [*tight]
- name: drain in which an operator waits for a stopping pod
  custom: *drained
  oldPod: *operated
  objects: [*tight, {kind: Pod, metadata: {name: db, deletionTimestamp: "2026-01-01T01:00:00Z"}, spec: {nodeName: c}}]
- name: finalizer with an error in the status
  custom: {kind: Kiln, metadata: {name: one, deletionTimestamp: *deleted, finalizers: [pottery.io/cool-down]}, status: {lastError: {description: the door is locked}}}
- {name: Application whose operation has not started, custom: {kind: Application, metadata: {name: shop}, operation: {sync: {}}}}
- {name: Ingress without a class, custom: {kind: Ingress, metadata: {name: shop}}}
- {name: drained node, custom: *drained}
- name: deleted claim of a running pod
  custom:
    kind: PersistentVolumeClaim
    metadata: {name: data, deletionTimestamp: *deleted, finalizers: [kubernetes.io/pvc-protection], annotations: {helm.sh/hook: pre-upgrade}}
    spec: {volumeName: disk}
  oldPod: {spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}

- name: member with local data and without a majority
  kind: StatefulSet
  workload: {spec: {podManagementPolicy: Parallel}}
  both: {volumes: [{name: data, emptyDir: {}}]}
  oldPod: {metadata: {labels: {controller-revision-hash: new}}, status: {conditions: []}}
  new: {nodeSelector: {disk: none}}
  unscheduled: 2 node(s) didn't match Pod's node affinity/selector
- {name: drain of a singleton, custom: *drained, oldPod: *on-drained, workload: {spec: {strategy: {type: Recreate}}}, objects: [*tight]}
- {name: upgrade that may still be running, custom: *release, objects: *pending, age: 20}
- name: interrupted upgrade of a database
  custom: *release
  kind: StatefulSet
  workload: {metadata: {annotations: {meta.helm.sh/release-name: shop}}, status: {availableReplicas: 2, updatedReplicas: 2, currentRevision: new}}
  container: {}
  pod: {status: {conditions: [{type: Ready, status: "True"}]}}
  objects: *pending
- name: uninstallation that deleted nothing
  custom: *release
  workload: *member
  objects: [{kind: Secret, metadata: {name: sh.helm.release.v1.shop.v1, labels: {owner: helm, status: uninstalling}}}]
- name: HelmRelease that waits for a ready chart
  custom:
    apiVersion: helm.toolkit.fluxcd.io/v1alpha1
    kind: HelmRelease
    metadata: {name: one}
    status: {helmChart: shop/chart, conditions: [{type: Ready, status: "False", message: HelmChart is not ready}]}
  objects: [{apiVersion: source.toolkit.fluxcd.io/v1alpha1, kind: HelmChart, metadata: {name: chart}, status: &ready {conditions: [{type: Ready, status: "True"}]}}]
- name: success of an earlier generation
  custom: {kind: Kiln, metadata: {name: one, generation: 3}, status: {observedGeneration: 3, conditions: [{type: Ready, status: "True", observedGeneration: 2}]}}
- name: Kustomization without an inventory
  custom: {kind: Kustomization, metadata: {name: one}, status: {conditions: [{type: Ready, status: Unknown, reason: Progressing}]}}
  workload: &applied {metadata: {labels: {kustomize.toolkit.fluxcd.io/name: one}}}
  container: *crashing
- {name: ready Kustomization with a crashing workload, custom: {kind: Kustomization, metadata: {name: one}, status: *ready}, workload: *applied, container: *crashing}
- name: Kustomization with a terminating object
  custom: {kind: Kustomization, metadata: {name: all}, status: {conditions: [{type: Ready, status: "False"}], inventory: {entries: [{id: shop_one_argoproj.io_Kiln}]}}}
  objects: [*finalized]
- name: object without a status whose operator is stopped
  custom: {kind: Kiln, metadata: {name: one}}
  objects: &stopped [{kind: Deployment, metadata: {name: controller-manager}, spec: {replicas: 0}}]
- {name: ready object whose operator is stopped, custom: {kind: Kiln, metadata: {name: one}, status: *ready}, objects: *stopped}
- name: CronJob that lists a finished Job as active
  custom: {kind: CronJob, metadata: {name: report}, spec: {schedule: "* * * * *", concurrencyPolicy: Forbid}, status: {active: [{name: report-1}]}}
  objects: [{kind: Job, metadata: {name: report-1}, status: {conditions: [{type: Complete, status: "True"}]}}]
- name: budget with an outdated status
  custom: *spent
  objects: [{kind: Pod, metadata: {name: other, labels: {app: web}}, status: *ready}]
- {name: finalizer in the spec of a namespace, custom: {kind: Namespace, metadata: {name: shop, deletionTimestamp: *deleted}, spec: {finalizers: [foregroundDeletion]}}}
- {name: drain of a member that has moved, custom: *drained, kind: StatefulSet, objects: [*tight], age: 60}
- name: postStart hook that hangs
  new: {container: {lifecycle: {postStart: {exec: {command: [sleep, infinity]}}}}}
  container: *creating
  objects: [{kind: Event, metadata: {name: start}, reason: Started, involvedObject: {uid: web-1, fieldPath: "spec.containers{app}"}}]
- {name: unready pod with ready containers, container: {ready: true}, pod: {status: *unready}}
- name: Job that deletes an object with a finalizer
  kind: Job
  both: {restartPolicy: Never, container: {command: [sh, -c, kubectl -n shop delete kilns --all]}}
  oldPod: {status: {containerStatuses: [{name: app, ready: true, state: {running: {startedAt: *deleted}}}]}}
  objects: [*finalized]
- name: claim that an unfinished snapshot protects
  custom: {kind: PersistentVolumeClaim, metadata: {name: data, deletionTimestamp: *deleted, finalizers: [snapshot.example.com/source-protection]}}
  objects: [{apiVersion: snapshot.example.com/v1alpha1, kind: Snapshot, metadata: {name: nightly}, spec: {persistentVolumeClaimName: data}, status: {readyToUse: false}}]
- name: deleted Application with a running sync
  container: *crashing
  custom:
    kind: Application
    metadata: {name: shop, deletionTimestamp: *deleted, finalizers: [resources-finalizer.argocd.argoproj.io]}
    status: {operationState: {phase: Running, message: waiting for healthy state of apps/Deployment/web}}

- {name: lock in other words, container: *crashing, log: "open /data/LOCK: Resource temporarily unavailable"}
- {name: lock file that is missing, container: *crashing, log: "error: open yarn.lock: no such file"}
- name: input that a working peer has
  container: *crashing
  log: the setting smtp is required
  objects:
  - kind: Deployment
    metadata: {name: api}
    spec: {template: {spec: {containers: [{name: api, image: "shop/web:new", envFrom: [{secretRef: {name: mail}}]}]}}}
    status: {readyReplicas: 1}
- {name: crash on one node, kind: DaemonSet, container: *crashing, oldPod: {metadata: {labels: {controller-revision-hash: new}}}}
- name: DaemonSet on nodes without a network
  kind: DaemonSet
  workload: {status: {desiredNumberScheduled: 0, currentNumberScheduled: 0, numberAvailable: 0}}
  nodes: {a: &no-network {spec: {taints: [{key: node.kubernetes.io/network-unavailable, effect: NoSchedule}]}}, b: *no-network}
- name: hook that outlasts the timeout
  custom: *release
  kind: Job
  both: {restartPolicy: Never}
  workload: {metadata: {annotations: {helm.sh/hook: post-upgrade}}}
  oldPod: {status: {containerStatuses: [{name: app, ready: true, state: {running: {startedAt: *deleted}}}]}}
  objects: [{kind: Secret, metadata: {name: sh.helm.release.v1.shop.v2, labels: {owner: helm, status: failed}}}]
- {name: volume conflict whose event has expired, both: *data, container: *creating, objects: [*bound]}
- {name: standby in other words, new: *probed, container: *running, events: *refused, log: waiting for leadership}
- {name: folded line that ends like a host, container: *crashing, log: "lookup db.example.com: no such host (repeated)"}
- name: member that looks up its own headless Service
  kind: StatefulSet
  container: *crashing
  oldPod: {metadata: {ownerReferences: []}}
  workload: {spec: {replicas: 1, ordinals: {start: 1}}, status: {replicas: 1, availableReplicas: 0}}
  log: "lookup web on 10.96.0.10:53: no such host"
  objects: [{kind: Service, metadata: {name: web}, spec: {clusterIP: None, selector: {app: web}}}]
- name: variable from a Service
  container: *crashing
  log: "invalid port: tcp://10.96.0.7:80"
  objects: &linked [{kind: Service, metadata: {name: web}, spec: {clusterIP: 10.96.0.7, selector: {app: web}, ports: [{port: 80}]}}]
- {name: URL of a Service without such variables, both: {enableServiceLinks: false}, container: *crashing, log: "invalid port: tcp://10.96.0.7:80", objects: *linked}
- {name: name that makes a label too long, rejection: 'metadata.labels: Invalid value: "web-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx": must be no more than 63 bytes'}
- name: Application that seals a Secret in a later wave
  new: {container: {envFrom: [{secretRef: {name: mail}}]}}
  container: {state: {waiting: {reason: CreateContainerConfigError, message: secret "mail" not found}}}
  objects: [{kind: SealedSecret, metadata: {name: other}}]
  custom:
    kind: Application
    metadata: {name: shop}
    status:
      operationState: {phase: Running, message: waiting for healthy state of apps/Deployment/web}
      resources: [{kind: SealedSecret, name: mail}]
- name: Kustomization with a kind that is not served
  custom: {kind: Kustomization, metadata: {name: one}, status: {conditions: [{type: Ready, status: "False", message: no matches for kind "Kiln"}]}}
- name: write that fails in an early wave
  custom:
    kind: Application
    metadata: {name: shop}
    status:
      operationState: {phase: Running, message: namespaces "mail" not found, syncResult: {resources: [{kind: ConfigMap, name: relay, status: SyncFailed}]}}
      resources: [{kind: ConfigMap, name: relay, syncWave: -1}]
- name: data directory in use
  both: {container: {volumeMounts: [{name: data, mountPath: /srv/data}]}, volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
  container: *crashing
  log: /srv/data is already in use
- name: anti-affinity of another workload
  old: *apart
  oldPod: {metadata: {ownerReferences: []}}
  unscheduled: 2 node(s) didn't satisfy existing pods anti-affinity rules
- name: long preStop hook
  custom:
    kind: Pod
    metadata: {name: db, deletionTimestamp: "2026-01-01T01:00:00Z"}
    spec: {nodeName: a, containers: [{name: db, lifecycle: {preStop: {exec: {command: [await-quorum, --password=hunter2hunter2]}}}}]}
- name: stopped controller that an annotation names
  custom: {kind: Kiln, metadata: {name: one, deletionTimestamp: *deleted, finalizers: [kopf.zalando.org/marker], annotations: {glaze-operator.kopf.dev/seen: "1"}}}
  objects: [{kind: Deployment, metadata: {name: glaze-operator, namespace: tools}, spec: {replicas: 0}}]

# The states that an object's own status shows.
- name: progress deadline ahead
  age: 100
  workload: {status: {conditions: [{type: Progressing, status: "True", lastUpdateTime: &start "2026-01-01T00:00:00Z"}]}}
  new: {container: {envFrom: [{secretRef: {name: key}}]}}
  container: {state: {waiting: {reason: CreateContainerConfigError, message: secret "key" not found}}}
- {name: rolled out without access to pods, workload: {status: {replicas: 1}}, forbidden: pods}
- {name: unseen generation, workload: {metadata: {generation: 3}}}
- {name: all surge pods exist, workload: {spec: {replicas: 2}, status: {replicas: 3, availableReplicas: 3}}}
- {name: too few available pods, workload: {status: {availableReplicas: 0}}, oldPod: {status: {conditions: []}}}
- name: ready for less than minReadySeconds
  age: 3
  workload: {spec: {minReadySeconds: 10}}
  container: {ready: true}
  pod: {status: {conditions: [{type: Ready, status: "True", lastTransitionTime: *start}]}}
- {name: not started by its kubelet, container: {}, pod: {status: {phase: Pending, containerStatuses: []}}}
- {name: daemons without a labeled node, kind: DaemonSet, new: {nodeSelector: {disk: ssd}}, workload: &nowhere {status: {desiredNumberScheduled: 0}}}
- {name: daemons on tainted nodes, kind: DaemonSet, nodes: {a: *control-plane, b: *control-plane}, workload: *nowhere}
- {name: suspended Job, custom: {kind: Job, metadata: &sums {name: sums}, spec: {suspend: true}}}
- {name: Job without pods, custom: {kind: Job, metadata: *sums}}
- name: Job past its deadline
  custom: &late-job {kind: Job, metadata: *sums, spec: {activeDeadlineSeconds: 50}, status: {conditions: [{type: Failed, status: "True", reason: DeadlineExceeded, lastTransitionTime: "2026-01-01T00:00:50Z"}]}}
- name: Job in back-off
  kind: Job
  age: 10
  workload: {status: {failed: 2}}
  oldPod: {status: {phase: Failed, conditions: [], containerStatuses: [{name: app, state: {terminated: {exitCode: 3, reason: Error, finishedAt: *start}}}]}}
- {name: invalid schedule, custom: {kind: CronJob, metadata: *sums, spec: {schedule: at noon}}}
- {name: unknown time zone, custom: {kind: CronJob, metadata: *sums, spec: {schedule: "@daily", timeZone: Mars/Olympus}}}
- {name: suspended CronJob, custom: {kind: CronJob, metadata: *sums, spec: {schedule: "@daily", suspend: true}}}
- {name: missed start, custom: {kind: CronJob, metadata: *sums, spec: {schedule: "5 * * * *", startingDeadlineSeconds: 60}}}
- {name: overdue start, custom: {kind: CronJob, metadata: *sums, spec: {schedule: "5 * * * *"}}}
- name: failed last run
  custom: {kind: CronJob, metadata: *sums, spec: {schedule: "@daily"}}
  objects: [{kind: Job, metadata: {name: sums-1, ownerReferences: [{uid: sums}]}, status: {conditions: [{type: Failed, status: "True", reason: BackoffLimitExceeded}]}}]
- {name: node without a status, custom: {kind: Node, metadata: {name: c}}}
- {name: silent node, custom: {kind: Node, metadata: {name: c}, status: {conditions: [{type: Ready, status: Unknown}]}}}
- {name: healthy node with a taint, custom: {kind: Node, metadata: {name: c}, spec: {taints: [{key: gpu, effect: NoSchedule}]}, status: {conditions: [{type: Ready, status: "True"}]}}}
- {name: budget without pods, custom: {kind: PodDisruptionBudget, metadata: *sums}}
- {name: unseen budget, custom: {kind: PodDisruptionBudget, metadata: {name: sums, generation: 1}}}
- {name: budget with an unhealthy pod, custom: {kind: PodDisruptionBudget, metadata: *sums, status: {expectedPods: 3, currentHealthy: 2, desiredHealthy: 2}}}
- {name: lost claim, custom: {kind: PersistentVolumeClaim, metadata: *sums, spec: {volumeName: disk}, status: {phase: Lost}}}
- name: claim without a consumer
  custom: {kind: PersistentVolumeClaim, metadata: *sums, spec: {storageClassName: late}}
  objects: &late-class [{kind: StorageClass, metadata: {name: late}, provisioner: example.com/disk, volumeBindingMode: WaitForFirstConsumer}]
- name: class in the legacy annotation
  custom: {kind: PersistentVolumeClaim, metadata: {name: sums, annotations: {volume.beta.kubernetes.io/storage-class: retired}}, spec: {storageClassName: late}}
  objects: *late-class

# The path of a request.
- name: working path
  custom: &ingress
    kind: Ingress
    metadata: {name: shop}
    spec:
      ingressClassName: nginx
      rules: [{host: shop.example, http: {paths: [&to-front {path: /, pathType: Prefix, backend: {service: {name: front, port: {number: 80}}}}]}}]
    status: &published {loadBalancer: {ingress: [{ip: 192.0.2.1}]}}
  both: &serving {container: {ports: &http [{name: http, containerPort: 8080}]}}
  objects: [&front {kind: Service, metadata: {name: front}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: http}]}}]
- {name: path without access to pods, custom: *ingress, objects: [*front], forbidden: pods}
- {name: unknown port name, custom: *ingress, both: &renamed {container: {ports: [{name: web, containerPort: 8080}]}}, objects: [*front]}
- {name: unknown port name of a Service, custom: *front, both: *renamed}
- {name: unknown port name while waiting, custom: *front, both: *renamed, wait: true}
- {name: unknown port name before a healthy workload, workload: {status: {replicas: 1}}, both: *renamed, objects: [*front, *ingress]}
- name: unused metrics port
  custom: {kind: Service, metadata: {name: front}, spec: {selector: {app: web}, ports: [{name: metrics, port: 9090, targetPort: metrics}, {name: http, port: 80, targetPort: http}]}}
  both: *serving
- name: undeclared target port
  custom: &to-3000 {kind: Service, metadata: {name: front}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 3000}]}}
  both: *serving
- {name: undeclared port that the log names, custom: *to-3000, both: *serving, oldPod: &logging {status: {containerStatuses: [{name: app, ready: true}]}}, log: Listening on port 3000}
- {name: undeclared port that a variable names, custom: *to-3000, both: {container: {ports: *http, env: [{name: PORT, value: "3000"}]}}}
- {name: ready pod on the loopback address, custom: *to-3000, oldPod: *logging, log: "Listening on 127.0.0.1:3000"}
- name: worker behind the Service
  custom: *to-3000
  both: {container: {ports: [{containerPort: 3000}]}}
  objects: [{kind: Pod, metadata: {name: worker, labels: {app: web}}, spec: {containers: [{image: "shop/web:old", args: [work]}]}, status: &is-ready {conditions: [{type: Ready, status: "True"}]}}]
- {name: one wrong label in a selector, custom: {kind: Service, metadata: {name: front}, spec: {selector: {app: web, role: server}}}}
- {name: Service without a selector, custom: {kind: Service, metadata: {name: front}}}
- {name: route to an alias, custom: *ingress, objects: [{kind: Service, metadata: {name: front}, spec: {type: ExternalName, externalName: shop.test}}]}
- {name: misspelled backend, custom: *ingress, objects: [{kind: Service, metadata: {name: fronts}}]}
- name: wrong port in a route
  custom: *ingress
  both: *serving
  objects: [{kind: Service, metadata: {name: front}, spec: {selector: {app: web}, ports: [{port: 8080}]}}]
- name: target port in a route of ingress-nginx
  custom: *ingress
  objects: [{kind: Service, metadata: {name: front}, spec: {selector: {app: web}, ports: [{port: 8000, targetPort: 80}]}}]
- name: policy with the port of the Service
  custom: *ingress
  both: *serving
  objects: [*front, &only-http {kind: NetworkPolicy, metadata: {name: only-http}, spec: {podSelector: {}, ingress: [{ports: [{port: 80}]}]}}]
- {name: policy against every client, custom: *front, both: *serving, objects: [*only-http]}
- {name: policy beside that of a plugin, custom: *front, both: *serving, objects: [*only-http, {kind: CiliumNetworkPolicy, metadata: {name: more}}]}
- name: policy for the own namespace
  custom: *ingress
  both: *serving
  objects: [*front, &neighbors {kind: NetworkPolicy, metadata: {name: neighbors}, spec: {podSelector: {}, ingress: [{from: [{podSelector: {}}]}]}}]
- {name: policy that allows some clients, custom: *front, both: *serving, objects: [*neighbors]}
- name: policy for another controller
  custom: *ingress
  both: *serving
  objects:
  - *front
  - {kind: Pod, metadata: &nginx {name: nginx, namespace: edge, labels: {app.kubernetes.io/name: ingress-nginx}}, status: *is-ready}
  - {kind: NetworkPolicy, metadata: {name: edge}, spec: {podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {name: edge}}}]}]}}
- {name: stopped ingress controller, custom: *ingress, both: *serving, objects: [*front, {kind: Deployment, metadata: *nginx, spec: {replicas: 0}}]}
- name: misspelled class and missing certificate
  custom: {kind: Ingress, metadata: {name: shop}, spec: {ingressClassName: ngnix, tls: [{secretName: shop-tls}]}}
  objects: [{kind: IngressClass, metadata: {name: nginx}}]
- name: stopped dependency of a ready pod
  custom: *ingress
  both: &calling {container: {ports: *http, env: [{name: CART_URL, value: "http://cart:80"}]}}
  objects:
  - *front
  - &cart {kind: Service, metadata: {name: cart}, spec: {selector: {app: cart}, ports: [{port: 80}]}}
  - {kind: Deployment, metadata: {name: cart}, spec: {replicas: 0, template: {metadata: {labels: {app: cart}}}}}
- {name: setting that may be unused, custom: *front, both: *calling}
- {name: failed call of a ready pod, custom: *front, both: *calling, oldPod: *logging, log: "error: lookup cart: no such host"}
- {name: ready pod that calls its own Service, custom: *front, both: {container: {ports: *http, env: [{name: SELF_URL, value: "http://front:80"}]}}}
- name: URL of a broken rule
  url: https://shop.example/cart/1
  both: *serving
  objects: &two-rules
  - *front
  - kind: Ingress
    metadata: {name: shop}
    spec: {rules: [{host: shop.example, http: {paths: [*to-front, {path: /cart, pathType: Prefix, backend: {service: {name: cart, port: {number: 80}}}}]}}]}
    status: *published
- {name: URL beside a broken rule, url: "https://shop.example/carts", both: *serving, objects: *two-rules}
- name: unknown listener
  custom: {apiVersion: &gateways gateway.networking.k8s.io/v1alpha1, kind: HTTPRoute, metadata: {name: shop}, spec: {parentRefs: [{name: public, sectionName: https}]}}
  objects: [&gateway {apiVersion: *gateways, kind: Gateway, metadata: {name: public}, spec: {listeners: [{name: http, hostname: shop.example}]}}]
- name: Gateway in another namespace
  custom: {apiVersion: *gateways, kind: HTTPRoute, metadata: {name: shop}, spec: {parentRefs: [{name: public, namespace: edge}]}}
  objects: [*gateway]
- name: backend without a grant
  url: http://shop.example
  objects:
  - *gateway
  - {apiVersion: *gateways, kind: HTTPRoute, metadata: {name: shop}, spec: {parentRefs: [{name: public}], rules: [{backendRefs: [{name: cart, namespace: carts, port: 80}]}]}}
  - {apiVersion: *gateways, kind: ReferenceGrant, metadata: {name: other, namespace: carts}}
  - {kind: Service, metadata: {name: cart, namespace: carts}}
- name: listener for another host
  custom: {apiVersion: *gateways, kind: HTTPRoute, metadata: {name: shop}, spec: {parentRefs: [{name: public}], hostnames: [blog.example], rules: [{}]}}
  objects: [*gateway]
- name: one of two Gateways is missing
  custom: {apiVersion: *gateways, kind: HTTPRoute, metadata: {name: shop}, spec: {parentRefs: [{name: public}, {name: private}]}}
  objects: [*gateway]
- name: two routes for one request
  custom: *ingress
  both: *serving
  objects:
  - *front
  - {kind: Ingress, metadata: {name: other}, spec: {ingressClassName: nginx, rules: [{host: shop.example, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: cart}}}]}}]}}
- name: running controller that publishes no address
  custom: {kind: Ingress, metadata: {name: shop}, spec: {ingressClassName: nginx}}
  objects: [&controller {kind: Pod, metadata: *nginx, spec: {containers: [{name: proxy}]}, status: *is-ready}]
- {name: pending load balancer with a wrong port, custom: {kind: Service, metadata: {name: front}, spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80, targetPort: http}]}}, age: 60}
- {name: misspelled selector, custom: {kind: Service, metadata: {name: front}, spec: {selector: {app: wbe}}}}
- {name: idle Service of a canary, custom: {kind: Service, metadata: {name: canary}, spec: {selector: {app: web, track: canary}}}, objects: [*front]}
- name: canary that declares no port
  custom: *to-3000
  both: {container: {ports: [{containerPort: 3000}]}}
  objects: [{kind: Pod, metadata: {name: canary, labels: {app: web}}, spec: {containers: [{image: "shop/web:next"}]}, status: *is-ready}]
- name: second server with other options
  custom: *to-3000
  both: &on-3000 {container: {ports: [{containerPort: 3000}]}}
  objects: [{kind: Pod, metadata: {name: zone-b, labels: {app: web}}, spec: {containers: [{image: "shop/web:old", args: [--workers, "4"]}]}, status: *is-ready}]
- name: worker that shares the server's settings
  custom: *to-3000
  both: *on-3000
  objects: [{kind: Pod, metadata: {name: worker, labels: {app: web}}, spec: {containers: [{image: "shop/web:old", args: [work], env: [{name: PORT, value: "3000"}]}]}, status: *is-ready}]
- name: Job behind the Service
  custom: *to-3000
  both: *on-3000
  objects:
  - {kind: Job, metadata: {name: report}}
  - kind: Pod
    metadata: {name: report-0, labels: {app: web}, ownerReferences: [{apiVersion: batch/v1, kind: Job, name: report, uid: report, controller: true}]}
    spec: {containers: [{image: "shop/web:old", env: [{name: MODE, value: report}]}]}
    status: *is-ready
- name: undeclared port in a variable from a ConfigMap
  custom: *to-3000
  both: {container: {ports: *http, envFrom: [{configMapRef: {name: settings}}]}}
  objects: [{kind: ConfigMap, metadata: {name: settings}, data: {PORT: "3000"}}]
- name: undeclared port in a mounted file
  custom: *to-3000
  both: &configured {container: {ports: *http, volumeMounts: [{name: settings, mountPath: /etc/app}]}, volumes: [{name: settings, configMap: {name: settings}}]}
  objects: [{kind: ConfigMap, metadata: {name: settings}, data: {app.conf: "server { listen 3000; }"}}]
- name: port of another host in a mounted file
  custom: *to-3000
  both: *configured
  objects: [{kind: ConfigMap, metadata: {name: settings}, data: {app.conf: "proxy_pass http://cart.example:3000;"}}]
- {name: undeclared port that a Secret may set, custom: *to-3000, both: {container: {ports: *http, envFrom: [{secretRef: {name: settings}}]}}}
- {name: undeclared port that an unreadable ConfigMap may set, custom: *to-3000, both: *configured, forbidden: configmaps}
- {name: undeclared port beside a pull secret, custom: *to-3000, both: {container: {ports: *http}, imagePullSecrets: [{name: login}]}}
- {name: selector of a numbered sibling, custom: {kind: Service, metadata: {name: front}, spec: {selector: {app: web2}}}}
- {name: Service named after its workload, custom: {kind: Service, metadata: {name: web-svc}, spec: {selector: {run: shop}}}}
- name: unknown controller in the policy's namespace
  custom: *ingress
  both: *serving
  objects: [*front, *neighbors, {kind: Pod, metadata: {name: door}, spec: {containers: [{image: "kong:3"}]}, status: *is-ready}]
- name: app that is only named like a gateway
  custom: *ingress
  both: *serving
  objects: [*front, *neighbors, {kind: Pod, metadata: {name: payment-gateway}, status: *is-ready}]
- name: pod of a Gateway in the policy's namespace
  custom: {apiVersion: *gateways, kind: HTTPRoute, metadata: {name: shop}, spec: {parentRefs: [{name: public}], rules: [{backendRefs: [{name: front, port: 80}]}]}}
  both: *serving
  objects: [*gateway, *front, *neighbors, {kind: Pod, metadata: {name: public-0, labels: {gateway.networking.k8s.io/gateway-name: public}}, status: *is-ready}]
- name: route to published unready pods
  custom: *ingress
  oldPod: {status: {conditions: []}}
  objects: [{kind: Service, metadata: {name: front}, spec: {publishNotReadyAddresses: true, selector: {app: web}, ports: [{port: 80}]}}]
- {name: probe that disproves a loopback address, custom: *to-3000, both: {container: {readinessProbe: {tcpSocket: {port: 3000}}}}, oldPod: *logging, log: "Listening on 127.0.0.1:3000"}
- {name: unreadable policies of a plugin, custom: *front, both: *serving, objects: [*only-http, {kind: CiliumNetworkPolicy, metadata: {name: more}}], forbidden: ciliumnetworkpolicys}
- name: policy against some of the pods
  custom: *to-3000
  objects:
  - {kind: Pod, metadata: {name: second, labels: {app: web, zone: b}}, status: *is-ready}
  - {kind: NetworkPolicy, metadata: {name: zone}, spec: {podSelector: {matchLabels: {zone: b}}}}
- name: egress policy of the controller behind the published address
  custom: *ingress
  both: *serving
  objects:
  - *front
  - {kind: Service, metadata: &proxy {name: proxy, namespace: edge, labels: {app: proxy}}, spec: {selector: {app: proxy}, ports: [{port: 443}]}, status: *published}
  - {kind: Pod, metadata: *proxy, status: *is-ready}
  - {kind: NetworkPolicy, metadata: *proxy, spec: {podSelector: {}, policyTypes: [Egress]}}
- name: stopped dependency of a dependency
  custom: *front
  both: *calling
  objects:
  - *cart
  - kind: Pod
    metadata: {name: cart-0, labels: {app: cart}}
    spec: {containers: [{name: app, env: [{name: FRONT_URL, value: "http://front:80"}, {name: STOCK_URL, value: "http://stock:80"}]}]}
    status: *is-ready
  - {kind: Service, metadata: {name: stock}, spec: {selector: {app: stock}, ports: [{port: 80}]}}
  - {kind: Deployment, metadata: {name: stock}, spec: {replicas: 0, template: {metadata: {labels: {app: stock}}}}}
- name: crashing dependency that names its caller
  custom: *front
  both: *calling
  log: {cart-0: "cannot connect to front:80"}
  objects:
  - *cart
  - kind: Pod
    metadata: {name: cart-0, labels: {app: cart}}
    spec: {nodeName: a, containers: [{name: app}]}
    status: {phase: Running, containerStatuses: [{name: app, restartCount: 5, lastState: {terminated: {exitCode: 1}}}]}
- name: controller that logs failed requests
  custom: *ingress
  both: *serving
  objects: [*front, *controller]
  log: &big-headers
    nginx: |
      [error] upstream sent too big header, server: shop.example
      [error] upstream sent too big header, server: shop.example
      [error] upstream sent too big header, server: shop.example
- {name: controller that logged errors before a repair, custom: *ingress, both: *serving, objects: [*front, *controller], age: 60, log: *big-headers, laterLog: ""}
- {name: controller that logs errors after a change, custom: *ingress, both: *serving, objects: [*front, *controller], age: 60, log: *big-headers}
- name: controller that logs the errors of other hosts
  custom: *ingress
  both: *serving
  objects: [*front, *controller]
  log: {nginx: '[error] connect() failed, server: old.shop.example, request: "GET / HTTP/1.1"'}
- {name: access log of the controller, custom: *ingress, both: *serving, objects: [*front, *controller], log: {nginx: '"GET / HTTP/1.1" 503 19 [shop-front-80]'}}
- {name: failed health check of a load balancer, custom: {kind: Ingress, metadata: {name: shop, annotations: {ingress.kubernetes.io/backends: '{"a": "HEALTHY", "b": "UNHEALTHY"}'}}, status: *published}}
- name: wildcard that ingress-nginx takes literally
  custom: &wildcard
    kind: Ingress
    metadata: {name: shop}
    spec: &any-path
      ingressClassName: nginx
      rules: [{host: shop.example, http: {paths: [&star {path: /*, pathType: ImplementationSpecific, backend: &front-80 {service: {name: front, port: {number: 80}}}}]}}]
    status: *published
  url: https://shop.example/cart
  both: *serving
  objects: &behind-nginx [*front, &nginx-class {kind: IngressClass, metadata: {name: nginx}, spec: {controller: k8s.io/ingress-nginx}}]
- name: regular expression without its annotation
  custom: {kind: Ingress, metadata: {name: shop}, spec: {ingressClassName: nginx, rules: [{http: {paths: [{path: /api/(.+), backend: *front-80}]}}]}, status: *published}
  both: *serving
  objects: *behind-nginx
- name: wildcard beside a plain path
  custom: {kind: Ingress, metadata: {name: shop}, spec: {ingressClassName: nginx, rules: [{http: {paths: [*star, *to-front]}}]}, status: *published}
  both: *serving
  objects: *behind-nginx
- name: wildcard beside a default backend
  custom: {kind: Ingress, metadata: {name: shop}, spec: {ingressClassName: nginx, defaultBackend: *front-80, rules: [{host: shop.example, http: {paths: [*star]}}]}, status: *published}
  both: *serving
  objects: *behind-nginx
- name: wildcard on a host with regular expressions
  custom: *wildcard
  both: *serving
  objects: [*front, *nginx-class, {kind: Ingress, metadata: {name: other, annotations: {nginx.ingress.kubernetes.io/use-regex: "true"}}, spec: *any-path}]
- name: wildcard of another controller
  custom: *wildcard
  both: *serving
  objects: [*front, {kind: IngressClass, metadata: {name: nginx}, spec: {controller: ingress.k8s.aws/alb}}]
- name: wrong target port beside a working Service
  custom: {kind: Service, metadata: {name: inner}, spec: {selector: {app: web}, ports: [{port: 80}]}}
  both: *calling
  objects: [*front]
- {name: undeclared port of a second Service, custom: {kind: Service, metadata: {name: inner}, spec: {selector: {app: web}, ports: [{port: 9000}]}}, both: *serving, objects: [*front]}
- name: wrong target port of a dependency with a policy
  custom: *front
  both: *calling
  objects:
  - *cart
  - {kind: Pod, metadata: {name: cart-0, labels: {app: cart}}, spec: {containers: [{ports: *http}]}, status: *is-ready}
  - {kind: NetworkPolicy, metadata: {name: ports}, spec: {podSelector: {}, ingress: [{ports: [{port: 8080}]}]}}
- name: narrow policy beside one for the namespace
  custom: *ingress
  both: *serving
  objects: [*front, *controller, *neighbors, {kind: NetworkPolicy, metadata: {name: web}, spec: {podSelector: {matchLabels: {app: web}}}}]
- {name: missing class with an old address, custom: *ingress, both: *serving, objects: [*front, {kind: IngressClass, metadata: {name: other}}]}
- name: Service of the controller without pods
  custom: *ingress
  both: *serving
  objects: [*front, {kind: Service, metadata: *proxy, spec: {selector: {app: proxy}, ports: [{port: 443}]}, status: *published}]
- {name: ready pod that logs an error, custom: *front, both: *serving, log: "ERROR the pool is exhausted\nGET /error 200"}

# Every endpoint and revision counts.
- name: one revision on another port
  custom: &to-8080 {kind: Service, metadata: {name: front}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}
  old: *serving
  new: &moved {container: {ports: [{name: http, containerPort: 9090}]}}
  container: {}
  pod: &ready-pod {status: *is-ready}
- {name: one revision without the named port, custom: *front, old: *serving, new: *renamed, container: {}, pod: *ready-pod}
- name: one revision whose setting moves its port
  custom: *to-8080
  old: &set-8080 {container: {ports: *http, env: [{name: HTTP_PORT, value: "8080"}]}}
  new: &set-9090 {container: {ports: *http, env: [{name: HTTP_PORT, value: "9090"}]}}
  container: {}
  pod: *ready-pod
- {name: setting for another port, custom: *to-8080, both: &port-9090 {container: {ports: *http, args: [--port=9090]}}}
- {name: setting for another port that the log confirms, custom: *to-8080, both: *port-9090, oldPod: *logging, log: Listening on port 9090}
- {name: setting for another declared port, custom: *to-8080, both: {container: {ports: [{containerPort: 8080}, {containerPort: 9090}], args: [--port=9090]}}}
- {name: command that only sleeps, custom: *to-8080, both: {container: {ports: *http, command: [sleep, "9999"]}}}
- {name: script that only follows a file, custom: *to-8080, both: {container: {ports: *http, command: [sh, -c, "echo up; tail -f /dev/null"]}}}
- {name: script that serves with a utility, custom: *to-8080, both: {container: {ports: *http, command: [sh, -c, "while true; do echo hi | nc -l -p 8080; done"]}}}
- name: one revision with a blocked call
  custom: *front
  old: *serving
  new: *calling
  container: {}
  pod: *ready-pod
  objects: &closed-cart
  - *cart
  - {kind: Pod, metadata: {name: cart-0, labels: {app: cart}}, spec: {nodeName: b}, status: *is-ready}
  - {kind: NetworkPolicy, metadata: {name: cart}, spec: {podSelector: {matchLabels: {app: cart}}}}
- name: unready pod among the endpoints
  custom: {kind: Service, metadata: {name: front}, spec: {publishNotReadyAddresses: true, selector: {app: web}, ports: [{port: 80}]}}
  container: *crashing
- {name: UDP port for a web server, custom: &udp {kind: Service, metadata: {name: front}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080, protocol: UDP}]}}, both: *serving}
- {name: UDP port for a UDP server, custom: *udp, both: &on-udp {container: {ports: [{name: http, containerPort: 8080, protocol: UDP}]}}}
- {name: route to a UDP port, custom: *ingress, both: *on-udp, objects: [*udp]}
- {name: named port with another protocol, custom: *front, both: *on-udp}
- {name: node without a local endpoint, custom: &local {kind: Service, metadata: {name: front}, spec: {internalTrafficPolicy: Local, selector: {app: web}, ports: [{port: 80}]}}}
- {name: reserved node without a local endpoint, custom: *local, nodes: *one-worker}
- {name: route past a local traffic policy, custom: *ingress, objects: [*local]}
- {name: local node port, custom: {kind: Service, metadata: {name: front}, spec: {type: NodePort, externalTrafficPolicy: Local, selector: {app: web}, ports: [{port: 80, nodePort: 30080}]}}}
- name: own slice with another port name
  custom: {kind: Service, metadata: {name: front}, spec: {ports: [{name: http, port: 80}]}}
  objects: [{kind: EndpointSlice, metadata: &of-front {name: front, labels: {kubernetes.io/service-name: front}}, ports: [{port: 80}], endpoints: [{addresses: [192.0.2.7]}]}]
- {name: path without access to slices, custom: *to-3000, both: *serving, forbidden: endpointslices}

# The rule for a request is the one that the proxy chooses.
- name: HTTPS beside an older redirect
  url: https://shop.example/cart
  objects: &redirected
  - {apiVersion: *gateways, kind: Gateway, metadata: {name: public}, spec: {listeners: [{name: plain, protocol: HTTP, port: 80}, {name: secure, protocol: HTTPS, port: 443}]}}
  - {apiVersion: *gateways, kind: HTTPRoute, metadata: {name: redirect}, spec: {parentRefs: [{name: public, sectionName: plain}], hostnames: [shop.example, old.example], rules: [{}]}}
  - {apiVersion: *gateways, kind: HTTPRoute, metadata: {name: shop}, spec: {parentRefs: [{name: public, port: 443}], hostnames: [shop.example], rules: [{backendRefs: [{name: cart, port: 80}]}]}}
- {name: HTTP beside a broken HTTPS route, url: "http://shop.example/cart", objects: *redirected}
- {name: HTTPS for a host that has only HTTP, url: "https://old.example", objects: *redirected}
- name: broken canary
  url: https://shop.example
  both: *serving
  objects:
  - *front
  - *ingress
  - kind: Ingress
    metadata: {name: canary, annotations: {nginx.ingress.kubernetes.io/canary: "true", nginx.ingress.kubernetes.io/canary-weight: "20"}}
    spec: {ingressClassName: nginx, rules: [{host: shop.example, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: cart, port: {number: 80}}}}]}}]}
- name: only weights of zero
  custom: {apiVersion: *gateways, kind: HTTPRoute, metadata: {name: shop}, spec: {rules: [{backendRefs: [{name: front, port: 80, weight: 0}]}]}}
- name: policy for the wrong namespace of an unknown controller
  custom: *ingress
  both: *serving
  objects:
  - *front
  - &from-edge {kind: NetworkPolicy, metadata: {name: edge}, spec: {podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: edge}}}]}]}}
  - {kind: Pod, metadata: {name: door, namespace: kong}, spec: {containers: [{image: "kong:3"}]}, status: *is-ready}
- {name: policy for a controller without pods, custom: *ingress, both: *serving, objects: [*front, *from-edge]}
- name: two lines for each failed request
  custom: *ingress
  both: *serving
  objects: [*front, *controller]
  log:
    nginx: |
      [error] upstream timed out, server: shop.example
      "GET / HTTP/1.1" 504 19 [shop-front-80]
      [error] upstream timed out, server: shop.example
      "GET / HTTP/1.1" 504 19 [shop-front-80]

# A status is a claim.
- {name: healthy workload behind a route, workload: &rolled-out {status: {replicas: 1}}, both: *serving, objects: [*front, *ingress]}
- {name: status without pods, workload: *rolled-out, oldPod: {metadata: {deletionTimestamp: *start}}}
- name: status under an expired Lease
  workload: *rolled-out
  objects: [&expired {kind: Lease, metadata: {name: kube-controller-manager, namespace: kube-system}, spec: &renewed {renewTime: "2026-01-01T00:11:00.000000Z"}}]
- {name: Lease that only a fast clock expires, workload: *rolled-out, objects: [*expired, {kind: Lease, metadata: {name: a, namespace: kube-node-lease}, spec: *renewed}]}
- {name: working Service under an expired Lease, custom: *front, both: *serving, objects: [*expired]}
- name: endpoint of a deleted pod
  custom: *front
  both: *serving
  objects:
  - *expired
  - {kind: EndpointSlice, metadata: *of-front, ports: [{port: 8080}], endpoints: [{targetRef: {kind: Pod, name: web-0}}, {targetRef: {kind: Pod, name: gone}}]}
- {name: ready pod without an endpoint, custom: *front, both: *serving, objects: [{kind: EndpointSlice, metadata: *of-front}]}
- {name: blocked call of a healthy workload, workload: *rolled-out, both: *calling, objects: *closed-cart}
- name: blocked call in a script
  workload: *rolled-out
  both: {container: {command: [sh, -c, "while true; do wget http://cart:80; sleep 5; done"]}}
  objects: *closed-cart
- name: crash beside a pause
  custom: *front
  container: {restartCount: 1, lastState: {terminated: {exitCode: 1}}}
  oldPod: {status: {conditions: []}}
  objects: [{kind: Deployment, metadata: {name: held}, spec: {paused: true, template: {metadata: {labels: {app: web}}}}}]

# A fix must not make requests fail.
- {name: pause before a port moves, workload: &paused {spec: {paused: true}}, old: *serving, new: *moved, container: {}, pod: *ready-pod, objects: [*to-8080]}
- {name: pause before a named port moves, workload: *paused, old: *serving, new: *moved, objects: [*front]}
- {name: pause before a port is renamed, workload: *paused, old: *serving, new: *renamed, objects: [*front, *ingress]}
- {name: pause before a setting moves the port, workload: *paused, old: *set-8080, new: *set-9090, objects: [*to-8080]}
- name: pause of pods that an operator labels and a webhook extends
  workload: *paused
  oldPod: {metadata: {labels: {role: primary}}, spec: {containers: [{name: app}, {name: proxy, ports: *http}]}}
  objects: [{kind: Service, metadata: {name: front}, spec: {selector: {role: primary}, ports: [{port: 80, targetPort: http}]}}]
- name: pod that still holds more than its spec
  both: {container: {resources: {requests: {cpu: "1"}}}}
  nodes: *one-worker
  unscheduled: 1 Insufficient cpu
  oldPod: {status: {containerStatuses: [{name: app, resources: {requests: {cpu: 1500m}}}]}}

# Evidence comes before words, and current trouble before old.
- name: ready since its only restart
  age: 60
  new: {container: {readinessProbe: {exec: {command: [check]}}}}
  container: {restartCount: 1, state: {running: {startedAt: "2026-01-01T00:00:40Z"}}, lastState: {terminated: {exitCode: 137}}}
  pod: {status: {conditions: [{type: Ready, status: "False", lastTransitionTime: "2026-01-01T00:00:55Z"}]}}
  events: {Unhealthy: Readiness probe failed}
- name: crash after an earlier kill by a probe
  new: {container: {livenessProbe: {exec: {command: [check]}}}}
  container: {restartCount: 5, state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: 1, startedAt: "2026-01-01T00:10:00Z"}}}
  events: {Killing: Container app failed liveness probe, FailedPostStartHook: PostStartHook failed}
- {name: failed postStart hook and a suspicious log, container: *crashing, events: {FailedPostStartHook: PostStartHook failed}, log: could not acquire lock}
- name: memory limit in thousandths of a byte
  new: {container: {resources: {limits: {memory: 128m}}}}
  container: *creating
  events: {FailedMount: "write ca.crt: no space left on device"}
- name: misspelled subPath on a file
  new: {container: {volumeMounts: [{name: files, mountPath: /etc/app.conf, subPath: ap.conf}]}, volumes: [{name: files, configMap: {name: files}}]}
  container: {restartCount: 3, lastState: {terminated: {exitCode: 128, reason: StartError, message: "error mounting: not a directory"}}}
  objects: [{kind: ConfigMap, metadata: {name: files}, data: {app.conf: ""}}]
- {name: memory limit without a unit, new: {container: {resources: {limits: {memory: "512"}}}}, container: *creating, events: {FailedMount: no space left on device}}
- name: ready for an hour since many restarts
  age: 3700
  new: {container: {readinessProbe: {exec: {command: [check]}}}}
  container: {restartCount: 9, state: {running: {startedAt: *start}}, lastState: {terminated: {exitCode: 137, startedAt: "2025-12-01T00:00:00Z", finishedAt: *start}}}
  pod: {status: {conditions: [{type: Ready, status: "False", lastTransitionTime: "2026-01-01T01:00:00Z"}]}}
  events: {Unhealthy: Readiness probe failed}
- name: deadline spent on a pull
  custom: *late-job
  objects:
  - &pulling {kind: Event, metadata: {name: a}, involvedObject: &gone {kind: Pod, name: sums-x7k2p, uid: gone}, reason: Pulling, message: Pulling image "sums:1", lastTimestamp: *start}
- name: deadline mostly spent on a pull
  custom: *late-job
  objects: [*pulling, {kind: Event, metadata: {name: b}, involvedObject: *gone, reason: Pulled, lastTimestamp: "2026-01-01T00:00:48Z"}]
- name: deadline spent after a pull
  custom: *late-job
  objects: [*pulling, {kind: Event, metadata: {name: b}, involvedObject: *gone, reason: Pulled, lastTimestamp: *start}]
- name: workloads that share a word with the controller
  custom: {kind: Kiln, metadata: {name: one, deletionTimestamp: *deleted, finalizers: [kopf.zalando.org/marker], annotations: {raku-glaze-operator.kopf.dev/seen: "1"}}}
  objects:
  - {kind: Deployment, metadata: {name: raku-glaze-operator}, spec: {replicas: 0}}
  - {kind: Deployment, metadata: {name: glaze-operator}, spec: {replicas: 0}}
  - {kind: Deployment, metadata: {name: operator}, spec: {replicas: 0}}
- name: app that shares a word with a finalizer
  custom: {kind: ConfigMap, metadata: {name: one, deletionTimestamp: *deleted, finalizers: [backup.pottery.io/keep]}}
  objects: [{kind: Deployment, metadata: {name: pottery-blog}, spec: {replicas: 0}}]
- {name: unresolved placeholder, container: *crashing, log: "Error creating bean with name 'shop': Could not resolve placeholder 'DB_URL'"}
- {name: lock that was released, custom: {kind: Pod, metadata: *sums, spec: {nodeName: a}, status: {phase: Failed, containerStatuses: [{name: app, state: {terminated: {exitCode: 1}}}]}}, log: Successfully released change log lock}
- name: plain probe of a TLS port
  new: {container: {readinessProbe: {httpGet: {path: /, port: 8443}}}}
  container: *running
  events: {Unhealthy: "Readiness probe failed: HTTP probe failed with statuscode: 400"}
  log: client sent an HTTP request to an HTTPS server

# A temporary step is undone.
- {name: ten replicas that must stay apart, both: *apart, unscheduled: *not-apart, workload: {spec: {replicas: 10}}}
- name: host port with an unavailable replica
  both: *port
  unscheduled: *no-port
  forbidden: nodes
  workload: {spec: {replicas: 3}, status: {availableReplicas: 2}}
