# Programs, their options and their messages. Options are written in lower case and without separators.
# `topics.rs` says what each list means.

utilities:
  source: general knowledge
  items: [curl, kill, pkill, rm, sleep, touch, wget]
trivial:
  source: POSIX.1-2017, Shell and Utilities
  items: [echo, exit, 'false', 'true']
brief:
  source: general knowledge
  items: [echo, kill, killall, nginx, pkill, rm, touch, 'true']
wrappers:
  source: general knowledge
  items: [bundle, ddtrace-run, dumb-init, env, exec, pipenv, poetry, python, python3, run, tini, uv]
inits:
  source: names of the projects
  items: [catatonit, docker-init, dumb-init, tini, tini-static]
userSwitchers:
  source: names of the projects
  items: [gosu, su-exec]
scriptRunners:
  source: general knowledge
  items: [npm, pnpm, yarn]
networkErrors:
  source: messages of the C library, BusyBox, curl, Go, Java and Node.js
  items: [Name or service not known, failure in name resolution, Name does not resolve, Network is unreachable,
    bad address, Could not resolve, no such host, network is unreachable, UnknownHostException, ENOTFOUND, EAI_AGAIN,
    ENETUNREACH]
installers:
  source: general knowledge
  items: [apk, apt, apt-get, dnf, install, microdnf, pip, tar, yum]
hostFlags:
  source: flags of nc, pg_isready, mysqladmin and redis-cli
  items: ['--host', '-h', '-vz', '-z', '-zv']
delayOptions:
  source: options of CoreDNS, cloud-sql-proxy and Traefik; naming convention
  items: [lameduck, minsigtermdelay, requestacceptgracetimeout, shutdowndelay, shutdowngraceperiod,
    waitbeforeshutdown]
poolDelayOptions:
  source: flags of cloud-sql-proxy, versions 2 and 1
  items: [maxsigtermdelay, termtimeout]
timeoutOptions:
  source: options of gunicorn, HAProxy, Traefik, php-fpm, uvicorn, Spring Boot and nginx
  items: [gracefultimeout, hardstopafter, lifecyclegracetimeout, processcontroltimeout, timeoutgracefulshutdown,
    timeoutpershutdownphase, workershutdowntimeout]
upstreamOptions:
  source: directives of nginx, Caddy, HAProxy and Envoy
  items: [upstream, proxypass, fastcgi, uwsgipass, grpcpass, reverseproxy, defaultbackend, portvalue]
embeddedDatabases:
  source: name of the project
  items: [sqlite]
leaderElectionOptions:
  source: flags of kube-controller-manager and of projects from Kubebuilder
  items: [leaderelection, leaderelect]
enablingWords:
  source: naming convention
  items: [enable, enabled]
disablingWords:
  source: naming convention
  items: [disable, disabled, 'no', skip]
reloadWords:
  source: naming convention
  items: [autoreload, configreloader, reload, reloader, watch]
proxyStoppers:
  source: endpoints, tools and annotations of Envoy, Istio and Linkerd
  items: [/shutdown, 'kill ', 'killall ', linkerd-await, native-sidecar, nativeSidecar, quitquitquit, scuttle]
readOnlyErrors:
  source: messages of the C library, Go and Node.js
  items: ['Read-only file system', ': read-only file system', EROFS]
kernelFiles:
  source: general knowledge
  items: [/dev/, /proc/, /sys/, sysctl]
credentialWords:
  source: naming convention
  items: [cookie, key, pass, salt, secret, token]
