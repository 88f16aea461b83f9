# `knowledge.rs` says what each field means. "General knowledge" marks what was not checked against a document.

# The first match applies.
images:
- names: [postgres, postgis/postgis, pgvector/pgvector]
  since: 18
  data: /var/lib/postgresql/{version}/docker
  dataSettings: [PGDATA]
  volume: /var/lib/postgresql
  hasVersionedData: true
  writes: [/var/run/postgresql]
  isRoot: true
  source: general knowledge of docker-library/postgres
- names: [postgres, postgis/postgis, pgvector/pgvector]
  data: /var/lib/postgresql/data
  dataSettings: [PGDATA]
  volume: /var/lib/postgresql/data
  needsOwnDirectory: true
  hasVersionedData: true
  writes: [/var/run/postgresql]
  isRoot: true
  source: general knowledge of docker-library/postgres
- {names: [bitnami/postgresql, bitnamilegacy/postgresql], data: /bitnami/postgresql/data,
  dataSettings: [PGDATA, POSTGRESQL_DATA_DIR, POSTGRESQL_VOLUME_DIR], hasVersionedData: true, source: general knowledge}
- {names: [mysql, mariadb], data: /var/lib/mysql, dataSettings: [datadir], volume: /var/lib/mysql,
  writes: [/var/run/mysqld], isRoot: true, source: general knowledge}
- {names: [bitnami/mysql, bitnamilegacy/mysql], data: /bitnami/mysql/data, dataSettings: [datadir],
  source: general knowledge}
- {names: [bitnami/mariadb, bitnamilegacy/mariadb], data: /bitnami/mariadb/data, dataSettings: [datadir],
  source: general knowledge}
- {names: [mongo], data: /data/db, dataSettings: [dbpath], volume: /data/db, isRoot: true, source: general knowledge}
- {names: [bitnami/mongodb, bitnamilegacy/mongodb], data: /bitnami/mongodb/data, dataSettings: [dbpath],
  source: general knowledge}
- {names: [redis, valkey/valkey], data: /data, dataSettings: [dir], isRoot: true, source: general knowledge}
- {names: [rabbitmq], data: /var/lib/rabbitmq/mnesia, dataSettings: [RABBITMQ_MNESIA_DIR, RABBITMQ_MNESIA_BASE],
  volume: /var/lib/rabbitmq, isRoot: true, quorumProbes: [check_running, check_port_connectivity, node_health_check],
  startsAlone: true, isNamedAfterHost: true, source: general knowledge}
- {names: [bitnami/rabbitmq, bitnamilegacy/rabbitmq], startsAlone: true,
  quorumProbes: [check_running, check_port_connectivity, node_health_check, local-alarms], source: general knowledge}
- {names: [clickhouse/clickhouse-server], data: /var/lib/clickhouse, dataSettings: [path], volume: /var/lib/clickhouse,
  source: general knowledge}
- {names: [cassandra], data: /var/lib/cassandra/data, volume: /var/lib/cassandra, source: general knowledge}
- {names: [elasticsearch, elasticsearch/elasticsearch], data: /usr/share/elasticsearch/data, dataSettings: [path.data],
  user: 1000, source: general knowledge}
- {names: [opensearchproject/opensearch], data: /usr/share/opensearch/data, dataSettings: [path.data],
  user: 1000, source: general knowledge}
- {names: [etcd, coreos/etcd, etcd-development/etcd, bitnami/etcd, bitnamilegacy/etcd],
  dataSettings: [data-dir, ETCD_DATA_DIR], quorumProbes: [health, readyz], source: general knowledge}
- {names: [zookeeper], data: /data, dataSettings: [ZOO_DATA_DIR, dataDir], volume: /data, quorumProbes: [status],
  source: general knowledge}
- {names: [bitnami/zookeeper, bitnamilegacy/zookeeper, confluentinc/cp-zookeeper], quorumProbes: [status],
  source: general knowledge}
- {names: [consul, hashicorp/consul], dataSettings: [data-dir, data_dir], quorumProbes: [status/leader],
  source: general knowledge}
- {names: [cockroachdb/cockroach], data: /cockroach/cockroach-data, dataSettings: [store], quorumProbes: [ready=1],
  source: general knowledge}
- {names: [minio/minio, bitnami/minio, bitnamilegacy/minio], quorumProbes: [health/cluster], source: general knowledge}
- {names: [apache/kafka, confluentinc/cp-kafka], dataSettings: [KAFKA_LOG_DIRS, log.dirs], needsOwnDirectory: true,
  source: general knowledge}
- {names: [couchdb, apache/couchdb], data: /opt/couchdb/data, dataSettings: [database_dir],
  source: general knowledge}
- {names: [neo4j], data: /data, dataSettings: [NEO4J_server_directories_data, server.directories.data],
  source: general knowledge}
- {names: [qdrant/qdrant], data: /qdrant/storage, dataSettings: [QDRANT__STORAGE__STORAGE_PATH, storage_path],
  source: general knowledge}
- {names: [getmeili/meilisearch], data: /meili_data/data.ms, dataSettings: [MEILI_DB_PATH, db-path],
  source: general knowledge}
- {names: [mssql/server], data: /var/opt/mssql/data, dataSettings: [MSSQL_DATA_DIR],
  source: general knowledge}
- {names: [timescale/timescaledb-ha], data: /home/postgres/pgdata/data, dataSettings: [PGDATA],
  source: general knowledge}
- {names: [sonatype/nexus3], data: /nexus-data,
  source: general knowledge}
- {names: [vaultwarden/server], data: /data, dataSettings: [DATA_FOLDER],
  source: general knowledge}
- {names: [louislam/uptime-kuma], data: /app/data, dataSettings: [DATA_DIR],
  source: general knowledge}
- {names: [grafana/grafana], data: /var/lib/grafana, dataSettings: [GF_PATHS_DATA], user: 472, source: general knowledge}
- {names: [prom/prometheus, prometheus/prometheus], data: /prometheus/data, dataSettings: [storage.tsdb.path], user: 65534,
  source: general knowledge}
- {names: [jenkins/jenkins], data: /var/jenkins_home, dataSettings: [JENKINS_HOME], user: 1000, source: general knowledge}
- {names: [nginx], writes: [/var/cache/nginx, /var/run], isRoot: true, source: general knowledge}
- {names: [nginxinc/nginx-unprivileged], writes: [/tmp], source: general knowledge}
- {names: [alpine, busybox, debian, httpd, node, python, ubuntu], isRoot: true, source: general knowledge}

daemons:
  source: general knowledge of the projects' images
  items: [alloydb-auth-proxy, alloy, cloud-sql-proxy, configmap-reload, envoy, filebeat, fluent-bit, fluentd, gce-proxy,
    haproxy, jaeger-agent, memcached, nginx, oauth2-proxy, opentelemetry-collector, opentelemetry-collector-contrib,
    pgbouncer, promtail, proxyv2, redis, statsd-exporter, telegraf, vector]
endlessScripts:
  source: POSIX.1-2017, Shell and Utilities
  items: [sleep infinity, tail -f, tail -F, while true, 'while :']
scriptEndings:
  source: POSIX.1-2017, Shell and Utilities; options of the daemons
  items: [break, exit, kill, return, timeout, --pid, ' & ', " &\n", once, ' -t', validate, dry-run, istio-iptables]
backgroundCommands:
  source: POSIX.1-2017, Shell and Utilities; options of Redis, MongoDB and PostgreSQL
  items: [' & ', " &\n", --daemonize, --fork, pg_ctl]
entryPoints:
  source: general knowledge of the projects' images
  items: [curl, dockerize, k8s-wait-for, kubectl, wait-for, wait-for-it, wait4x]
privateRegistries:
  source: general knowledge of the services
  items: [.azurecr.io, .dkr.ecr., -docker.pkg.dev, .jfrog.io, .ocir.io, harbor., registry.redhat.io]
publicNameServers:
  source: general knowledge of Cloudflare, Google, Quad9 and OpenDNS
  items: [1.0.0.1, 1.1.1.1, 8.8.4.4, 8.8.8.8, 9.9.9.9, 149.112.112.112, 208.67.220.220, 208.67.222.222]
setupJobs:
  source: naming convention
  items: [init, migrat, schema]
migrations:
  source: commands of Django, Rails, Laravel, Prisma, Flyway, Alembic and Airflow
  items: [migrat, alembic upgrade, db upgrade, 'db:prepare', _prepare]
migrationChecks:
  source: commands of Django, Rails, Prisma and Airflow
  items: [migrate --check, abort_if_pending_migrations, migrate status, check-migrations, wait-for-migrations,
    wait_for_migrations]
taskLimits:
  source: options of Celery, Sidekiq and Laravel, as PROGRAM OPTION
  items: [celery time-limit, celery soft-time-limit, sidekiq timeout, sidekiq t, 'queue:work timeout']
hostWords:
  source: naming convention
  items: [addr, address, addresses, backend, broker, brokers, dsn, endpoint, endpoints, host, hostname, hosts, pass,
    server, servers, target, upstream, uri, url, urls]
ownAddressWords:
  source: naming convention
  items: [advertise, advertised, allow, allowed, announce, audience, callback, cors, domain, external, header, image,
    issuer, 'no', origin, origins, public, redirect, regex, replacement, trusted, virtual]
listenWords:
  source: naming convention
  items: [bind, listen, listeners]
genericWords:
  source: naming convention
  items: [addr, address, app, bind, host, http, listen, port, server, web]
dataWords:
  source: naming convention
  items: [data, database, datadir, db, dbpath, storage, store]
dataSettings:
  source: naming convention
  items: [databasepath, datadir, datadirectory, datafolder, datapath, dbpath, pathdata, pgdata, storagedir, storagepath]
stateWords:
  source: naming convention
  items: [buffer, buffers, checkpoint, checkpoints, data, database, datadir, db, journal, offsets, persistence, persistent,
    pos, positions, queue, spool, state, storage, uploads, wal]
scratchWords:
  source: naming convention
  items: [cache, log, logs, scratch, temp, tmp]
privatePaths:
  source: general knowledge of PostgreSQL, Erlang and OpenSSH
  items: [pgdata, pgsql, postgres, rabbitmq, ssh]
lockVariables:
  source: general knowledge of the leader-for-life election in projects from Operator SDK
  items: [OPERATOR_NAME, POD_NAME]
templateErrors:
  source: documentation of Go's packages fmt and text/template
  items: ['%!d(', '%!s(', '%!v(', '%!(EXTRA', <nil>, <no value>]
otherFiles:
  source: file name extensions of code, documents and keys
  items: [.crt, .css, .html, .js, .key, .lua, .md, .pem, .py, .rb, .sh, .sql, .tmpl, .txt]
credentialEndings:
  source: naming convention
  items: [_COOKIE, _ENCRYPTION_KEY, _PASS, _PASSWORD]
defaultCapabilities:
  source: general knowledge of containerd
  items: [AUDIT_WRITE, CHOWN, DAC_OVERRIDE, FOWNER, FSETID, KILL, MKNOD, NET_BIND_SERVICE, NET_RAW, SETFCAP, SETGID,
    SETPCAP, SETUID, SYS_CHROOT]
directives:
  source: general knowledge of the controllers
  items: [azure.workload.identity/, cert-manager.io/, cloud.google.com/, do-not-disrupt, eks.amazonaws.com/role-arn,
    external-dns., iam.gke.io/, ingress.kubernetes.io/, linkerd.io/, metallb., networking.gke.io/, safe-to-evict,
    service.beta.kubernetes.io/, sidecar.istio.io/, vault.hashicorp.com/]
injectionSwitches:
  source: general knowledge of Istio and Linkerd
  items: [istio-injection, linkerd.io/inject, sidecar.istio.io/inject]
databaseWords:
  source: naming convention
  items: [database, datasource, db, jdbc, mariadb, mysql, pg, postgres, postgresql]
databaseFiles:
  source: naming convention
  items: [.db, .sqlite, .sqlite3]
slowCommands:
  source: general knowledge
  items: [airflow, bundle, celery, cqlsh, java, manage.py, mongosh, nodetool, npm, rabbitmq-diagnostics, rabbitmqctl,
    rails]
shutdownWords:
  source: naming convention
  items: [drain, graceful, gracetime, lameduck, shutdown, termination]
durationWords:
  source: naming convention
  items: [delay, duration, period, seconds, time, wait]
taskRunners:
  source: naming convention, and names of the projects
  items: [buildkit, buildkite, resque, rqworker, runner, sidekiq, worker]
notifyingCommands:
  source: general knowledge
  items: ['curl ', 'kill ', 'wget ']
waitingCommands:
  source: POSIX.1-2017, Shell and Utilities
  items: [sleep, tail, until, wait, while]
tlsWords:
  source: naming convention
  items: [cert, certificate, enable, enabled, file, path, protocol]
identityEndings:
  source: naming convention
  items: [_BROKER_ID, _MEMBER_NAME, _NODENAME, _NODE_ID, _NODE_NAME, _NODE__NAME, ETCD_NAME]
initialEndings:
  source: naming convention
  items: [CLUSTER_ID, CLUSTER_NAME, _DATABASE, _DB, _REPLICA_SET_NAME, _USER, _USERNAME]
durableStores: {cassandra: 9042, clickhouse: 8123, couchdb: 5984, elasticsearch: 9200, etcd: 2379, influxdb: 8086,
  kafka: 9092, mariadb: 3306, minio: 9000, mongo: 27017, mongodb: 27017, mssql: 1433, mysql: 3306, neo4j: 7687,
  opensearch: 9200, postgres: 5432, postgresql: 5432, qdrant: 6333, rabbitmq: 5672, zookeeper: 2181}
portVariables: {actual-server: ACTUAL, gotenberg: API,
  cp-kafka: KAFKA, cp-schema-registry: SCHEMA_REGISTRY, flower: FLOWER, immich-server: IMMICH, n8n: N8N,
  paperless-ngx: PAPERLESS, registry: REGISTRY, searxng: SEARXNG, superset: SUPERSET, vllm-openai: VLLM}
capabilities: {'chown ': CHOWN, chown -R: DAC_OVERRIDE, 'gosu ': SETUID, iptables -: NET_ADMIN, 'su-exec ': SETUID,
  sysctl -w: SYS_ADMIN, apk add: CHOWN, apt-get install: CHOWN}
schemePorts: {amqp: 5672, http: 80, https: 443, mongodb: 27017, mysql: 3306, nats: 4222, postgres: 5432,
  postgresql: 5432, redis: 6379, ws: 80}
