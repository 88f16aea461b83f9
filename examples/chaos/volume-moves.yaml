name: volume-moves
title: A ReadWriteOnce volume moves to another node while the controller-manager is killed
explain: |
  A Deployment stores its data in a volume that only one node can use at a time. An update starts a pod on another node
  while the old pod is still terminating. The new pod must wait until the old node has released the volume, even though
  the leading controller-manager is killed in between and its successor has to find out which node holds the volume.
mutant: share-volumes
arms:
- name: move
  steps:
  - apply:
    - apiVersion: storage.k8s.io/v1
      kind: StorageClass
      metadata: {name: disk}
      provisioner: ebs.csi.aws.com
      volumeBindingMode: WaitForFirstConsumer
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: store}
      spec:
        selector: {matchLabels: {app: store}}
        strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 1}}
        template:
          metadata: {labels: {app: store}}
          spec:
            affinity:
              podAntiAffinity:
                requiredDuringSchedulingIgnoredDuringExecution:
                - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: store}}}
            terminationGracePeriodSeconds: 120
            containers:
            - name: store
              image: luksa/kubia:v1
              lifecycle: {preStop: {sleep: {seconds: 100}}}
              volumeMounts: [{name: data, mountPath: /data}]
            volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
  - await: {rolledOut: {deployment: store}}
  - fault: {kill: controller-leader}
    name: killed
    when: {pods: {image: "luksa/kubia:v2", active: 1}}
    for: 3s
  - ctl: set image deployment store store=luksa/kubia:v2
  - await: {rolledOut: {deployment: store, image: "luksa/kubia:v2"}}
  expect:
  - that: {rolledOut: {deployment: store, image: "luksa/kubia:v2"}}
    stays: 3s
  - that: {pods: {labels: {app: store}, active: 1, ready: 1}}
    stays: 3s
