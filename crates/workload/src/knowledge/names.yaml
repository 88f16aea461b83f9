# Words in the names of images, containers, workloads, ports and paths. A match is only a guess.
# `topics.rs` says what each list means.

dataStores:
  source: names of the projects
  items: [cassandra, clickhouse, cockroach, consul, elasticsearch, etcd, influxdb, kafka, mariadb, memcached, minio,
    mongo, mssql, mysql, nats, opensearch, postgres, rabbitmq, redis, valkey, vault, zookeeper]
dataStoreEndings:
  source: naming convention
  items: [db, ql]
dataTools:
  source: naming convention
  items: ['-k8s', '-ui', bouncer, exporter, express, operator, proxy]
databases:
  source: naming convention
  items: [db, database]
localState:
  source: names of the projects
  items: [dex, gitea, grafana, jenkins, keycloak, prometheus, pushgateway]
dataPathSuffixes:
  source: naming convention
  items: [/data]
dataPathPrefixes:
  source: Filesystem Hierarchy Standard 3.0, section 5.8
  items: [/var/lib/]
cachePaths:
  source: general knowledge
  items: [nginx]
nodeSystemPaths:
  source: Filesystem Hierarchy Standard 3.0
  items: [/dev, /etc, /proc, /run, /sys, /usr, /var/log, /var/run]
bystanders:
  source: naming convention, and names of the projects
  items: [agent, alloy, backup, celery, collector, cron, datadog, debug, exporter, filebeat, fluent, fluentbit,
    fluentd, jaeger, log, logger, logging, logrotate, logs, metrics, opentelemetry, otel, promtail, reload, reloader,
    sidekiq, statsd, sync, telegraf, vector, watcher, worker, xray]
bystanderImages:
  source: name of the project
  items: [k8s-sidecar]
exporters:
  source: naming convention
  items: [exporter]
exporterSuffixes:
  source: naming convention
  items: [exporter, '-metrics']
metricsServiceSuffixes:
  source: naming convention
  items: ['-metrics']
workers:
  source: naming convention
  items: [beat, celery, consumer, consumers, cron, horizon, job, jobs, migrate, migration, migrations, queue,
    scheduler, sidekiq, worker, workers]
versions:
  source: naming convention
  items: [baseline, blue, canary, green, legacy, new, next, old, preview, stable]
kindSuffixes:
  source: naming convention
  items: ['-deploy', '-deployment', '-service', '-svc']
mirrors:
  source: naming convention
  items: [cache, docker, dockerhub, hub, library, mirror, proxy]
shellLessTags:
  source: naming convention
  items: [chiseled, chiselled, distroless, scratch]
shellTags:
  source: naming convention
  items: [alpine, bookworm, bullseye, buster, busybox, debug, dev, shell, trixie]
roleLabels:
  source: Kubernetes documentation, "Recommended Labels"; naming convention
  items: [component, role, tier, process, proc, type, service, name, app, k8s-app, run]
versionLabels:
  source: Helm documentation, "Labels and Annotations"
  items: [app.kubernetes.io/version, chart, helm.sh/chart]
jobKinds:
  source: naming convention
  items: [Job, Run, Runner, Task, Workflow]
patternKinds:
  source: naming convention
  items: [Class, Defaults, Parameters, Patch, Policy, Profile, Template]
overrideFields:
  source: naming convention
  items: [overlay, override, patch]
readOnlyRoles:
  source: Kubernetes documentation, "Using RBAC Authorization", user-facing roles
  items: [view]
readOnlyRoleSuffixes:
  source: naming convention
  items: ['-reader']
