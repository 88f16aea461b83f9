# Words in settings and commands. `programs.rs` says what each list means.

oneShotOptions:
  source: help texts of nginx, Envoy and Fluent Bit; docs/COMMANDS_AND_FLAGS.md of Telegraf; the book Logs and Telemetry
  items: [dry-run, exit_on_eof, once, t, test, validate]
backgroundCommands:
  source: options of Redis, MongoDB and PostgreSQL
  items: [daemonize, fork, pg_ctl]
entryPoints:
  source: entry points in curl/curl-container, jwilder/dockerize, groundnuty/k8s-wait-for, rancher/kubectl and Wait4X
  items: [curl, dockerize, k8s-wait-for, kubectl, wait4x]
publicNameServers:
  source: docs/guides/dns/upstream-dns-providers.md in pi-hole/docs
  items: [1.0.0.1, 1.1.1.1, 8.8.4.4, 8.8.8.8, 9.9.9.9, 149.112.112.112, 208.67.220.220, 208.67.222.222]
waitingCommands:
  source: naming convention
  items: [wait]
migrations:
  source: commands of Django, Rails, Laravel, Prisma, Flyway, Alembic and Airflow
  items: [migrate, migration, migrations, alembic upgrade, db upgrade, 'db:prepare']
migrationChecks:
  source: commands of Django, Rails, Prisma and Airflow
  items: [migrate --check, abort_if_pending_migrations, migrate status, check-migrations, wait-for-migrations]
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
scratchDirectories:
  source: Filesystem Hierarchy Standard 3.0
  items: [/run, /tmp, /var/cache, /var/log, /var/run, /var/tmp]
templateErrors:
  source: documentation of Go's packages fmt and text/template
  items: ['%!d(', '%!s(', '%!v(', '%!(EXTRA', <nil>, <no value>]
otherFiles:
  source: file name extensions of code, documents and keys
  items: [.crt, .css, .html, .js, .key, .lua, .md, .pem, .py, .rb, .sh, .sql, .tmpl, .txt]
defaultCapabilities:
  source: the function defaultUnixCaps of containerd
  items: [AUDIT_WRITE, CHOWN, DAC_OVERRIDE, FOWNER, FSETID, KILL, MKNOD, NET_BIND_SERVICE, NET_RAW, SETFCAP, SETGID,
    SETPCAP, SETUID, SYS_CHROOT]
databaseWords:
  source: naming convention
  items: [database, datasource, db, jdbc, mariadb, mysql, pg, postgres, postgresql]
capabilities: {chown: CHOWN, chown -R: DAC_OVERRIDE, gosu: SETUID, iptables: NET_ADMIN, su-exec: SETUID,
  sysctl -w: SYS_ADMIN, apk add: CHOWN, apt-get install: CHOWN}
schemePorts: {amqp: 5672, http: 80, https: 443, mongodb: 27017, mysql: 3306, nats: 4222, postgres: 5432,
  postgresql: 5432, redis: 6379, ws: 80}
