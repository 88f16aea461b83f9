# The names of what runs in a cluster beside the apps: controllers, load balancers and storage.
# `topics.rs` says what each list means.

routeKinds:
  source: APIs of Kubernetes, Contour, Traefik, OpenShift, Gateway API, the AWS Load Balancer Controller and Istio
  items: [APIService, HTTPProxy, IngressRoute, Route, TCPRoute, TLSRoute, TargetGroupBinding, VirtualService]
nginxNamespaces:
  source: naming convention
  items: [ingress-nginx, nginx-ingress]
traefikNamespaces:
  source: naming convention
  items: [traefik, traefik-system]
envoyNamespaces:
  source: naming convention
  items: [envoy-gateway-system, istio-ingress, projectcontour]
controllerPeers:
  source: naming convention
  items: [ambassador, apisix, balancer, edge, emissary, gateway, infra, istio, kube-system, nginx, proxy, router]
watchingBalancers:
  source: names of the projects
  items: [cilium, kube-vip, metallb, purelb, tailscale]
readinessGates:
  source: readiness gates of the AWS Load Balancer Controller and of GKE
  items: [target-health., cloud.google.com/load-balancer-neg-ready]
reloaderAnnotations:
  source: annotations of stakater/Reloader and wave-k8s/wave
  items: [reloader.stakater.com/, wave.pusher.com/]
nodeGroupLabels:
  source: naming convention
  items: [kubernetes.io/, pool, group, karpenter]
nodeAutoscalers:
  source: labels and taints of Karpenter and Cluster Autoscaler
  items: [karpenter.sh/, cluster-autoscaler, ClusterAutoscaler]
sharedVolumes:
  source: names of the drivers
  items: [nfs, efs, cephfs, gluster, smb, cifs, azurefile, azure-file, file.csi, blob, filestore, fsx, s3, gcsfuse,
    juicefs, seaweedfs, lustre, manila]
localVolumes:
  source: names of the drivers; naming convention
  items: [local, hostpath, host-path, no-provisioner, lvm, zfs, directpv, manual]
zonalVolumes:
  source: names of the drivers of AWS, Google Cloud and Azure
  items: [ebs.csi, aws-ebs, pd.csi, gce-pd, disk.csi.azure, azure-disk]
