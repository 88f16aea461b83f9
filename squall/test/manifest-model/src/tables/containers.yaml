# What the model infers about the containers of a pod.
cases:
- steps: [good, ["image: shop/web:1", $1]]
  with: ["image: shop/web:1"]
  cases:
  - name: the shutdown follows from the image, the command and the settings
    observe: [shutdown] # The behavior, the delay and the timeout.
    cases:
    - {with: ["image: shop/web:1"], expect: null}
    - {with: ["image: nginx"], expect: [Finish, 0, null]}
    - {with: ["image: nginx\ncommand: [nginx, -g, daemon off;]"], expect: [Finish, 0, null]}
    - {with: ["image: nginx\ncommand: [/my-server]"], expect: null}
    - {with: ["image: php:8-fpm"], expect: [Immediate, 0, null]}
    - {with: ["image: node:22\ncommand: [node, server.js]"], expect: null}
    - {with: ["image: node:22\nargs: [npm, start]"], expect: [Immediate, 0, null]}
    - {with: ["image: a\ncommand: [python, -m, gunicorn, --graceful-timeout, '50', app]"], expect: [Finish, 0, 50]}
    - {with: ["image: a\ncommand: [sh, -c, './migrate && ./web']"], expect: null}
    - {with: ["image: a\ncommand: [sh, -c, './web | tee log']"], expect: [Ignore, 0, null]}
    - {with: ["image: node:22\ncommand: [sh, -c, './migrate && ./web']"], expect: [Ignore, 0, null]}
    - {with: ["image: a\nenv: [{name: SIGTERM_TIMEOUT, value: '10'}]"], expect: null}
    - {with: ["image: a/cloudsql\nargs: [-term_timeout=10s]"], expect: [Linger, 0, 10]}
    - {with: ["image: a/cloudsql\nargs: [--max-sigterm-delay=30s]"], expect: [Linger, 0, 30]}
    - {with: ["image: a/cloudsql\nargs: [--max-sigterm-delay=30s, --min-sigterm-delay=9s]"], expect: [Delay, 9, null]}
    - {with: ["image: python:3.12-slim\ncommand: [sh, -c, gunicorn app]"], expect: [Ignore, 0, null]}
    - {with: ["image: python:3.12-slim\ncommand: [sh, -c, exec gunicorn app]"], expect: [Finish, 0, 30]}
    - {with: ["image: python:3.12-slim\ncommand: [bash, -c, gunicorn app]"], expect: [Finish, 0, 30]}
    - {with: ["image: python:3.12-alpine\ncommand: [sh, -c, gunicorn app]"], expect: [Finish, 0, 30]}
    - {with: ["image: a\ncommand: [sh, -c, gunicorn app]"], expect: null}
    - {with: ["image: a\ncommand: [sh, -c, bundle exec puma]"], expect: null}
    - {with: ["image: a\ncommand: [sh, -c, './web|tee log']"], expect: [Ignore, 0, null]}
    - {with: ["image: a\ncommand: [bash, -c, './cron & ./web']"], expect: [Ignore, 0, null]}
    - {with: ["image: a\ncommand: [bash, -c, 'gunicorn --name \"a | b\" app']"], expect: [Finish, 0, 30]}
    - {with: ["image: node:22\ncommand: [sh, -c, 'echo exec it; ./web # no trap']"], expect: [Ignore, 0, null]}
    - {with: ["image: nginx\ncommand: [sh, -c, 'exec nginx -g \"daemon off;\"']"], expect: [Finish, 0, null]}
    - {with: ["image: a\nargs: [--shutdown-delay=$(D)]\nenv: [{name: D, value: 7s}]"], expect: [Delay, 7, null]}
    - {with: ["image: caddy:2\ncommand: [sh, -c, cd /srv && caddy run]"], expect: [Finish, 0, null]}
    - {with: ["image: node:22-alpine\nargs: [npm, start]"], expect: null}
    - {with: ["image: a\ncommand: [npm, start]"], expect: null}
    - {with: ["image: haproxy:3"], expect: [Finish, 0, null]}
    - {with: ["image: haproxy:3\nenv: [{name: CONFIG, value: \"defaults\\n  mode  tcp\"}]"], expect: [Linger, 0, null]}
    - {with: ["image: a\ncommand: [sh, -c, './migrate && exec bundle exec puma']"], expect: [Finish, 0, 30]}
    - {with: ["image: a\ncommand: [bash, -c, './migrate; ./web']"], expect: null}
    - {with: ["image: a\ncommand: [sh, -c, 'trap ./stop TERM; ./web & wait']"], expect: null}
    - {with: ["image: a\nenv: [{name: SERVER_SHUTDOWN, value: graceful}]"], expect: [Finish, 0, null]}
    - {with: ["image: a\nargs: [--shutdown-delay, 12s]"], expect: [Delay, 12, null]}
    - {with: ["image: a\nenv: [{name: SHUTDOWN_DELAY_MS, value: '400'}]"], expect: [Delay, 0, null]}
    - {with: ["image: a\nargs: [--shutdown-delay=$(DELAY)]"], expect: [Drain, 0, null]}
    - {with: ["image: a\nargs: [--shutdown-delay=0s]"], expect: null}
    - {with: ["image: ghcr.io/stefanprodan/podinfo:6\ncommand: [./podinfo]"], expect: [Delay, 3, null]}

  - name: the path has only the containers that something points to
    observe: [path]
    cases:
    - {steps: [{app-container: "readinessProbe: {tcpSocket: {port: 3000}}"}], expect: [web proxy, app app]}
    - with: ["image: a\nargs: ['--upstream=http://localhost:3000']"]
      cases:
      - {steps: [{sibling: "name: api, image: shop/sync-api, ports: [{containerPort: 3000}]"}], expect: [web proxy, api app]}
      - {steps: [app-container], expect: [web proxy, app app]}
    - {with: ["image: a\nargs: ['--upstream=http://shop:80', '--logs=localhost:2020']"], steps: [log-container], expect: [web app]}
    - {steps: [app-container, log-container, {sibling: "name: cache, image: redis"}], expect: [web app]}
    - with: ["image: nginx"]
      cases:
      - {steps: [log-container, app-container, sql-container], expect: [web proxy, app app, sql backend]}
      - {steps: [log-container, {sibling: "name: content, image: shop/content"}], expect: [web app]}
      - {steps: [{sibling: "name: php, image: 'php:8-fpm'"}], expect: [web proxy, php app]}
    - with: ["image: a/auth-proxy\nargs: ['--upstream=http://127.0.0.1:9']"]
      steps: [{sibling: "name: b, image: b"}]
      expect: [web proxy, b app]
    - {with: ["image: a/auth-proxy\nargs: ['--upstream=http://shop:3000']"], steps: [app-container], expect: [web app]}
    - with: ["image: a\nenv: [{name: CACHE, value: 'localhost:6379'}]"]
      steps: [{sibling: "name: cache, image: redis"}]
      expect: [web app, cache backend]
    - {with: ["image: a\nenv: [{name: LOGS, value: 'localhost:2020'}]"], steps: [log-container], expect: [web app]}

- steps: [good]
  cases:
  - name: a server without a probe that stops first is doubtful
    steps:
    - sibling: "name: app, image: a, ports: [{containerPort: 3000}]"
    - sibling: "name: logs, image: b, ports: [{containerPort: 2020}]"
    observe: [doubtful]
    expect: [app]

  - name: a database proxy is reachable only if its own port is open
    steps: [{sibling: "name: sql, image: a/cloudsql, ports: [{containerPort: 5432}], args: ['$1']"}]
    observe: [second-reachable-port]
    cases:
    - {with: [--address=0.0.0.0], expect: 5432}
    - {with: ["-instances=a=tcp:0.0.0.0:5432"], expect: 5432}
    - {with: [--http-address=0.0.0.0], expect: null}
    - {with: [--address=10.0.0.0], expect: null}

  - name: the mounted configuration says whether nginx forwards
    steps:
    - ["image: shop/web:1", "image: nginx\nvolumeMounts: [{name: a, mountPath: /etc/nginx}]"]
    - pod: "volumes: [{name: a, configMap: {name: a}}]"
    - app-container
    - config-map: ["name: a", "data: {a: 'server { $1; }'}"]
    observe: [path]
    cases:
    - {with: ["proxy_pass http://127.0.0.1:3000"], expect: [web proxy, app app]}
    - {with: [root /www], expect: [web app]}

  - name: stated facts win
    steps:
    - sibling: "name: b, image: 'php:8-fpm'"
    - annotations: "squall.dev/containers: '{web: {onSigterm: drain}, b: {role: app}}', squall.dev/shutdown-delay: 9s"
    observe: [path, path-is-guessed, behavior, app-behavior]
    expect: [[web proxy, b app], false, Drain, Delay]

  - name: an init container is a sidecar only if it always restarts
    steps: [{pod: "initContainers: [{name: init, image: a, restartPolicy: $1}]"}]
    observe: [running-containers, members]
    cases:
    - {with: [Always], expect: [2, 2]}
    - {with: [OnFailure], expect: [1, 1]}
    - {with: [Never], expect: [1, 1]}

  - name: the mesh follows from the pod and its namespace
    steps: [{namespace: $1}, {annotations: $2}]
    observe: [mesh]
    cases:
    - {expect: null}
    - {with: ["labels: {istio-injection: enabled}"], expect: {servesFor: 5}}
    - {with: ["", "sidecar.istio.io/inject: 'true'"], expect: null}
    - {with: ["labels: {istio.io/rev: stable}", "sidecar.istio.io/inject: 'true'"], expect: {servesFor: 5}}
    - {with: ["labels: {istio-injection: enabled}", "sidecar.istio.io/inject: 'false'"], expect: null}
    - {with: ["labels: {istio-injection: enabled}", "sidecar.istio.io/nativeSidecar: 'true'"], expect: null}
    - with: ["labels: {istio-injection: enabled}", "proxy.istio.io/config: 'terminationDrainDuration: 40s'"]
      expect: {servesFor: 40}
    - with: ["labels: {istio-injection: enabled}", "proxy.istio.io/config: '{proxyMetadata: {EXIT_ON_ZERO_ACTIVE_CONNECTIONS: \"true\"}}'"]
      expect: {servesFor: null}
    - {with: ["annotations: {linkerd.io/inject: enabled}"], expect: {servesFor: 0}}
    - {with: ["annotations: {linkerd.io/inject: enabled}", "linkerd.io/inject: disabled"], expect: null}
    - {with: ["", "consul.hashicorp.com/connect-inject: 'true'"], expect: {servesFor: 30}}
    - with: ["", "consul.hashicorp.com/connect-inject: 'true', consul.hashicorp.com/enable-sidecar-proxy-lifecycle: 'false'"]
      expect: {servesFor: 0}
    - with: ["", "consul.hashicorp.com/connect-inject: 'true', consul.hashicorp.com/sidecar-proxy-lifecycle-shutdown-grace-period-seconds: '3'"]
      expect: {servesFor: 3}
    - {with: ["labels: {kuma.io/sidecar-injection: enabled}"], expect: {servesFor: 30}}
    - {with: ["labels: {kuma.io/sidecar-injection: enabled}", "kuma.io/sidecar-drain-time: 1m"], expect: {servesFor: 60}}

- steps: [{worker: "image: 'shop/web:1'"}]
  observe: [behavior]
  cases:
  - name: the stop signal of the image decides what a known server does
    image: "Entrypoint: [/execs.sh], Cmd: [nginx], StopSignal: '$1'"
    cases:
    - {with: ["3"], expect: Finish}
    - {with: [quit], expect: Finish}
    - {expect: Immediate}
  - name: a shell below an init program ends the container at once
    image: "Cmd: [tini, --, sh, -c, server]"
    expect: Immediate
