# What the model infers about a whole workload.
steps: [good]
cases:
- name: the role and the users are inferred
  observe: [role, has-users]
  cases:
  - {steps: [one-pod], expect: [Server, true]}
  - {steps: [one-pod, ["{port: 80,", "{name: promo, port: 80,"], {image: acme/consulting-site}], expect: [Server, true]}
  - {steps: [one-pod, {pod: "volumes: [{name: a, hostPath: {path: /uploads}}]"}], expect: [Singleton(Disk), true]}
  - {steps: [one-pod, {pod: "volumes: [{name: a, hostPath: {path: /etc/localtime}}]"}], expect: [Server, true]}
  - {steps: [{image: prom/node-exporter}], expect: [Worker, false]}
  - {steps: [{annotations: "squall.dev/singleton: 'true'"}], expect: [Singleton(Stated), true]}
  - steps: [one-pod, {container: "volumeMounts: [{name: a, mountPath: /var/lib/app}]"}, {pod: "volumes: [{name: a, emptyDir: {}}]"}]
    expect: [Singleton(LocalState), true]
  - {steps: [one-pod, {image: shop/orders-db}], expect: [Singleton(DataStore), true]}
  - {steps: [one-pod, ["targetPort: 8080", "targetPort: 27017"]], expect: [Singleton(DataStore), true]}
  - {steps: [stateful, {image: bitnami/kafka}], expect: [ReplicatedStore, true]}
  - steps: [["replicas: 3", "replicas: 1\nstrategy: {type: Recreate}"]]
    cases:
    - {expect: [Singleton(NoOverlap), true]}
    - {steps: [{permissions: [pods, watch]}], expect: [Singleton(NoOverlap), false]}
  - steps: [["{port: 80,", "{name: metrics, port: 80,"]]
    cases:
    - {expect: [Worker, false]}
    - {steps: [stateful, {image: etcd}], expect: [ReplicatedStore, false]}
    - {steps: [{annotations: "squall.dev/users: 'true'"}], expect: [Server, true]}
    - {steps: [one-pod, {permissions: ["pods, leases", "watch, update"]}], expect: ["Controller { elects_leader: true }", false]}
    - {steps: [one-pod, {permissions: [pods, "watch, update"]}], expect: [Singleton(NoLeaderElection), false]}

- name: the entry is the port that an Ingress names
  steps:
  - ["{port: 80, targetPort: 8080}", "{name: admin, port: 81}, {name: shop, port: 80, targetPort: 8080}"]
  - sibling: "name: logs, image: logs"
  - add: "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: a}, spec: {rules: [{host: '*.example.com',
      http: {paths: [{path: /cart, pathType: Prefix, backend: {service: {name: web, port: {name: shop}}}}]}}]}}"
  observe: [entry, main-container]
  expect: ["www.example.com:80/cart", web]

- name: a workload depends on the Services that its settings name
  steps:
  - instead-of-ports: $1
  - database
  - config-map: ["name: settings", "data: {url: 'db-0.db.default.svc:5432'}"]
  - secret: ["name: plain", "stringData: {URL: 'postgres://db:5432'}"]
  - secret: ["name: encoded", "data: {URL: cG9zdGdyZXM6Ly9kYjo1NDMy}"]
  - config-map: ["name: plain", "data: {COLOR: red}"]
  observe: [dependencies]
  cases:
  - expect: [1]
    cases:
    - with: ["env: [{name: URL, value: 'postgres://me:secret@db:5432/shop'}]"]
    - with: ["envFrom: [{configMapRef: {name: settings}}]"]
    - with: ["envFrom: [{secretRef: {name: plain}}]"]
    - with: ["envFrom: [{secretRef: {name: encoded}}]"]
    - with: ["envFrom: [{secretRef: {name: plain}}, {configMapRef: {name: plain}}]"]
    - with: ["env: [{name: URL, valueFrom: {secretKeyRef: {name: plain, key: URL}}}]"]
    - with: ["env: [{name: STORE, value: 'host=db user=me'}]"]
    - with: ["env: [{name: STORE, value: '<host>db</host>'}]"]
    - with: ["args: [sh, -c, 'until $(nslookup db); do sleep 1; done']"]
  - expect: []
    cases:
    - with: ["args: [--db, '0', db.other]"]
    - with: ["env: [{name: DB, value: none}]"]
    - with: ["env: [{name: DATA, value: /var/lib/db}]"]
    - with: ["env: [{name: URL, value: 'postgres://db:secret@elsewhere.example/db'}]"]
    - with: ["env: [{name: A, valueFrom: {secretKeyRef: {name: plain, key: OTHER, optional: true}}}]"]
    - with: ["envFrom: [{secretRef: {name: plain}}]\nenv: [{name: URL, value: none}]"]
    - with: ["envFrom: [{configMapRef: {name: plain}}]"]

- name: leader election is on only if a switch turns it on
  steps: [{instead-of-ports: $1}]
  observe: [leader-election]
  cases:
  - {with: ["args: [--leader-elect]"], expect: true}
  - {with: ["args: [--enable-leader-election, --debug=false]"], expect: true}
  - {with: ["args: [--disable-leader-election=false]"], expect: true}
  - {with: ["args: [sh, -c, 'manager --leader-elect --metrics=false']"], expect: true}
  - {with: ["args: [--leader-elect=false, --leader-elect=true]"], expect: true}
  - {with: ["env: [{name: ENABLE_LEADER_ELECTION, value: 'True'}]"], expect: true}
  - {with: ["args: [--leader-elect=false]"], expect: false}
  - {with: ["args: [--leader-elect, 'false']"], expect: false}
  - {with: ["args: [--disable-leader-election]"], expect: false}
  - {with: ["args: [--no-leader-elect]"], expect: false}
  - {with: ["args: [--leader-election-namespace=x, --leader-elect=false]"], expect: false}
  - {with: ["env: [{name: APP_LEADER_ELECTION_DISABLED, value: '1'}]"], expect: false}
  - {with: ["env: [{name: LEADER_ELECTION, value: 'off'}]"], expect: false}
  - {with: ["env: [{name: CONFIG, value: \"leaderElection:\\n  leaderElect: false\"}]"], expect: false}
  - {with: ["env: [{name: CONFIG, value: \"leaderElection:\\n  enabled: false\"}]"], expect: false}
  - {with: ["args: [--leader-election-namespace=x]"], expect: null}
  - {with: ["args: [--leader-elect-lease-duration=0s]"], expect: null}
  - {with: ["args: ['--leader-elect=$(ELECT)']"], expect: null}

- name: a SQLite URL counts wherever it is set
  steps: [one-pod, {instead-of-ports: $1}, {config-map: ["name: settings", "data: {URL: 'sqlite:///app.db'}"]}]
  observe: [role]
  expect: Singleton(LocalState)
  cases:
  - with: ["env: [{name: URL, value: 'sqlite:///app.db'}]"]
  - with: ["envFrom: [{configMapRef: {name: settings}}]"]

- name: a pod that a Service selects by mistake is no server
  steps: [{worker: "image: 'shop/web:1'"}, ["{name: w}", "{name: web-worker}"], ["{labels: {a: b", "{labels: {app: web, a: b"]]
  observe: [has-peers, roles]
  expect: [false, [Server, Worker]]

- name: the class of a claim follows the best evidence
  steps: [{pod: "volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]"}, {claim: ["name: data", $1]}]
  observe: [disk]
  with: ["storageClassName: fast"]
  cases:
  - {with: [], expect: Attached}
  - {expect: Attached}
  - {with: ["storageClassName: nfs-client"], expect: Shared}
  - {with: ["volumeName: elsewhere"], expect: Shared}
  - steps: [{add: "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast}, provisioner: rancher.io/local-path}"}]
    cases:
    - {expect: Local}
    - {cluster: {storageClasses: {fast: {volumes: zonal}}}, expect: Zonal}
  - cluster: {storageClasses: {fast: {volumes: zonal}}}
    steps:
    - add: "{apiVersion: v1, kind: PersistentVolume, metadata: {name: a}, spec: {storageClassName: fast,
        capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /a}}}"
    expect: Shared

- name: the edge has the stated profile, or the most demanding one of its routes
  observe: [edge]
  cases:
  - {expect: null}
  - {edge: aws-nlb, expect: null} # The project's edge is in front of exposed workloads only.
  - {steps: [node-port], expect: null}
  - {steps: [node-port], edge: aws-nlb, expect: [aws-nlb, known]}
  - {steps: [{annotations: "squall.dev/edge: gce"}], edge: aws-nlb, expect: [gce, known]}
  - {steps: [ingress], expect: [traefik, known]}
  - {steps: [route], expect: [envoy, assumed]}
  - {steps: [route, alb-ingress], expect: [aws-alb, known]}
  - {steps: [route, ["{name: public}", "{kind: Service, name: web}"]], expect: null}

- name: a load balancer needs a longer hook
  observe: [needed-hook]
  cases:
  - {expect: 5}
  - {steps: [alb-ingress], expect: 25}

- name: the default targets of GKE are an assumption only with a node port
  steps: [ingress, ["}, spec: {ingressClassName: traefik,", ", annotations: {kubernetes.io/ingress.class: gce}}, spec: {"]]
  observe: [edge-has-assumption]
  cases:
  - {steps: [node-port], expect: true}
  - {expect: false}

- name: routes to a wrong port break the edge
  steps: [ingress, ["{number: 80}", "{number: 8080}"], route, ["{name: web, port: 80}", "{name: web, port: 8080}"]]
  observe: [edge-is-broken]
  expect: true
