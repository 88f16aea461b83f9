# Writes, with the results that kube-apiserver 1.36.3 gave. `src/kinds/strategy_tests.rs` replays them.
#
# Each step is a merge patch: `create` of the `base`, `status` and `approval` of the stored status, and any other step
# of the stored object. A case without a `create` step first creates the base. The `result` belongs to the last step. It is
# the list of errors, or else some fields of the stored object by JSON pointer, with null for a missing field.
apiVersion: v1
kind: Pod
base: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}
cases:
- case: amounts are rounded
  steps:
  - create: {spec: {containers: [{name: a, image: a, resources: {limits: {cpu: 1500u}}}]}}
  result:
    /spec/containers/0/resources: {"limits": {"cpu": "2m"}, "requests": {"cpu": "2m"}}
- case: invalid image name
  steps:
  - create: {spec: {containers: [{name: a, image: UPPER}, {name: b, image: "Host:50/a_b"}]}}
  result:
    /spec/containers/0/imagePullPolicy: "IfNotPresent"
    /spec/containers/1/imagePullPolicy: "Always"
- case: gated fields
  steps:
  - create: {spec: {schedulingGroup: {}, volumes: [{name: v, projected: {sources: [{podCertificate: {}}]}}]}}
  result:
    /spec/schedulingGroup: null
    /spec/volumes/0/projected/sources: [{}]
- case: AppArmor annotation
  steps:
  - create: {metadata: {annotations: {container.apparmor.security.beta.kubernetes.io/a: localhost/p}}}
  result:
    /spec/containers/0/securityContext: {"appArmorProfile": {"type": "Localhost", "localhostProfile": "p"}}
- case: update after debugging
  steps:
  - ephemeralcontainers: {spec: {ephemeralContainers: [{name: d, image: d}]}}
  - update: {metadata: {labels: {a: b}}}
  result:
    /metadata/generation: 2
- case: ephemeral container with a subpath
  steps:
  - ephemeralcontainers: {spec: {ephemeralContainers: [{name: d, image: d, volumeMounts: [{subPath: s}]}]}}
  result:
  - spec.ephemeralContainers[0].volumeMounts[0].mountPath Required
  - spec.ephemeralContainers[0].volumeMounts[0].name NotFound
  - spec.ephemeralContainers[0].volumeMounts[0].name Required
  - spec.ephemeralContainers[0].volumeMounts[0].subPath Forbidden
- case: omitted priority
  steps:
  - update: {spec: {priority: null, preemptionPolicy: null}}
  result:
    /spec/priority: 0
    /spec/preemptionPolicy: "PreemptLowerPriority"
- case: another node
  steps:
  - create: {spec: {nodeName: a}}
  - update: {spec: {nodeName: b}}
  result:
  - spec Forbidden
- case: omitted status fields
  steps:
  - status: {observedGeneration: 1}
  - status: {observedGeneration: null, qosClass: null, podIP: 10.0.0.1}
  result:
    /status/observedGeneration: 1
    /status/qosClass: "BestEffort"
    /status/podIPs: [{"ip": "10.0.0.1"}]
- case: invalid status
  steps:
  - status: {qosClass: Guaranteed, podIP: a, hostIPs: [{ip: 10.0.0.1}], conditions: [{type: a b}]}
  result:
  - status.conditions[0].Type Invalid
  - status.hostIPs[0].ip Invalid
  - status.podIPs[0] Invalid
  - status.qosClass Invalid
- case: unknown claims
  steps:
  - status: {resourceClaimStatuses: [{name: c}], extendedResourceClaimStatus: {requestMappings: [{}]}}
  result:
  - status.extendedResourceClaimStatus.requestMappings[0].containerName Invalid
  - status.extendedResourceClaimStatus.requestName Invalid
  - status.extendedResourceClaimStatus.resourceClaimName Required
  - status.resourceClaimStatuses[0].name Invalid
- case: invalid container status
  steps:
  - status: {containerStatuses: [{name: a, user: {linux: {uid: -1}}, allocatedResourcesStatus: [{resources: [{}]}]}]}
  result:
  - status.containerStatuses[0].allocatedResourcesStatus[0].name Invalid
  - status.containerStatuses[0].allocatedResourcesStatus[0].resources[0].health NotSupported
  - status.containerStatuses[0].user.linux.uid Invalid
- case: nominated after binding
  steps:
  - create: {spec: {nodeName: a}}
  - status: {nominatedNodeName: b}
  result:
  - status.nominatedNodeName Forbidden
- case: terminated container runs again
  steps:
  - status: {containerStatuses: [{name: a, state: {terminated: {exitCode: 1}}}]}
  - status: {containerStatuses: [{name: a, state: {running: {}}}]}
  result:
  - status.containerStatuses[0].state Forbidden
---
apiVersion: apps/v1
kind: Deployment
base: {spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a,
  image: a}]}}}}
cases:
- case: invalid counts
  steps:
  - status: {collisionCount: 2}
  - status: {collisionCount: 1, observedGeneration: -1, terminatingReplicas: -1}
  result:
  - status.collisionCount Invalid
  - status.observedGeneration Invalid
  - status.terminatingReplicas Invalid
---
apiVersion: v1
kind: ReplicationController
base: {spec: {template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}}
cases:
- case: more ready than replicas
  steps:
  - status: {readyReplicas: 1}
  result:
  - status.readyReplicas Invalid
---
apiVersion: apps/v1
kind: StatefulSet
base: {spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a,
  image: a}]}}}}
cases:
- case: invalid counts
  steps:
  - status: {replicas: 1, updatedReplicas: 2, availableReplicas: 1}
  result:
  - status.availableReplicas Invalid
  - status.updatedReplicas Invalid
- case: invalid selector
  steps:
  - create: {spec: {selector: {matchLabels: {a: /}}}}
  result:
  - spec.selector Invalid
  - spec.selector.matchLabels Invalid
---
apiVersion: apps/v1
kind: DaemonSet
base: {spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a,
  image: a}]}}}}
cases:
- case: invalid selector
  steps:
  - create: {spec: {selector: {matchLabels: {a: /}}}}
  result:
  - spec.selector.matchLabels Invalid
- case: collision count is removed
  steps:
  - status: {collisionCount: 0}
  - status: {collisionCount: null}
  result:
  - status.collisionCount Invalid
---
apiVersion: batch/v1
kind: Job
base: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}
cases:
- case: labels come from the template
  steps:
  - create: {metadata: {name: labelled}}
  result:
    /metadata/labels/job-name: "labelled"
- case: only marked as complete
  steps:
  - status: {active: 1, conditions: [{type: Complete, status: "True"}]}
  result:
  - status.active Invalid
  - status.completionTime Required
  - status.conditions Invalid
  - status.startTime Required
- case: fails properly
  steps:
  - status: {startTime: "2026-01-01T00:00:00Z", conditions: [{type: FailureTarget, status: "True"}]}
  - status: {conditions: [{type: FailureTarget, status: "True"}, {type: Failed, status: "True"}]}
  result:
    /status/conditions/1/type: "Failed"
- case: history is rewritten
  steps:
  - status: {failed: 1, succeeded: 1, startTime: "2026-01-01T00:00:00Z"}
  - status: {failed: 0, succeeded: 0, startTime: null, ready: 1}
  result:
  - status.failed Invalid
  - status.ready Invalid
  - status.startTime Invalid
  - status.succeeded Invalid
- case: indexes overlap
  steps:
  - create: {spec: {completionMode: Indexed, completions: 9, backoffLimitPerIndex: 1}}
  - status: {completedIndexes: "0,2-4", failedIndexes: "1,4"}
  result:
  - status.failedIndexes Invalid
- case: indexes alternate
  steps:
  - create: {spec: {completionMode: Indexed, completions: 9, backoffLimitPerIndex: 1}}
  - status: {completedIndexes: "0,2-4", failedIndexes: "1,5"}
  result:
    /status/failedIndexes: "1,5"
- case: suspended with a new hostname
  steps:
  - create: {spec: {suspend: true}}
  - update: {spec: {template: {spec: {hostname: h}}}}
  result:
  - spec.template.spec Invalid
---
apiVersion: v1
kind: Service
base: {spec: {ports: [{port: 80}]}}
cases:
- case: headless without a selector
  steps:
  - create: {spec: {clusterIP: None}}
  result:
    /spec/ipFamilies: ["IPv4", "IPv6"]
    /spec/ipFamilyPolicy: "RequireDualStack"
- case: omitted policy is kept
  steps:
  - create: {spec: {ipFamilyPolicy: PreferDualStack}}
  - update: {spec: {ipFamilyPolicy: null}}
  result:
    /spec/ipFamilyPolicy: "PreferDualStack"
- case: two families in a single stack
  steps:
  - create: {spec: {ipFamilies: [IPv4, IPv6]}}
  result:
  - spec.ipFamilyPolicy Invalid
- case: only the list of addresses
  steps:
  - create: {spec: {clusterIPs: [None]}}
  result:
  - spec.clusterIPs Invalid
- case: becomes an external name
  steps:
  - update: {spec: {type: ExternalName, externalName: a.b}}
  result:
    /spec/internalTrafficPolicy: null
    /spec/ipFamilies: null
- case: class changes
  steps:
  - create: {spec: {type: LoadBalancer}}
  - update: {spec: {loadBalancerClass: a}}
  result:
  - spec.loadBalancerClass Invalid
- case: default IP mode
  steps:
  - create: {spec: {type: LoadBalancer}}
  - status: {loadBalancer: {ingress: [{ip: 192.0.2.1}]}}
  result:
    /status/loadBalancer/ingress: [{"ip": "192.0.2.1", "ipMode": "VIP"}]
- case: status of another type
  steps:
  - status: {loadBalancer: {ingress: [{ip: 192.0.2.1}]}}
  result:
  - status.loadBalancer.ingress Forbidden
---
apiVersion: networking.k8s.io/v1
kind: Ingress
base: {spec: {rules: [{host: a}]}}
cases:
- case: address and hostname are swapped
  steps:
  - status: {loadBalancer: {ingress: [{ip: a, hostname: 192.0.2.1}]}}
  result:
  - status.loadBalancer.ingress[0].hostname Invalid
  - status.loadBalancer.ingress[0].ip Invalid
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
base: {addressType: IPv4, endpoints: [{addresses: [10.0.0.1], deprecatedTopology: {a: /}}]}
cases:
- case: label changes
  steps:
  - update: {metadata: {labels: {a: b}}}
  result:
    /metadata/generation: 2
    /endpoints/0/deprecatedTopology: null
- case: invalid node hint
  steps:
  - create: {endpoints: [{addresses: [10.0.0.1], hints: {forNodes: [{}]}}]}
  result:
  - endpoints[0].hints.forNodes[0].name Invalid
---
apiVersion: v1
kind: Node
base: {spec: {podCIDR: 10.0.0.0/24, configSource: {}}}
cases:
- case: defaults
  steps:
  - status: {capacity: {cpu: 1u}}
  result:
    /spec/podCIDRs: ["10.0.0.0/24"]
    /spec/configSource: null
    /status/allocatable: {"cpu": "1m"}
- case: invalid status
  steps:
  - status: {addresses: [{address: a}, {address: a}], declaredFeatures: [B, A, a]}
  result:
  - status.addresses[1] Duplicate
  - status.declaredFeatures[1] Invalid
  - status.declaredFeatures[2] Invalid
---
apiVersion: v1
kind: Namespace
base: {}
cases:
- case: terminating without deletion
  steps:
  - status: {phase: Terminating}
  result:
  - status.Phase Invalid
---
apiVersion: v1
kind: ServiceAccount
base: {}
cases:
- case: secret reference
  steps:
  - create: {secrets: [{name: a, namespace: b}]}
  result:
    /secrets: [{"name": "a"}]
---
apiVersion: v1
kind: Secret
base: {}
cases:
- case: empty SSH key
  steps:
  - create: {type: kubernetes.io/ssh-auth, data: {ssh-privatekey: ""}}
  result:
  - data[ssh-privatekey] Required
---
apiVersion: coordination.k8s.io/v1
kind: Lease
base: {}
cases:
- case: gated fields
  steps:
  - create: {spec: {strategy: a, preferredHolder: b}}
  result:
    /spec: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
base: {}
cases:
- case: invalid status
  steps:
  - status: {expectedPods: -1, conditions: [{type: A, reason: a b}]}
  result:
  - status.conditions[0].lastTransitionTime Required
  - status.conditions[0].reason Invalid
  - status.conditions[0].status NotSupported
  - status.expectedPods Invalid
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
base: {spec: {maxReplicas: 2}}
cases:
- case: target in the core group
  steps:
  - create: {spec: {scaleTargetRef: {apiVersion: v1, kind: ReplicationController, name: a}}}
  result:
    /spec/minReplicas: 1
---
apiVersion: events.k8s.io/v1
kind: Event
base: {eventTime: "2026-01-01T00:00:00.000000Z", type: Normal, action: A, reason: R, reportingController: c,
  reportingInstance: i}
cases:
- case: legacy fields
  steps:
  - create: {eventTime: null, type: Other, deprecatedCount: 1}
  result:
  - count Invalid
  - eventTime Required
  - type Invalid
- case: note changes
  steps:
  - update: {note: other, series: {count: 1}}
  result:
  - message Invalid
  - series.count Invalid
  - series.lastObservedTime Required
---
apiVersion: v1
kind: PersistentVolumeClaim
base: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
cases:
- case: unknown data source
  steps:
  - create: {spec: {dataSource: {kind: Other, name: a}}}
  result:
    /spec/dataSource: null
    /spec/dataSourceRef: null
- case: omitted reference
  steps:
  - create: {spec: {dataSource: {kind: PersistentVolumeClaim, name: a}}}
  - update: {spec: {dataSourceRef: null}}
  result:
    /spec/dataSourceRef/name: "a"
- case: data sources differ
  steps:
  - create: {spec: {dataSource: {apiGroup: g, kind: K, name: a}, dataSourceRef: {apiGroup: g, kind: K, name: b}}}
  result:
  - spec Invalid
- case: class annotation is added
  steps:
  - update: {metadata: {annotations: {volume.beta.kubernetes.io/storage-class: a}}}
  result:
  - metadata.annotations.volume.beta.kubernetes.io/storage-class Invalid
- case: invalid status
  steps:
  - status: {capacity: {storage: "-1"}, allocatedResources: {cpu: "1"}, allocatedResourceStatuses: {storage: a}}
  result:
  - status.allocatedResourceStatuses NotSupported
  - status.allocatedResources NotSupported
  - status.capacity[storage] Invalid
---
apiVersion: v1
kind: PersistentVolume
base: {spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /a}}}
cases:
- case: empty status
  steps:
  - status: {phase: null, lastPhaseTransitionTime: null}
  result:
    /status/phase: "Pending"
    /status/lastPhaseTransitionTime: "<time>"
- case: node affinity is removed
  steps:
  - create: {spec: {nodeAffinity: {required: {nodeSelectorTerms: [{}]}}}}
  - update: {spec: {nodeAffinity: null}}
  result:
  - nodeAffinity Invalid
- case: invalid iSCSI source
  steps:
  - create: {spec: {hostPath: null, iscsi: {iqn: a, secretRef: {}}}}
  result:
  - spec.iscsi.iqn Invalid
  - spec.iscsi.secretRef.name Required
  - spec.iscsi.targetPortal Required
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
base: {provisioner: a}
cases:
- case: empty topology
  steps:
  - update: {allowedTopologies: [{}]}
  result:
  - allowedTopologies[0].matchLabelExpressions Duplicate
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
base: {}
cases:
- case: spec changes
  steps:
  - update: {spec: {podInfoOnMount: true, preventPodSchedulingIfMissing: true}}
  result:
    /metadata/generation: 1
    /spec/preventPodSchedulingIfMissing: null
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttachment
base: {spec: {attacher: a, nodeName: a, source: {persistentVolumeName: a}}}
cases:
- case: created as attached
  steps:
  - create: {status: {attached: true}}
  result:
    /status: {"attached": false}
---
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
base: {spec: {signerName: a.b/c, usages: [any], request:
  LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHTE1EOENBUUF3RERFS01BZ0dBMVVFQXd3QllUQXFNQVVHQXl0bGNBTWhBTVdIT0YwVVF2TG1QZnJ4dHNWZgpnT2FaUHE4QVJQQTFlT0dhdUwzS0ZEMXdvQUF3QlFZREsyVndBMEVBOXBnS2xDR28rKzRpMERpZDBpeXlyaS93CnZiMDNFR1BKZHJNa1hlbW95N0hta0dtRG0zOFJrZXVTd2VtOTdIZVhXVVlMRHFEeE50Tnh4QjFWcjFvbUJBPT0KLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==}}
cases:
- case: approved
  steps:
  - approval: {conditions: [{type: Approved, status: "True"}]}
  result:
    /status/conditions/0/lastUpdateTime: "<time>"
    /status/conditions/0/lastTransitionTime: "<time>"
- case: approved through the status
  steps:
  - status: {conditions: [{type: Approved, status: "True"}]}
  result:
  - status.conditions Forbidden
- case: approved and denied
  steps:
  - approval: {conditions: [{type: Approved, status: "False"}, {type: Denied, status: "True"}]}
  result:
  - status.conditions Invalid
  - status.conditions[0].status NotSupported
- case: approval is withdrawn
  steps:
  - approval: {conditions: [{type: Approved, status: "True"}]}
  - status: {conditions: null, certificate: YQ==}
  result:
  - status.certificate Invalid
  - status.conditions Forbidden
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
base: {spec: {devices: {requests: [{name: r, exactly: {deviceClassName: c}}]}}}
cases:
- case: used without an allocation
  steps:
  - status: {reservedFor: [{name: a}], devices: [{driver: d, pool: p, device: a, networkData: {ips: [a]}}]}
  result:
  - status.devices[0] Invalid
  - status.devices[0].networkData.ips[0] Invalid
  - status.reservedFor Forbidden
  - status.reservedFor[0].resource Required
  - status.reservedFor[0].uid Required
- case: invalid allocation
  steps:
  - status: {allocation: {devices: {results: [{request: other, shareID: a, bindingConditions: [a]}]}}}
  result:
  - status.allocation.devices.results[0].bindingFailureConditions Invalid
  - status.allocation.devices.results[0].device Invalid
  - status.allocation.devices.results[0].driver Required
  - status.allocation.devices.results[0].pool Required
  - status.allocation.devices.results[0].request Invalid
  - status.allocation.devices.results[0].shareID Invalid
- case: deallocated
  steps:
  - status: {allocation: {devices: {results: [{request: r, driver: d, pool: p, device: a}]}}}
  - status: {devices: [{driver: d, pool: p, device: a}]}
  - status: {allocation: null}
  result:
    /status: {}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
base: {spec: {driver: d, allNodes: true, pool: {name: p, resourceSliceCount: 1}}}
cases:
- case: invalid device
  steps:
  - create: {spec: {devices: [{name: a, nodeName: a, attributes: {a-b: {version: 1.02.3}}, consumesCounters: [{}]}]}}
  result:
  - spec.devices[0] Invalid
  - spec.devices[0].attributes Invalid
  - spec.devices[0].attributes[a-b].version Invalid
  - spec.devices[0].consumesCounters[0].counterSet Required
  - spec.devices[0].consumesCounters[0].counters Required
- case: invalid request policies
  steps:
  - create: {spec: {devices: [{name: a, allowMultipleAllocations: true, capacity: {a: {value: 4, requestPolicy:
      {default: 2, validRange: {min: 1, max: 5, step: 2}}}, b: {value: 4, requestPolicy: {default: 2, validValues: [5,
      1]}}}}]}}
  result:
  - spec.devices[0].capacity[a].requestPolicy.validRange.max Invalid
  - spec.devices[0].capacity[a].requestPolicy.validRange.step Invalid
  - spec.devices[0].capacity[b].requestPolicy.validValues Invalid
  - spec.devices[0].capacity[b].requestPolicy.validValues[0] Invalid
  - spec.devices[0].capacity[b].requestPolicy.validValues[1] Invalid
---
apiVersion: v1
kind: ResourceQuota
base: {}
cases:
- case: scope of claims
  steps:
  - create: {spec: {scopes: [VolumeAttributesClass], hard: {requests.storage: 1u}}}
  result:
    /spec/hard: {"requests.storage": "1m"}
- case: invalid status
  steps:
  - status: {used: {other: "1"}}
  result:
  - status.used[other] Invalid
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
base: {metadata: {name: as.b.c}, spec: {group: b.c, scope: Cluster, names: {plural: as, kind: A}}}
cases:
- case: root constraint with a status
  steps:
  - create: {spec: {versions: [{name: v1, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type:
      object, minProperties: 1}}}]}}
  result:
  - spec.validation.openAPIV3Schema Invalid
