# == autoscaler
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: kubia, namespace: default, uid: h1, creationTimestamp: "2026-11-23T21:30:07Z"}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: kubia}
  minReplicas: 2
  maxReplicas: 10
  metrics:
  - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 80}}}
  - {type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 100Mi}}}
  - {type: ContainerResource, containerResource: {name: cpu, container: nodejs, target: {type: Utilization, averageUtilization: 50}}}
  - {type: Pods, pods: {metric: {name: requests}, target: {type: AverageValue, averageValue: 1k}}}
  - {type: Object, object: {metric: {name: hits}, describedObject: {kind: Ingress, name: shop}, target: {type: Value, value: 2k}}}
  - {type: Object, object: {metric: {name: hits}, describedObject: {kind: Ingress, name: shop}, target: {type: AverageValue, averageValue: "20"}}}
  - {type: External, external: {metric: {name: queue}, target: {type: Value, value: "30"}}}
  - {type: External, external: {metric: {name: queue}, target: {type: AverageValue, averageValue: "3"}}}
  behavior:
    scaleUp: {stabilizationWindowSeconds: 0, selectPolicy: Max, policies: [{type: Pods, value: 4, periodSeconds: 15}, {type: Percent, value: 100, periodSeconds: 15}]}
    scaleDown: {policies: [{type: Percent, value: 100, periodSeconds: 15}]}
status:
  currentReplicas: 3
  desiredReplicas: 4
  currentMetrics:
  - {type: Resource, resource: {name: cpu, current: {averageUtilization: 95, averageValue: 190m}}}
  - {type: Resource, resource: {name: memory, current: {averageValue: 64Mi}}}
  conditions:
  - {type: AbleToScale, status: "True", reason: ReadyForNewScale, message: recommended size matches current size}
# == claim
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-db-0
  namespace: default
  uid: p1
  labels: {app: db}
  finalizers: [kubernetes.io/pvc-protection]
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: fast
  volumeName: pvc-1
  volumeMode: Filesystem
  resources: {requests: {storage: 10Gi}}
  dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: last}
status:
  phase: Bound
  accessModes: [ReadOnlyMany, ReadWriteOnce]
  capacity: {storage: 12Gi}
  conditions:
  - {type: Resizing, status: "True", lastTransitionTime: "2026-11-23T21:30:07Z", reason: Asked, message: it grows}
---
apiVersion: v1
kind: Pod
metadata: {name: db-1, namespace: default}
spec: {containers: [], volumes: [{name: other, persistentVolumeClaim: {claimName: data-db-1}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: db-0, namespace: default}
spec: {containers: [], volumes: [{name: data, persistentVolumeClaim: {claimName: data-db-0}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: backup, namespace: default}
spec: {containers: [], volumes: [{name: data, persistentVolumeClaim: {claimName: data-db-0}}]}
# == config-map
apiVersion: v1
kind: ConfigMap
metadata: {name: settings, namespace: default, uid: c1, creationTimestamp: "2026-11-23T21:30:07Z", annotations: {note: "a"}}
data: {colour: green, lines: "one"}
# == cron-job
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly, namespace: default, uid: c1}
spec:
  schedule: 0 3 * * *
  timeZone: Asia/Seoul
  concurrencyPolicy: Forbid
  suspend: false
  successfulJobsHistoryLimit: 3
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      completions: 1
      activeDeadlineSeconds: 60
      template:
        spec:
          restartPolicy: OnFailure
          containers: [{name: report, image: "busybox:1.36"}]
status:
  lastScheduleTime: "2026-11-23T18:00:00Z"
  active:
  - {kind: Job, name: nightly-1}
  - {kind: Job, name: nightly-2}
# == daemon-set
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: agent
  namespace: default
  uid: d1
  annotations: {deprecated.daemonset.template.generation: "2"}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec:
      nodeSelector: {disk: ssd, zone: a}
      tolerations: [{operator: Exists}]
      containers: [{name: agent, image: "agent:v2"}]
status:
  desiredNumberScheduled: 3
  currentNumberScheduled: 3
  updatedNumberScheduled: 1
  numberAvailable: 2
  numberMisscheduled: 1
  numberReady: 2
---
apiVersion: v1
kind: Pod
metadata: {name: agent-x, namespace: default, labels: {app: agent}, ownerReferences: [{apiVersion: apps/v1, kind: DaemonSet, name: agent, uid: d1, controller: true}]}
status: {phase: Failed}
# == deployment
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kubia
  namespace: default
  uid: d1
  creationTimestamp: "2026-11-23T21:30:07Z"
  annotations:
    deployment.kubernetes.io/revision: "2"
    kubernetes.io/change-cause: ctl set image deployment kubia nodejs=luksa/kubia:v2 --record=true
spec:
  replicas: 3
  minReadySeconds: 10
  selector: {matchLabels: {app: kubia}}
  template:
    metadata: {labels: {app: kubia}}
    spec:
      containers:
      - {name: nodejs, image: "luksa/kubia:v2"}
status:
  replicas: 4
  updatedReplicas: 1
  readyReplicas: 3
  availableReplicas: 3
  unavailableReplicas: 1
  conditions:
  - {type: Available, status: "True", reason: MinimumReplicasAvailable}
  - {type: Progressing, status: "True", reason: ReplicaSetUpdated}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: kubia-59d857b444
  namespace: default
  creationTimestamp: "2026-11-23T21:30:07Z"
  ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: kubia, uid: d1, controller: true}]
spec:
  replicas: 3
  selector: {matchLabels: {app: kubia}}
  template:
    metadata: {labels: {app: kubia, pod-template-hash: 59d857b444}}
    spec:
      containers:
      - {name: nodejs, image: "luksa/kubia:v1"}
status: {replicas: 3}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: kubia-7d5c456ffc
  namespace: default
  creationTimestamp: "2026-11-23T21:34:07Z"
  ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: kubia, uid: d1, controller: true}]
spec:
  replicas: 1
  selector: {matchLabels: {app: kubia}}
  template:
    metadata: {labels: {app: kubia, pod-template-hash: 7d5c456ffc}}
    spec:
      containers:
      - {name: nodejs, image: "luksa/kubia:v2"}
status: {replicas: 1}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: a-stranger, namespace: default, creationTimestamp: "2026-11-23T21:30:00Z"}
spec: {replicas: 1, selector: {matchLabels: {app: kubia}}}
---
apiVersion: v1
kind: Event
metadata: {name: kubia.2, namespace: default}
type: Normal
reason: ScalingReplicaSet
message: Scaled up replica set kubia-7d5c456ffc from 0 to 1
firstTimestamp: "2026-11-23T21:34:07Z"
lastTimestamp: "2026-11-23T21:34:07Z"
count: 1
source: {component: deployment-controller}
---
apiVersion: v1
kind: Event
metadata: {name: kubia.1, namespace: default}
type: Warning
reason: ReplicaSetCreateError
message: "  Failed to create new replica set\n"
firstTimestamp: "2026-11-23T21:30:07Z"
lastTimestamp: "2026-11-23T21:32:07Z"
count: 3
reportingComponent: deployment-controller
# == job
apiVersion: batch/v1
kind: Job
metadata:
  name: migration
  namespace: default
  uid: j1
  labels: {app: shop}
  ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: nightly, uid: c1, controller: true}]
spec:
  parallelism: 2
  completions: 5
  completionMode: Indexed
  suspend: false
  backoffLimit: 6
  ttlSecondsAfterFinished: 100
  activeDeadlineSeconds: 600
  selector: {matchLabels: {batch.kubernetes.io/controller-uid: j1}}
  template:
    metadata: {labels: {batch.kubernetes.io/controller-uid: j1}}
    spec:
      restartPolicy: Never
      containers: [{name: migration, image: "shop:v1", command: [migrate]}]
status:
  startTime: "2026-11-23T21:30:07Z"
  completionTime: "2026-11-23T21:34:37Z"
  ready: 1
  active: 2
  succeeded: 3
  failed: 1
  completedIndexes: 0-2
# == node
apiVersion: v1
kind: Node
metadata:
  name: node-0
  labels: {kubernetes.io/hostname: node-0, node-role.kubernetes.io/worker: ""}
  creationTimestamp: "2026-11-23T21:27:26Z"
spec:
  unschedulable: true
  taints: [{key: node.kubernetes.io/unschedulable, effect: NoSchedule}, {key: a, value: b, effect: NoExecute}]
status:
  capacity: {cpu: "32", memory: 128Gi, pods: "110", ephemeral-storage: 200Gi}
  allocatable: {cpu: "32", memory: 128Gi, pods: "110", ephemeral-storage: 200Gi}
  addresses: [{type: InternalIP, address: 127.64.64.1}, {type: Hostname, address: node-0}]
  conditions:
  - {type: Ready, status: "True", reason: KubeletReady, message: kubelet is posting ready status, lastHeartbeatTime: "2026-11-23T21:27:26Z", lastTransitionTime: "2026-11-23T21:27:26Z"}
  nodeInfo: {osImage: Squall (simulated), operatingSystem: linux, architecture: amd64, kubeletVersion: v1.36.2-squall}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: node-0, namespace: kube-node-lease}
spec: {holderIdentity: node-0, renewTime: "2026-11-23T21:35:00.000000Z"}
---
apiVersion: v1
kind: Pod
metadata: {name: b, namespace: default, creationTimestamp: "2026-11-23T21:30:07Z"}
spec:
  containers:
  - {name: one, image: x, resources: {requests: {cpu: 500m, memory: 64Mi}, limits: {cpu: "2"}}}
  - {name: two, image: x, resources: {requests: {cpu: 1500m}}}
status: {phase: Running}
---
apiVersion: v1
kind: Pod
metadata: {name: a, namespace: default, creationTimestamp: "2026-11-23T21:35:00Z"}
spec: {containers: [{name: one, image: x}]}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata: {name: done, namespace: default}
status: {phase: Succeeded}
# == pod
apiVersion: v1
kind: Pod
metadata:
  name: kubia-59d857b444-47vn6
  namespace: default
  labels: {app: kubia}
  creationTimestamp: "2026-11-23T21:30:07Z"
  deletionTimestamp: "2026-11-23T21:35:02Z"
  deletionGracePeriodSeconds: 30
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: kubia-59d857b444, uid: r1, controller: true}]
spec:
  nodeName: node-1
  priority: 0
  serviceAccountName: default
  containers:
  - {name: nodejs, image: "luksa/kubia:v3", readinessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 1}}
  - {name: side, image: "luksa/kubia:v1"}
  - {name: new, image: "luksa/kubia:v1"}
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  readinessGates: [{conditionType: example.com/checked}]
  volumes:
  - {name: token, projected: {sources: [{serviceAccountToken: {path: token, expirationSeconds: 3607}}, {configMap: {name: kube-root-ca.crt}}, {downwardAPI: {}}]}}
status:
  phase: Running
  hostIP: 127.64.65.1
  podIP: 127.64.65.2
  podIPs: [{ip: 127.64.65.2}]
  qosClass: BestEffort
  startTime: "2026-11-23T21:30:08Z"
  conditions:
  - {type: Ready, status: "False"}
  containerStatuses:
  - name: nodejs
    ready: false
    restartCount: 0
    containerID: squall://1
    imageID: docker.io/luksa/kubia@sha256:0
    state: {running: {startedAt: "2026-11-23T21:30:09Z"}}
  - name: side
    ready: false
    restartCount: 2
    state: {waiting: {reason: CrashLoopBackOff}}
    lastState: {terminated: {exitCode: 1, reason: Error, startedAt: "2026-11-23T21:30:09Z", finishedAt: "2026-11-23T21:31:09Z"}}
# == replica-set
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: kubia-59d857b444
  namespace: default
  uid: r1
  labels: {app: kubia, pod-template-hash: 59d857b444}
  annotations: {deployment.kubernetes.io/revision: "1"}
  ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: kubia, uid: d1, controller: true}]
spec:
  replicas: 3
  selector:
    matchLabels: {app: kubia, pod-template-hash: 59d857b444}
  template:
    metadata:
      labels: {app: kubia, pod-template-hash: 59d857b444}
      annotations: {note: checked}
    spec:
      serviceAccountName: kubia
      nodeSelector: {disk: ssd}
      initContainers:
      - {name: wait, image: "luksa/kubia:v1", command: [sh, -c, "sleep 1"]}
      containers:
      - name: nodejs
        image: luksa/kubia:v1
        ports: [{containerPort: 8080, name: http}, {containerPort: 9090}]
        env:
        - {name: PLAIN, value: "1"}
        - {name: FROM_SECRET, valueFrom: {secretKeyRef: {name: keys, key: a}}}
        - {name: FROM_MAP, valueFrom: {configMapKeyRef: {name: settings, key: b, optional: true}}}
        - {name: FROM_FIELD, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: status.podIP}}}
        resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: "1"}}
        readinessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 1}
        livenessProbe: {tcpSocket: {port: http}, initialDelaySeconds: 5}
        startupProbe: {exec: {command: [cat, /tmp/ready]}}
        volumeMounts: [{name: data, mountPath: /data, subPath: x}, {name: settings, mountPath: /config, readOnly: true}]
      volumes:
      - {name: data, emptyDir: {}}
      - {name: settings, configMap: {name: settings}}
status:
  replicas: 2
  conditions:
  - {type: ReplicaFailure, status: "True", reason: FailedCreate}
---
apiVersion: v1
kind: Pod
metadata: {name: a, namespace: default, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: x, uid: r1, controller: true}]}
status: {phase: Running}
---
apiVersion: v1
kind: Pod
metadata: {name: b, namespace: default, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: x, uid: r1, controller: true}]}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata: {name: a-strangers, namespace: default, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: other, uid: r2, controller: true}]}
status: {phase: Running}
# == service
apiVersion: v1
kind: Service
metadata: {name: kubia, namespace: default}
spec:
  type: LoadBalancer
  selector: {app: kubia}
  clusterIP: 127.64.0.7
  clusterIPs: [127.64.0.7]
  ipFamilies: [IPv4]
  ipFamilyPolicy: SingleStack
  ports:
  - {name: http, port: 80, targetPort: 8080, nodePort: 30123}
  - {name: other, port: 90, targetPort: other}
status: {loadBalancer: {ingress: [{ip: 127.64.16.7, ipMode: VIP}]}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: kubia-x, namespace: default}
addressType: IPv4
ports: [{name: http, port: 8080, protocol: TCP}]
endpoints:
- {addresses: [127.64.64.2], conditions: {ready: true}}
- {addresses: [127.64.65.2]}
- {addresses: [127.64.66.9], conditions: {ready: false}}
- {addresses: [127.64.66.2], conditions: {ready: true}}
- {addresses: [127.64.66.3], conditions: {ready: true}}
# == stateful-set
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: db
  namespace: default
  uid: s1
  creationTimestamp: "2026-11-23T21:30:07Z"
  labels: {app: db}
spec:
  replicas: 3
  serviceName: db
  selector: {matchLabels: {app: db}}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1, maxUnavailable: 2}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
      - name: mysql
        image: mysql:8
        volumeMounts: [{name: data, mountPath: /var/lib/mysql}]
      volumes: [{name: backup, persistentVolumeClaim: {claimName: backup, readOnly: true}}]
  volumeClaimTemplates:
  - metadata: {name: data, labels: {app: db, tier: data}}
    spec: {accessModes: [ReadWriteOnce, ReadOnlyMany], storageClassName: fast, resources: {requests: {storage: 10Gi}}}
  - metadata: {name: logs, annotations: {note: small}}
    spec: {accessModes: [ReadWriteOnce], resources: {limits: {storage: 1Gi}}}
status: {replicas: 2}
---
apiVersion: v1
kind: Pod
metadata: {name: db-0, namespace: default, labels: {app: db}, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: s1, controller: true}]}
status: {phase: Running}
---
apiVersion: v1
kind: Pod
metadata: {name: db-1, namespace: default, labels: {app: db}, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: s1, controller: true}]}
status: {phase: Pending}
