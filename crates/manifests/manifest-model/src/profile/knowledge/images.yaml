# Well-known images. A repository matches exactly, in any registry or mirror, so these facts count as known.
# "General knowledge" marks what was not checked against a document.

# The first match applies, so a variant precedes its image.
images:
- names: [nginx, nginx/nginx]
  behavior: finish
  signal: SIGQUIT
  ports: [80]
  role: proxy
  shell: lean
  source: nginx/docker-nginx, Dockerfile templates; nginx/nginx, src/os/unix/ngx_process_cycle.c
- names: [nginxinc/nginx-unprivileged]
  programs: [nginx]
  behavior: finish
  signal: SIGQUIT
  ports: [8080]
  role: proxy
  shell: lean
  source: nginx/docker-nginx-unprivileged, Dockerfile templates
- names: [httpd]
  programs: [httpd-foreground]
  behavior: finish
  signal: SIGWINCH
  ports: [80]
  role: proxy
  shell: lean
  source: docker-library/httpd, 2.4/Dockerfile; the behavior is general knowledge
- names: [haproxy]
  behavior: finish
  behaviorInTcpMode: linger
  signal: SIGUSR1
  role: proxy
  shell: lean
  source: docker-library/haproxy, Dockerfile and docker-entrypoint.sh; haproxy/haproxy, doc/configuration.txt
- names: [traefik/whoami]
  behavior: immediate
  ports: [80]
  shell: none
  source: traefik/whoami, Dockerfile and Go files
- names: [traefik]
  behavior: finish
  timeoutSeconds: 10
  ports: [80]
  role: proxy
  shell: busyBox
  source: traefik/traefik-library-image, tmpl/alpine; traefik/traefik, pkg/server/server.go
- names: [envoyproxy/envoy, envoyproxy/envoy-distroless]
  programs: [envoy]
  behavior: immediate
  ports: [10000]
  role: proxy
  source: envoyproxy/envoy, distribution/docker/Dockerfile-envoy and the server's handler of SIGTERM
- names: [caddy]
  behavior: finish
  ports: [80, 443]
  role: proxy
  shell: busyBox
  source: caddyserver/caddy-docker, 2.11/alpine; caddyserver/caddy, sigtrap_posix.go
- names: [oauth2-proxy/oauth2-proxy]
  ports: [4180]
  role: proxy
  noShellSince: [7, 6]
  source: oauth2-proxy/oauth2-proxy, Dockerfile
- names: [brancz/kube-rbac-proxy, kubebuilder/kube-rbac-proxy]
  role: proxy
  noShellSince: [0, 8]
  source: general knowledge
- names: [cloud-sql-connectors/cloud-sql-proxy]
  behavior: immediate
  role: backend
  shell: none
  source: GoogleCloudPlatform/cloud-sql-proxy, Dockerfile and the definitions of its flags
- names: [cloudsql-docker/gce-proxy]
  programs: [cloud_sql_proxy]
  behavior: immediate
  role: backend
  noShellSince: [1, 17]
  source: GoogleCloudPlatform/cloud-sql-proxy, documentation of version 1
- names: [alloydb-connectors/alloydb-auth-proxy]
  behavior: immediate
  role: backend
  shell: none
  source: GoogleCloudPlatform/alloydb-auth-proxy, the definitions of its flags
- names: [redis]
  programs: [redis-server]
  behavior: immediate
  ports: [6379]
  isStore: true
  shell: lean
  source: redis/docker-library-redis, Dockerfile and docker-entrypoint.sh
- names: [postgres]
  behavior: immediate
  signal: SIGINT
  ports: [5432]
  isStore: true
  source: docker-library/postgres, Dockerfile-debian.template and docker-entrypoint.sh
- names: [mysql]
  programs: [mysqld]
  behavior: immediate
  ports: [3306]
  isStore: true
  source: docker-library/mysql, 8.4/Dockerfile.oracle and docker-entrypoint.sh
- names: [mongo]
  programs: [mongod]
  behavior: immediate
  ports: [27017]
  isStore: true
  source: docker-library/mongo, Dockerfile and docker-entrypoint.sh
- names: [rabbitmq]
  programs: [rabbitmq-server]
  behavior: immediate
  ports: [5672]
  isStore: true
  source: docker-library/rabbitmq, Dockerfile and docker-entrypoint.sh
- names: [memcached]
  behavior: immediate
  ports: [11211]
  isStore: true
  source: docker-library/memcached, Dockerfile; memcached/memcached, memcached.c
- names: [tomcat]
  programs: [catalina.sh]
  behavior: immediate
  ports: [8080]
  source: docker-library/tomcat, Dockerfile; the behavior is general knowledge
- names: [php, wordpress]
  tag: fpm
  programs: [php-fpm]
  behavior: immediate
  signal: SIGQUIT
  ports: [9000]
  source: docker-library/php, Dockerfile-linux.template, which sets no process_control_timeout
- names: [php]
  tag: apache
  programs: [apache2-foreground]
  behavior: finish
  signal: SIGWINCH
  ports: [80]
  source: docker-library/php, Dockerfile-linux.template; the behavior is general knowledge
- names: [wordpress]
  programs: [apache2-foreground]
  behavior: finish
  signal: SIGWINCH
  ports: [80]
  source: docker-library/wordpress, latest/php8.3/apache/Dockerfile; the behavior is general knowledge
- names: [grafana/grafana]
  programs: [run.sh]
  behavior: finish
  ports: [3000]
  source: grafana/grafana, Dockerfile and packaging/docker/run.sh; the behavior is general knowledge
- names: [prom/prometheus, prometheus/prometheus]
  ports: [9090]
  shell: busyBox
  source: prometheus/prometheus, Dockerfile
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
  source: stefanprodan/podinfo, Dockerfile and pkg/signals/shutdown.go
# What these do on a signal depends on the code that they run.
- names: [node, python]
  shell: lean
  source: nodejs/docker-node, Dockerfile; Python is general knowledge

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
  source: general knowledge

dataStores:
  source: general knowledge of the images that these projects and Bitnami publish
  items: [apache/kafka, bitnami/cassandra, bitnami/elasticsearch, bitnami/etcd, bitnami/kafka, bitnami/mariadb,
    bitnami/memcached, bitnami/minio, bitnami/mongodb, bitnami/mysql, bitnami/postgresql, bitnami/rabbitmq,
    bitnami/redis, bitnami/valkey, bitnami/zookeeper, cassandra, clickhouse/clickhouse-server, cockroachdb/cockroach,
    confluentinc/cp-kafka, confluentinc/cp-zookeeper, coreos/etcd, elasticsearch, elasticsearch/elasticsearch, etcd,
    hashicorp/consul, hashicorp/vault, openbao/openbao,
    influxdb, mariadb, minio/minio, nats, opensearchproject/opensearch, valkey/valkey, zookeeper]
stateless:
  source: general knowledge of their default settings
  items: [bitnami/nginx, envoyproxy/envoy, haproxy, httpd, nginx, nginxinc/nginx-unprivileged]
localState:
  source: general knowledge of their default settings
  items: [dexidp/dex, gitea/gitea, grafana/grafana, jenkins/jenkins, keycloak/keycloak, prom/prometheus,
    prom/pushgateway, prometheus/prometheus, prometheus/pushgateway]
exporters:
  source: general knowledge of the images that these projects publish
  items: [kube-state-metrics/kube-state-metrics, nginx/nginx-prometheus-exporter, oliver006/redis_exporter,
    prom/blackbox-exporter, prom/mysqld-exporter, prom/node-exporter, prometheus/blackbox-exporter,
    prometheus/mysqld-exporter, prometheus/node-exporter, prometheuscommunity/postgres-exporter]
baseImages:
  source: general knowledge of Docker's official images
  items: [alpine, busybox, debian, ubuntu]
shellLessChainguard:
  source: general knowledge
  items: [glibc-dynamic, jre, nginx, python, static]
