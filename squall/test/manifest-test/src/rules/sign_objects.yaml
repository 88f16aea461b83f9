# The objects that the rows of signs_of_versions.txt and signs_of_changes.txt may name. FIELDS stands for the text after the name.
claim: |
  {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
     spec: {accessModes: [FIELDS], resources: {requests: {storage: 1Gi}}}}
service: |
  {apiVersion: v1, kind: Service, metadata: {FIELDS}, spec: {selector: {a: b}, ports: [{port: 80}]}}
role: |
  {apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: app},
     rules: [{apiGroups: ['*'], resources: [FIELDS], verbs: [watch, update]}]}
  ---
  {apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: app},
     roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: app},
     subjects: [{kind: ServiceAccount, name: app}]}
egress: |
  {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: all},
     spec: {podSelector: {}, egress: [{FIELDS}]}}
ingress: |
  {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: in},
     spec: {podSelector: {}, ingress: [{FIELDS}]}}
deny: |
  {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny},
     spec: {podSelector: {}, FIELDS}}
cilium: |
  {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: all}, spec: {FIELDS}}
route: |
  {apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web},
     spec: {hostnames: [a.test], FIELDS}}
gateway: |
  {apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: edge},
     spec: {listeners: [{name: http, port: 80, FIELDS}]}}
webhook: |
  {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration,
     metadata: {name: web, annotations: {FIELDS}}, webhooks: [{name: web.a.test, sideEffects: None,
     admissionReviewVersions: [v1], clientConfig: {service: {namespace: default, name: web}}}]}
certificate: |
  {apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: web}, spec: {dnsNames: [FIELDS]}}
cluster-role: |
  {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: app},
     rules: [{apiGroups: ['*'], resources: [FIELDS], verbs: [patch]}]}
config: |
  {apiVersion: v1, kind: ConfigMap, metadata: {name: c}, data: {FIELDS}}
job: |
  {apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, spec: {template: {spec: {
     restartPolicy: Never, containers: [{name: job, image: 'shop/app:2',
     volumeMounts: [{name: data, mountPath: /data}]}],
     volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}, FIELDS}}
worker: |
  {apiVersion: apps/v1, kind: Deployment, metadata: {name: worker}, spec: {selector: {matchLabels: {a: c}},
     template: {metadata: {labels: {a: c}}, spec: {terminationGracePeriodSeconds: 600,
     containers: [{name: worker, image: 'shop/app:1', FIELDS}]}}}}
hook: |
  {apiVersion: batch/v1, kind: Job, metadata: {name: hook, annotations: {helm.sh/hook: pre-upgrade}},
     spec: {template: {spec: {restartPolicy: Never, containers: [{name: job, image: 'shop/job:1'}]}}, FIELDS}}
