# Well-known images. `images.rs` says what each field means.
# A repository matches exactly, in any registry or mirror, so these facts count as known.

# The first match applies, so each entry is complete, and a variant precedes its image.
images:
# Web servers and proxies.
- names: [nginx, nginx/nginx]
  behavior: finish
  signal: SIGQUIT
  ports: [80]
  role: proxy
  shell: lean
  state: none
  neverExits: true
  user: root
  needsSetuid: true
  writes: [/var/cache/nginx, /var/run]
  source: nginx/docker-nginx, Dockerfile templates; nginx/nginx, src/os/unix/ngx_process_cycle.c; docker-library/docs,
    nginx/content.md
- names: [nginxinc/nginx-unprivileged]
  programs: [nginx]
  behavior: finish
  signal: SIGQUIT
  ports: [8080]
  role: proxy
  shell: lean
  state: none
  neverExits: true
  user: '101'
  writes: [/tmp]
  source: nginx/docker-nginx-unprivileged, Dockerfile templates
- {names: [bitnami/nginx, bitnamilegacy/nginx], state: none, neverExits: true, source: 'bitnami/charts, bitnami/nginx'}
- names: [httpd]
  programs: [httpd-foreground]
  behavior: finish
  signal: SIGWINCH
  ports: [80]
  role: proxy
  shell: lean
  state: none
  user: root
  source: docker-library/httpd, 2.4/Dockerfile; apache/httpd, mpm_common.h and prefork.c
- names: [haproxy]
  behavior: finish
  behaviorInTcpMode: linger
  signal: SIGUSR1
  role: proxy
  shell: lean
  state: none
  neverExits: true
  user: haproxy
  source: docker-library/haproxy, Dockerfile and docker-entrypoint.sh; haproxy/haproxy, doc/configuration.txt
- names: [traefik/whoami]
  behavior: immediate
  ports: [80]
  shell: none
  user: root
  source: traefik/whoami, Dockerfile and Go files
- names: [traefik]
  behavior: finish
  timeoutSeconds: 10
  ports: [80]
  role: proxy
  shell: busyBox
  user: root
  source: traefik/traefik-library-image, tmpl/alpine; traefik/traefik, pkg/server/server.go
- names: [envoyproxy/envoy, envoyproxy/envoy-distroless]
  programs: [envoy]
  behavior: immediate
  ports: [10000]
  role: proxy
  shell: present
  state: none
  neverExits: true
  source: envoyproxy/envoy, distribution/docker/Dockerfile-envoy and the server's handler of SIGTERM
- names: [caddy]
  behavior: finish
  ports: [80, 443]
  role: proxy
  shell: busyBox
  user: root
  source: caddyserver/caddy-docker, 2.11/alpine; caddyserver/caddy, sigtrap_posix.go
- names: [oauth2-proxy/oauth2-proxy]
  ports: [4180]
  role: proxy
  noShellSince: [7, 6]
  shell: present
  neverExits: true
  source: oauth2-proxy/oauth2-proxy, Dockerfile
- names: [brancz/kube-rbac-proxy, kubebuilder/kube-rbac-proxy]
  role: proxy
  noShellSince: [0, 6]
  shell: present
  source: brancz/kube-rbac-proxy, Dockerfile and CHANGELOG.md
- names: [cloud-sql-connectors/cloud-sql-proxy]
  behavior: immediate
  role: backend
  shell: none
  neverExits: true
  source: GoogleCloudPlatform/cloud-sql-proxy, Dockerfile and the definitions of its flags
- names: [cloudsql-docker/gce-proxy]
  programs: [cloud_sql_proxy]
  behavior: immediate
  role: backend
  noShellSince: [1, 17]
  shell: present
  neverExits: true
  source: GoogleCloudPlatform/cloud-sql-proxy, documentation of version 1
- names: [alloydb-connectors/alloydb-auth-proxy]
  behavior: immediate
  role: backend
  shell: none
  neverExits: true
  source: GoogleCloudPlatform/alloydb-auth-proxy, the definitions of its flags
- names: [edoburu/pgbouncer, bitnami/pgbouncer, bitnamilegacy/pgbouncer, cloudnative-pg/pgbouncer]
  neverExits: true
  source: edoburu/docker-pgbouncer and bitnami/containers, Dockerfile; cloudnative-pg/pgbouncer-containers,
    entrypoint.sh
- names: [istio/proxyv2, istio-release/proxyv2]
  programs: [pilot-agent]
  neverExits: true
  source: istio/istio, pilot/docker/Dockerfile.proxyv2

# Data stores.
# From version 8, the entry point of Redis stays root if it lacks CAP_SETUID.
- names: [redis]
  since: 8
  programs: [redis-server]
  behavior: immediate
  ports: [6379]
  shell: lean
  state: store
  neverExits: true
  user: root
  data: [{path: /data, settings: [dir]}]
  source: redis/docker-library-redis, Dockerfile and docker-entrypoint.sh
- names: [redis]
  programs: [redis-server]
  behavior: immediate
  ports: [6379]
  shell: lean
  state: store
  neverExits: true
  user: root
  needsSetuid: true
  data: [{path: /data, settings: [dir]}]
  volumes: [/data]
  source: redis/docker-library-redis, Dockerfile and docker-entrypoint.sh
- names: [valkey/valkey]
  programs: [valkey-server]
  state: store
  user: root
  needsSetuid: true
  data: [{path: /data, settings: [dir]}]
  source: valkey-io/valkey-container, Dockerfile.template and docker-entrypoint.sh
- names: [memcached]
  behavior: immediate
  ports: [11211]
  shell: present
  state: store
  neverExits: true
  user: memcache
  source: docker-library/memcached, Dockerfile; memcached/memcached, memcached.c
- names: [bitnami/redis, bitnamilegacy/redis]
  programs: [redis-server]
  state: store
  neverExits: true
  source: bitnami/charts, bitnami/redis
- names: [bitnami/memcached, bitnamilegacy/memcached]
  state: store
  neverExits: true
  source: bitnami/charts, bitnami/memcached
# POSTGRES_HOST_AUTH_METHOD replaces the password only if its value is `trust`.
- names: [postgres]
  since: 18
  behavior: immediate
  signal: SIGINT
  ports: [5432]
  shell: present
  state: store
  user: root
  needsSetuid: true
  data: [{path: '/var/lib/postgresql/{version}/docker', settings: [PGDATA]}]
  volumes: [/var/lib/postgresql]
  refusedMount: /var/lib/postgresql/data
  hasVersionedData: true
  writes: [/var/run/postgresql]
  needsOneOf: [POSTGRES_PASSWORD, POSTGRES_HOST_AUTH_METHOD]
  initialVariables: [POSTGRES_PASSWORD, POSTGRES_USER, POSTGRES_DB, POSTGRES_INITDB_ARGS, POSTGRES_HOST_AUTH_METHOD]
  source: docker-library/postgres, Dockerfile-debian.template and docker-entrypoint.sh; postgres/postgres, the checks of
    the data directory
- names: [postgres]
  behavior: immediate
  signal: SIGINT
  ports: [5432]
  shell: present
  state: store
  user: root
  needsSetuid: true
  data: [{path: /var/lib/postgresql/data, settings: [PGDATA]}]
  volumes: [/var/lib/postgresql/data]
  needsOwnDirectory: true
  hasVersionedData: true
  writes: [/var/run/postgresql]
  needsOneOf: [POSTGRES_PASSWORD, POSTGRES_HOST_AUTH_METHOD]
  initialVariables: [POSTGRES_PASSWORD, POSTGRES_USER, POSTGRES_DB, POSTGRES_INITDB_ARGS, POSTGRES_HOST_AUTH_METHOD]
  source: docker-library/postgres, Dockerfile-debian.template and docker-entrypoint.sh; postgres/postgres, the checks of
    the data directory
- names: [postgis/postgis, pgvector/pgvector]
  since: 18
  programs: [postgres]
  user: root
  needsSetuid: true
  data: [{path: '/var/lib/postgresql/{version}/docker', settings: [PGDATA]}]
  volumes: [/var/lib/postgresql]
  refusedMount: /var/lib/postgresql/data
  hasVersionedData: true
  writes: [/var/run/postgresql]
  needsOneOf: [POSTGRES_PASSWORD, POSTGRES_HOST_AUTH_METHOD]
  initialVariables: [POSTGRES_PASSWORD, POSTGRES_USER, POSTGRES_DB, POSTGRES_INITDB_ARGS, POSTGRES_HOST_AUTH_METHOD]
  source: postgis/docker-postgis, Dockerfile.template; pgvector/pgvector, Dockerfile; both build on postgres
- names: [postgis/postgis, pgvector/pgvector]
  programs: [postgres]
  user: root
  needsSetuid: true
  data: [{path: /var/lib/postgresql/data, settings: [PGDATA]}]
  volumes: [/var/lib/postgresql/data]
  needsOwnDirectory: true
  hasVersionedData: true
  writes: [/var/run/postgresql]
  needsOneOf: [POSTGRES_PASSWORD, POSTGRES_HOST_AUTH_METHOD]
  initialVariables: [POSTGRES_PASSWORD, POSTGRES_USER, POSTGRES_DB, POSTGRES_INITDB_ARGS, POSTGRES_HOST_AUTH_METHOD]
  source: postgis/docker-postgis, Dockerfile.template; pgvector/pgvector, Dockerfile; both build on postgres
- names: [bitnami/postgresql, bitnamilegacy/postgresql]
  programs: [postgres]
  state: store
  user: '1001'
  data: [{path: /bitnami/postgresql/data, settings: [POSTGRESQL_DATA_DIR, PGDATA, POSTGRESQL_VOLUME_DIR]}]
  volumes: [/bitnami/postgresql, /docker-entrypoint-initdb.d, /docker-entrypoint-preinitdb.d]
  hasVersionedData: true
  initialVariables: [POSTGRESQL_PASSWORD, POSTGRESQL_POSTGRES_PASSWORD, POSTGRESQL_USERNAME, POSTGRESQL_DATABASE,
    POSTGRES_PASSWORD, POSTGRES_POSTGRES_PASSWORD, POSTGRES_USER, POSTGRES_DB]
  source: bitnami/containers, Dockerfile and libpostgresql.sh; bitnami/charts, bitnami/postgresql
- names: [timescale/timescaledb-ha]
  programs: [postgres]
  user: postgres
  data: [{path: /home/postgres/pgdata/data, settings: [PGDATA]}]
  needsOneOf: [POSTGRES_PASSWORD, POSTGRES_HOST_AUTH_METHOD]
  initialVariables: [POSTGRES_PASSWORD, POSTGRES_USER, POSTGRES_DB, POSTGRES_INITDB_ARGS, POSTGRES_HOST_AUTH_METHOD]
  source: timescale/timescaledb-docker-ha, Dockerfile and docker-entrypoint.sh
- names: [mysql]
  programs: [mysqld]
  behavior: immediate
  ports: [3306]
  shell: present
  state: store
  user: root
  needsSetuid: true
  data: [{path: /var/lib/mysql, settings: [datadir]}]
  volumes: [/var/lib/mysql]
  writes: [/var/run/mysqld]
  needsOneOf: [MYSQL_ROOT_PASSWORD, MYSQL_ALLOW_EMPTY_PASSWORD, MYSQL_RANDOM_ROOT_PASSWORD]
  refusedValues: {MYSQL_USER: root}
  initialVariables: [MYSQL_ROOT_PASSWORD, MYSQL_ROOT_HOST, MYSQL_DATABASE, MYSQL_USER, MYSQL_PASSWORD]
  source: docker-library/mysql, 8.4/Dockerfile.oracle and docker-entrypoint.sh
- names: [mariadb]
  programs: [mariadbd, mysqld]
  state: store
  user: root
  needsSetuid: true
  data: [{path: /var/lib/mysql, settings: [datadir]}]
  volumes: [/var/lib/mysql]
  writes: [/var/run/mysqld]
  needsOneOf: [MARIADB_ROOT_PASSWORD, MARIADB_ROOT_PASSWORD_HASH, MARIADB_ALLOW_EMPTY_ROOT_PASSWORD,
    MARIADB_RANDOM_ROOT_PASSWORD, MYSQL_ROOT_PASSWORD, MYSQL_ALLOW_EMPTY_PASSWORD, MYSQL_RANDOM_ROOT_PASSWORD]
  initialVariables: [MARIADB_ROOT_PASSWORD, MARIADB_ROOT_HOST, MARIADB_DATABASE, MARIADB_USER, MARIADB_PASSWORD,
    MYSQL_ROOT_PASSWORD, MYSQL_ROOT_HOST, MYSQL_DATABASE, MYSQL_USER, MYSQL_PASSWORD]
  source: MariaDB/mariadb-docker, 11.4/Dockerfile and docker-entrypoint.sh
- names: [bitnami/mysql, bitnamilegacy/mysql]
  programs: [mysqld]
  state: store
  data: [{path: /bitnami/mysql/data, settings: [datadir]}]
  source: bitnami/charts, bitnami/mysql/values.yaml
- names: [bitnami/mariadb, bitnamilegacy/mariadb]
  programs: [mariadbd, mysqld]
  state: store
  data: [{path: /bitnami/mariadb/data, settings: [datadir]}]
  source: bitnami/charts, bitnami/mariadb/values.yaml
- names: [mongo]
  programs: [mongod]
  behavior: immediate
  ports: [27017]
  shell: present
  state: store
  user: root
  needsSetuid: true
  data: [{path: /data/db, settings: [dbpath], pathWithFlag: {configsvr: /data/configdb}}]
  volumes: [/data/db, /data/configdb]
  initialVariables: [MONGO_INITDB_ROOT_USERNAME, MONGO_INITDB_ROOT_PASSWORD, MONGO_INITDB_DATABASE]
  source: docker-library/mongo, Dockerfile and docker-entrypoint.sh
- names: [bitnami/mongodb, bitnamilegacy/mongodb]
  programs: [mongod]
  state: store
  data: [{path: /bitnami/mongodb/data/db, settings: [dbpath]}]
  source: bitnami/charts, bitnami/mongodb/values.yaml
- names: [rabbitmq]
  programs: [rabbitmq-server]
  behavior: immediate
  ports: [5672]
  shell: present
  state: store
  user: root
  needsSetuid: true
  data: [{path: /var/lib/rabbitmq/mnesia, settings: [RABBITMQ_MNESIA_DIR, RABBITMQ_MNESIA_BASE]}]
  volumes: [/var/lib/rabbitmq]
  quorumProbes: [check_running, check_local_alarms, check_port_connectivity, node_health_check, local-alarms]
  startsAlone: true
  hostNameOverride: RABBITMQ_NODENAME
  initialVariables: [RABBITMQ_DEFAULT_USER, RABBITMQ_DEFAULT_PASS, RABBITMQ_DEFAULT_VHOST]
  source: docker-library/rabbitmq, Dockerfile and docker-entrypoint.sh; rabbitmq/rabbitmq-server, the health check
    commands; rabbitmq/rabbitmq-website, docs/clustering.md, configure.md and relocate.md; docker-library/docs,
    rabbitmq/content.md
- names: [bitnami/rabbitmq, bitnamilegacy/rabbitmq]
  programs: [rabbitmq-server]
  state: store
  quorumProbes: [check_running, check_local_alarms, check_port_connectivity, node_health_check, local-alarms]
  startsAlone: true
  source: bitnami/charts, bitnami/rabbitmq/templates/statefulset.yaml; rabbitmq/rabbitmq-server, the health check
    commands; rabbitmq/rabbitmq-website, docs/clustering.md
- names: [clickhouse/clickhouse-server]
  state: store
  user: root
  data: [{path: /var/lib/clickhouse, settings: [path]}]
  volumes: [/var/lib/clickhouse]
  source: ClickHouse/ClickHouse, docker/server/Dockerfile.ubuntu and entrypoint.sh
- names: [cassandra]
  state: store
  user: root
  needsSetuid: true
  data: [{path: /var/lib/cassandra/data}]
  volumes: [/var/lib/cassandra]
  source: docker-library/cassandra, Dockerfile.template and docker-entrypoint.sh; apache/cassandra, cassandra.yaml
# Early 8.x images, such as 8.5, give the user by name.
- names: [elasticsearch, elasticsearch/elasticsearch]
  since: 8
  programs: [eswrapper]
  state: store
  user: '1000'
  data: [{path: /usr/share/elasticsearch/data, settings: [path.data]}]
  source: elastic/dockerfiles, elasticsearch/Dockerfile of 8.8 to 9.1; elastic/elasticsearch, elasticsearch.yml
- names: [elasticsearch, elasticsearch/elasticsearch]
  programs: [eswrapper]
  state: store
  user: root
  data: [{path: /usr/share/elasticsearch/data, settings: [path.data]}]
  source: elastic/dockerfiles, elasticsearch/Dockerfile of 7.17; elastic/elasticsearch, elasticsearch.yml
- names: [opensearchproject/opensearch]
  state: store
  user: '1000'
  data: [{path: /usr/share/opensearch/data, settings: [path.data]}]
  source: opensearch-project/opensearch-build, opensearch.al2023.dockerfile; opensearch-project/OpenSearch,
    opensearch.yml
- names: [etcd, coreos/etcd, bitnami/etcd, bitnamilegacy/etcd]
  state: store
  data: [{settings: [data-dir, ETCD_DATA_DIR]}]
  quorumProbes: [health, readyz]
  source: etcd-io/etcd, etcdhttp/health.go and the documentation of its flags
- names: [etcd-development/etcd]
  data: [{settings: [data-dir, ETCD_DATA_DIR]}]
  quorumProbes: [health, readyz]
  source: etcd-io/etcd, etcdhttp/health.go and the documentation of its flags
# A mounted zoo.cfg overrides the variables. If that file has no `dataLogDir`, the transaction log is in `dataDir`.
- names: [zookeeper]
  programs: [zkServer.sh]
  state: store
  user: root
  needsSetuid: true
  data:
  - {path: /data, settings: [dataDir, ZOO_DATA_DIR]}
  - {path: /datalog, settings: [dataLogDir, dataDir, ZOO_DATA_LOG_DIR]}
  volumes: [/data, /datalog, /logs]
  quorumProbes: [status]
  source: 31z4/zookeeper-docker, Dockerfile and docker-entrypoint.sh; apache/zookeeper, bin/zkServer.sh and the
    administrator's guide
- names: [bitnami/zookeeper, bitnamilegacy/zookeeper]
  programs: [zkServer.sh]
  state: store
  quorumProbes: [status]
  source: bitnami/charts, bitnami/zookeeper; apache/zookeeper, bin/zkServer.sh
- names: [confluentinc/cp-zookeeper]
  state: store
  user: appuser
  data:
  - {path: /var/lib/zookeeper/data, settings: [dataDir]}
  - {path: /var/lib/zookeeper/log, settings: [dataLogDir, dataDir]}
  volumes: [/var/lib/zookeeper/data, /var/lib/zookeeper/log, /etc/zookeeper/secrets]
  quorumProbes: [status]
  source: confluentinc/kafka-images, zookeeper/Dockerfile.ubi8 and zookeeper/include of 7.6; apache/zookeeper,
    bin/zkServer.sh
- names: [consul]
  data: [{settings: [data-dir, data_dir]}]
  quorumProbes: [status/leader]
  source: hashicorp/consul-helm, templates/server-statefulset.yaml; bitnami/charts, bitnami/consul
- names: [hashicorp/consul]
  state: store
  data: [{settings: [data-dir, data_dir]}]
  quorumProbes: [status/leader]
  source: hashicorp/consul-helm, templates/server-statefulset.yaml; bitnami/charts, bitnami/consul
- names: [cockroachdb/cockroach]
  state: store
  data: [{path: /cockroach/cockroach-data, settings: [store]}]
  quorumProbes: [ready=1]
  source: cockroachdb/cockroach, cloud/kubernetes/cockroachdb-statefulset.yaml
- names: [minio/minio, bitnami/minio, bitnamilegacy/minio]
  state: store
  quorumProbes: [health/cluster]
  source: minio/minio, docs/metrics/healthcheck/README.md
- names: [apache/kafka]
  state: store
  user: appuser
  data: [{settings: [KAFKA_LOG_DIRS, log.dirs]}]
  volumes: [/var/lib/kafka/data, /etc/kafka/secrets, /mnt/shared/config]
  needsOwnDirectory: true
  source: apache/kafka, docker/jvm/Dockerfile and parseTopicPartitionName
- names: [confluentinc/cp-kafka]
  state: store
  data: [{path: /var/lib/kafka/data, settings: [KAFKA_LOG_DIRS, log.dirs]}]
  volumes: [/var/lib/kafka/data, /etc/kafka/secrets]
  needsOwnDirectory: true
  portVariable: KAFKA_PORT
  source: confluentinc/kafka-images, kafka/Dockerfile.ubi9 and configure; apache/kafka, parseTopicPartitionName
- names: [couchdb, apache/couchdb]
  user: root
  needsSetuid: true
  data: [{path: /opt/couchdb/data, settings: [database_dir]}]
  volumes: [/opt/couchdb/data]
  source: apache/couchdb-docker, 3.4.3/Dockerfile and docker-entrypoint.sh
- names: [neo4j]
  user: root
  needsSetuid: true
  data: [{path: /data, settings: [NEO4J_server_directories_data, server.directories.data]}]
  volumes: [/data, /logs]
  source: neo4j/docker-neo4j, the Dockerfiles and docker-entrypoint.sh of version 5
- names: [qdrant/qdrant]
  data: [{path: /qdrant/storage, settings: [QDRANT__STORAGE__STORAGE_PATH, storage_path]}]
  source: qdrant/qdrant, docs/QUICK_START.md and config/config.yaml
- names: [getmeili/meilisearch]
  data: [{path: /meili_data/data.ms, settings: [db-path, MEILI_DB_PATH]}]
  source: meilisearch/meilisearch, Dockerfile and option.rs
- names: [mssql/server]
  data: [{path: /var/opt/mssql/data, settings: [MSSQL_DATA_DIR]}]
  source: Microsoft's documentation on configuring SQL Server containers
- names: [bitnami/cassandra, bitnamilegacy/cassandra, bitnami/elasticsearch, bitnamilegacy/elasticsearch, bitnami/kafka,
    bitnamilegacy/kafka, bitnami/valkey, bitnamilegacy/valkey]
  state: store
  source: bitnami/charts, Chart.yaml of each chart
- {names: [hashicorp/vault], state: store, source: 'hashicorp/vault, Dockerfile'}
- {names: [openbao/openbao], programs: [bao], state: store, source: 'openbao/openbao, Dockerfile'}
- {names: [influxdb, nats], state: store, source: 'docker-library/docs, content.md of each image'}

# Applications.
- names: [tomcat]
  programs: [catalina.sh]
  behavior: immediate
  ports: [8080]
  shell: present
  user: root
  source: docker-library/tomcat, Dockerfile; apache/tomcat, StandardService.java
- names: [php, wordpress]
  tag: fpm
  programs: [php-fpm]
  behavior: immediate
  signal: SIGQUIT
  ports: [9000]
  shell: present
  user: root
  source: docker-library/php, Dockerfile-linux.template, which sets no process_control_timeout
- names: [php]
  tag: apache
  programs: [apache2-foreground]
  behavior: finish
  signal: SIGWINCH
  ports: [80]
  shell: present
  user: root
  source: docker-library/php, Dockerfile-linux.template; apache/httpd, mpm_common.h and prefork.c
- names: [wordpress]
  programs: [apache2-foreground]
  behavior: finish
  signal: SIGWINCH
  ports: [80]
  shell: present
  source: docker-library/wordpress, latest/php8.3/apache/Dockerfile; apache/httpd, mpm_common.h and prefork.c
- names: [grafana/grafana]
  programs: [run.sh]
  behavior: finish
  ports: [3000]
  shell: present
  state: local
  user: '472'
  data: [{path: /var/lib/grafana, settings: [GF_PATHS_DATA]}]
  source: grafana/grafana, Dockerfile, packaging/docker/run.sh and the shutdown of its HTTP server
- names: [prom/prometheus, prometheus/prometheus]
  ports: [9090]
  shell: busyBox
  state: local
  user: nobody
  data: [{path: /prometheus, settings: [storage.tsdb.path], pathWithArguments: /prometheus/data}]
  volumes: [/prometheus]
  source: prometheus/prometheus, Dockerfile and cmd/prometheus/main.go
- {names: [prom/pushgateway, prometheus/pushgateway], state: local, source: 'prometheus/pushgateway, README.md'}
- names: [coredns/coredns]
  behavior: finish
  timeoutSeconds: 5
  ports: [53]
  shell: none
  source: coredns/coredns, Dockerfile and core/dnsserver/server.go
- names: [stefanprodan/podinfo]
  behavior: delay
  delaySeconds: 3
  noDelayWith: --level=debug
  ports: [9898]
  shell: busyBox
  user: app
  source: stefanprodan/podinfo, Dockerfile and pkg/signals/shutdown.go
- names: [jenkins/jenkins]
  state: local
  user: jenkins
  data: [{path: /var/jenkins_home, settings: [JENKINS_HOME]}]
  volumes: [/var/jenkins_home]
  source: jenkinsci/docker, debian/Dockerfile
- names: [sonatype/nexus3]
  programs: [nexus]
  user: nexus
  data: [{path: /nexus-data}]
  volumes: [/nexus-data]
  source: sonatype/docker-nexus3, Dockerfile
- names: [vaultwarden/server]
  programs: [start.sh, vaultwarden]
  user: root
  data: [{path: /data, settings: [DATA_FOLDER]}]
  volumes: [/data]
  source: dani-garcia/vaultwarden, docker/Dockerfile.debian and .env.template
- names: [louislam/uptime-kuma]
  data: [{path: /app/data, settings: [DATA_DIR, data-dir]}]
  source: louislam/uptime-kuma, compose.yaml and server/database.js
- {names: [dexidp/dex], state: local, source: 'dexidp/dex, config.docker.yaml'}
- {names: [gitea/gitea], state: local, source: 'go-gitea/gitea, docker/root/etc/s6/gitea/setup'}
- {names: [keycloak/keycloak], state: local, source: 'keycloak/keycloak, docs/guides/server/db.adoc'}
- {names: [actualbudget/actual-server], portVariable: ACTUAL_PORT, source: 'actualbudget/actual, load-config.js'}
- {names: [gotenberg/gotenberg], portVariable: API_PORT, source: 'gotenberg/gotenberg, issue 1200'}
- names: [confluentinc/cp-schema-registry]
  portVariable: SCHEMA_REGISTRY_PORT
  source: confluentinc/schema-registry-images, schema-registry/include/etc/confluent/docker/configure
- {names: [mher/flower], portVariable: FLOWER_PORT, source: 'mher/flower, flower/command.py as quoted in issue 738'}
- names: [immich-app/immich-server]
  portVariable: IMMICH_PORT
  source: immich-app/immich, server/src/dtos/env.dto.ts
- {names: [paperless-ngx/paperless-ngx], portVariable: PAPERLESS_PORT, source: 'paperless-ngx/paperless-ngx, issue 264'}
- {names: [apache/superset], portVariable: SUPERSET_PORT, source: 'apache/superset, docker/entrypoints/run-server.sh'}
- {names: [vllm/vllm-openai], portVariable: VLLM_PORT, source: 'vllm-project/vllm, issue 34199'}

# Agents and exporters.
- {names: [grafana/alloy], neverExits: true, source: 'grafana/alloy, Dockerfile'}
- {names: [grafana/promtail], neverExits: true, source: 'grafana/loki, clients/cmd/promtail/Dockerfile'}
- {names: [jimmidyson/configmap-reload], neverExits: true, source: 'jimmidyson/configmap-reload, README.md'}
- {names: [beats/filebeat, elastic/filebeat], neverExits: true, source: 'elastic/beats, filebeat-daemonset.yaml'}
- {names: [fluent/fluent-bit], neverExits: true, source: 'fluent/fluent-bit, dockerfiles/Dockerfile'}
- {names: [fluentd, fluent/fluentd], neverExits: true, source: 'fluent/fluentd-docker-image, v1.16/alpine/Dockerfile'}
- names: [jaegertracing/jaeger-agent]
  programs: [agent-linux]
  neverExits: true
  source: jaegertracing/jaeger, cmd/agent/Dockerfile
- names: [otel/opentelemetry-collector, otel/opentelemetry-collector-contrib,
    opentelemetry-collector-releases/opentelemetry-collector,
    opentelemetry-collector-releases/opentelemetry-collector-contrib]
  programs: [otelcol, otelcol-contrib]
  neverExits: true
  source: open-telemetry/opentelemetry-collector-releases, Dockerfile of each distribution
- names: [prom/statsd-exporter, prometheus/statsd-exporter]
  programs: [statsd_exporter]
  neverExits: true
  source: prometheus/statsd_exporter, Dockerfile
- {names: [telegraf], neverExits: true, source: 'docker-library/docs, telegraf/content.md'}
- {names: [timberio/vector], neverExits: true, source: 'vectordotdev/vector, distribution/docker/debian/Dockerfile'}
- names: [kube-state-metrics/kube-state-metrics, nginx/nginx-prometheus-exporter, oliver006/redis_exporter,
    prom/blackbox-exporter, prom/mysqld-exporter, prom/node-exporter, prometheus/blackbox-exporter,
    prometheus/mysqld-exporter, prometheus/node-exporter, prometheuscommunity/postgres-exporter]
  isExporter: true
  source: prometheus-community/helm-charts, Chart.yaml and values.yaml of each exporter

# Base images. What these do on a signal depends on the code that they run.
- names: [node, python]
  shell: lean
  user: root
  source: nodejs/docker-node, Dockerfile; docker-library/python, Dockerfile
- names: [alpine, busybox, debian, ubuntu]
  user: root
  startsShell: true
  source: alpinelinux/docker-alpine and docker-library/busybox, Dockerfile; docker-library/repo-info, repos/debian and
    repos/ubuntu

servers:
- names: [gunicorn]
  behavior: finish
  timeoutSeconds: 30
  ports: [8000]
  source: benoitc/gunicorn, gunicorn/arbiter.py and gunicorn/config.py
- names: [uvicorn]
  behavior: finish
  ports: [8000]
  source: encode/uvicorn, uvicorn/server.py and uvicorn/config.py
- names: [puma]
  behavior: finish
  timeoutSeconds: 30
  ports: [9292]
  source: puma/puma, lib/puma/launcher.rb and docs/kubernetes.md
# npm passes the signal to the shell that runs the script. dash then exits, which ends the container and the app in it.
# Other shells have replaced themselves with the app.
- names: [npm]
  behavior: immediate
  needsDash: true
  source: npm/run-script, lib/signal-manager.js
- names: [yarn]
  behavior: immediate
  source: yarnpkg/yarn, src/util/signal-handler.js

shellLessChainguard:
  source: chainguard-images/images, README.md of each image
  items: [glibc-dynamic, jre, nginx, python, static]
