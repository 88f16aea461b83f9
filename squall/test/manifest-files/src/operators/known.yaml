# What common operators create. The format is that of `operators` in squall.yaml.

# external-secrets/external-secrets, apis/externalsecrets/v1/externalsecret_types.go and
# pkg/controllers/externalsecret/externalsecret_controller_template.go
- group: external-secrets.io
  kind: ExternalSecret
  creates:
  - kind: Secret
    name: &target ['{/spec/target/name}', '{/metadata/name}']
    keys: ['{/spec/target/template/data}']
    if: [/spec/target/template/data]
    unless:
    - /spec/target/template/mergePolicy=Merge
    - /spec/target/template/templateFrom
    - /spec/target/creationPolicy=Merge
    - /spec/target/creationPolicy=CreateOrMerge
    - /spec/target/creationPolicy=None
    - /spec/target/manifest
    keptIf: &kept [/spec/target/creationPolicy=Orphan, /spec/target/creationPolicy=Merge, /spec/target/creationPolicy=CreateOrMerge]
  - kind: Secret
    name: *target
    if: [/spec/dataFrom, /spec/target/template/templateFrom, /spec/target/creationPolicy=Merge, /spec/target/creationPolicy=CreateOrMerge]
    unless: &none [/spec/target/creationPolicy=None, /spec/target/manifest]
    keptIf: *kept
  - kind: Secret
    name: *target
    keys: ['{/spec/data/*/secretKey}', '{/spec/target/template/data}']
    unless: *none
    keptIf: *kept

# external-secrets/external-secrets, apis/externalsecrets/v1/clusterexternalsecret_types.go
- group: external-secrets.io
  kind: ClusterExternalSecret
  creates:
  - kind: Secret
    name: &clusterTarget ['{/spec/externalSecretSpec/target/name}', '{/spec/externalSecretName}', '{/metadata/name}']
    keys: ['{/spec/externalSecretSpec/target/template/data}']
    if: [/spec/externalSecretSpec/target/template/data]
    unless:
    - /spec/externalSecretSpec/target/template/mergePolicy=Merge
    - /spec/externalSecretSpec/target/template/templateFrom
    - /spec/externalSecretSpec/target/creationPolicy=Merge
    - /spec/externalSecretSpec/target/creationPolicy=CreateOrMerge
    inAllNamespaces: true
    selectedBy: &selectors [/spec/namespaces, /spec/namespaceSelector, /spec/namespaceSelectors]
  - {kind: Secret, name: *clusterTarget, inAllNamespaces: true, selectedBy: *selectors}

# bitnami-labs/sealed-secrets, README.md
- group: bitnami.com
  kind: SealedSecret
  creates:
  - kind: Secret
    name: ['{/metadata/name}']
    if: &patches
    - /metadata/annotations/sealedsecrets.bitnami.com~1patch=true
    - /spec/template/metadata/annotations/sealedsecrets.bitnami.com~1patch=true
    keptIf: *patches
  - kind: Secret
    name: ['{/metadata/name}']
    keys: ['{/spec/encryptedData}', '{/spec/template/data}']
    keptIf: [/spec/template/metadata/annotations/sealedsecrets.bitnami.com~1skip-set-owner-references=true]

# cert-manager/cert-manager, pkg/apis/certmanager/v1/types_certificate.go. The Secret outlives its Certificate, unless
# the controller has the flag --enable-certificate-owner-ref (cmd/controller/app/options/options.go).
- group: cert-manager.io
  kind: Certificate
  creates:
  - {kind: Secret, name: ['{/spec/secretName}'], if: [/spec/keystores, /spec/additionalOutputFormats], keptIf: [/spec]}
  - {kind: Secret, name: ['{/spec/secretName}'], keys: [tls.crt, tls.key, ca.crt], keptIf: [/spec]}

# cloudnative-pg/cloudnative-pg, api/v1/cluster_types.go, api/v1/cluster_funcs.go, pkg/specs/secrets.go and
# pkg/reconciler/persistentvolumeclaim/build.go
- group: postgresql.cnpg.io
  kind: Cluster
  creates:
  - {kind: PersistentVolumeClaim, name: ['{/metadata/name}-1']}
  - {kind: Service, name: ['{/metadata/name}-rw'], ports: [5432]}
  - {kind: Service, name: ['{/metadata/name}-ro'], ports: [5432], unless: [/spec/managed/services/disabledDefaultServices/*=ro]}
  - {kind: Service, name: ['{/metadata/name}-r'], ports: [5432], unless: [/spec/managed/services/disabledDefaultServices/*=r]}
  - {kind: Service, name: ['{/spec/managed/services/additional/*/serviceTemplate/metadata/name}']}
  - kind: Secret
    name: ['{/metadata/name}-app']
    keys: &login [username, user, password, dbname, host, port, pgpass, uri, jdbc-uri, fqdn-uri, fqdn-jdbc-uri]
    unless: [/spec/bootstrap/*/secret/name]
  - kind: Secret
    name: ['{/metadata/name}-superuser']
    keys: *login
    if: [/spec/enableSuperuserAccess]
    unless: [/spec/superuserSecret/name]
  - {kind: Secret, name: ['{/metadata/name}-ca']}
  - {kind: Secret, name: ['{/metadata/name}-server']}
  - {kind: Secret, name: ['{/metadata/name}-replication']}

# prometheus-operator/prometheus-operator, the constant `governingServiceName`
- group: monitoring.coreos.com
  kind: Prometheus
  creates:
  - {kind: Service, name: [prometheus-operated], unless: [/spec/serviceName]}
