"""Creates a Deployment over gRPC, and watches it until its pods are available.

It needs the stubs and the directory `creds` that docs/guides/grpc.md describes.
"""

from pathlib import Path

import grpc
from squall_proto import api_v1_pb2 as api
from squall_proto.api_v1_pb2_grpc import ObjectsStub
from squall_proto.kubernetes.apps_v1_pb2 import Deployment

creds = Path("creds")
tls = grpc.ssl_channel_credentials(
    root_certificates=(creds / "ca.crt").read_bytes(),
    private_key=(creds / "client.key").read_bytes(),
    certificate_chain=(creds / "client.crt").read_bytes(),
)
# The cluster is on this machine, but no_proxy rarely lists its address.
no_proxy = [("grpc.enable_http_proxy", 0)]
objects = ObjectsStub(grpc.secure_channel((creds / "address").read_text(), tls, no_proxy))
deployments = api.Resource(group="apps", version="v1", plural="deployments", namespace="default")

deployment = Deployment()
deployment.metadata.name = "shop"
deployment.spec.replicas = 3
deployment.spec.selector.matchLabels["app"] = "shop"
deployment.spec.template.metadata.labels["app"] = "shop"
deployment.spec.template.spec.containers.add(name="shop", image="luksa/kubia:v1")

create = api.CreateRequest(resource=deployments)
create.manifest.object.Pack(deployment, type_url_prefix="type.squall.dev/")
objects.Create(create, timeout=15)

watch = api.WatchRequest(resource=deployments, field_selector="metadata.name=shop")
for event in objects.Watch(watch, timeout=60):
    event.object.Unpack(deployment)
    print(f"{deployment.status.availableReplicas} of {deployment.spec.replicas} pods are available")
    if deployment.status.availableReplicas == deployment.spec.replicas:
        break
