
# A finding that rests on an assumption, such as how an app reacts to SIGTERM, is only advice. With "error", it fails the test.
assumptions: advice

# Facts about apps, by workload name.
apps:
#  web:
#    startsIn: 20s       # time until it listens
#    onSigterm: finish   # immediate, finish, linger, delay, drain or ignore
#    singleton: true     # two pods must never run at once
#    users: false        # its Services carry no user traffic
#    traffic: {path: /api/items, longestRequest: 30s}

# The ingress controller or load balancer, if the manifests do not show it.
edge:
#  profile: ingress-nginx

# The Pod Security level of namespaces that the manifests do not label.
podSecurity:
#  "*": baseline
#  shop: restricted

# Your nodes and storage classes. "squall test --read-cluster" fills this in.
cluster:
#  nodes:
#  - {count: 3, allocatable: {cpu: 4, memory: 16Gi}, free: {cpu: 1, memory: 4Gi}}
#  storageClasses:
#    standard: {volumes: attached, default: true}   # attached, zonal, local or shared

# Findings that you have decided to accept.
ignore:
#- rule: min-ready
#  workload: web
#  reason: A canary catches versions that crash.
