# The mount is valid only in a privileged container, which the simulated one is not.
# expect: none
# flags: --only rollout
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: plugin}
spec:
  selector: {matchLabels: {app: plugin}}
  template:
    metadata: {labels: {app: plugin}}
    spec:
      containers:
      - name: plugin
        image: shop/plugin:1
        securityContext: {privileged: true}
        volumeMounts: [{name: pods, mountPath: /pods, mountPropagation: Bidirectional}]
      volumes: [{name: pods, hostPath: {path: /var/lib/kubelet/pods}}]
