# What the rules conclude from the configuration and the files of an image.
observe: [findings]
findings: {only: [missing-program, hook-program, run-as-non-root, file-capability, shell-signal, never-works], show: [rule]}
cases:
- name: a shell is reported only if it certainly stays without a handler
  steps: [{worker: ["image: 'shop/web:1', $2", "volumes: [{name: v, emptyDir: {}}]"]}]
  image: "Cmd: [$1]"
  cases:
  - expect: shell-signal
    cases:
    - with: ["sh, -c, server"]
    - with: ["sh, -c, 'server bundle exec puma'"]
    - with: ["sh, -c, 'exec 2>&1; server'"]
    - with: ["sh, -c, 'echo exec it; server # no trap'"]
    - with: ["bash, -c, 'server|server'"]
    - with: ["bash, -c, 'server | server'"]
    - with: ["bash, -euo, pipefail, -c, 'server 2>&1'"]
    - with: ["ash, -c, 'server & wait'"]
    - with: ["ash, -c, 'while true; do server; done'"]
    - with: ["/forks.sh, server"]
    - with: ["/copied/sh, -c, server"]
    - with: ["npm, start"]
    - with: ["/execs.sh, npm, run, --silent, start"]
    - with: ["tini, --, npm, start"]
    - with: ["bash, /forks.sh, server"]
    - with: ["/execs.sh, sh, -c, server"]
    - with: ["tini, --, sh, -c, server"]
    - with: ["/execs.sh, tini, --, /forks.sh, server"]
  - expect: ""
    cases:
    - with: ["server"]
    - with: ["sh"]
    - with: ["npm, run, direct"]
    - with: ["npm, run, missing"]
    - with: ["sh, -c, 'cd / && exec server'"]
    - with: ["sh, -c, 'if true; then exec server; fi'"]
    - with: ["sh, -c, 'trap exit TERM; server & wait'"]
    - with: ["sh, -c, '. /library.sh; main'"]
    - with: ["sh, -c, '$(START)'"]
    - with: ["sh, -lc, server"]
    - with: ["bash, -c, server"]
    - with: ["bash, -c, 'cd /; server'"]
    - with: ["ash, -c, 'server \"a | b\" 2>&1'"]
    - with: ["/execs.sh, server"]
    - with: ["tini, --, server"]
    - with: ["/loops.sh, a"]
    - with: [/forks.sh, "volumeMounts: [{name: v, mountPath: /forks.sh}]"]
    - with: [/forks.sh, "lifecycle: {preStop: {exec: {command: [server]}}}"]

- name: a program is missing only if nothing can supply it
  steps: [{worker: ["image: 'shop/web:1', $1", "volumes: [{name: v, emptyDir: {}}]"]}]
  image: "Cmd: [server]"
  cases:
  - expect: missing-program
    cases:
    - with: ["command: [/etc/passwd]"]
    - with: ["command: [/windows.sh]"]
    - with: ["env: [{name: PATH, value: /opt}]"]
    - with: ["command: [/tools/run], volumeMounts: [{name: v, mountPath: /tool}]"]
    - with: ["livenessProbe: {exec: {command: [sh, -c, 'curl localhost || exit 1']}}"]
  - {with: ["lifecycle: {preStop: {exec: {command: [/drain]}}}"], expect: hook-program}
  - expect: ""
    cases:
    - with: ["command: [./server], workingDir: /bin"]
    - with: ["command: [/linked]"]
    - with: ["command: ['$(PROGRAM)']"]
    - with: ["env: [{name: PATH, value: '/opt:$(MORE)'}]"]
    - with: ["command: [/tools/run], volumeMounts: [{name: v, mountPath: /tools/}]"]
    - with: ["livenessProbe: {exec: {command: [/usr/bin/curl]}}, volumeMounts: [{name: v, mountPath: /bin/curl}]"]
    - with: ["livenessProbe: {exec: {command: [sh, -c, 'curl localhost || server']}}"]
    - with: ["livenessProbe: {exec: {command: [sh, -c, 'test -e /ready']}}"]
    - with: ["livenessProbe: {exec: {command: [ash, -c, 'wget localhost']}}"]
    - with: ["livenessProbe: {exec: {command: [/tmp/check]}}"]
    - with: ["command: [sh, -c, 'apk add x; exec server'], livenessProbe: {exec: {command: [curl]}}"]
    - with: ["lifecycle: {preStop: {exec: {command: [sh, -c, sleep 5]}}}"]

- name: the security context is checked against the user and the file capabilities
  steps: [{worker: "image: 'shop/web:1', securityContext: {$2}"}]
  image: "Entrypoint: [/execs.sh], Cmd: [server], User: '$1'"
  cases:
  - {with: ["0:5", "runAsNonRoot: true"], expect: "run-as-non-root"}
  - {with: ["1000:app", "runAsNonRoot: true"], expect: ""}
  - {with: ["", "runAsNonRoot: true, runAsUser: 7"], expect: ""}
  - {with: ["", "runAsNonRoot: false"], expect: ""}
  - {with: ["", "capabilities: {drop: [all]}"], expect: "file-capability"}
  - {with: ["", "capabilities: {drop: [NET_BIND_SERVICE]}"], expect: "file-capability"}
  - {with: ["", "capabilities: {drop: [NET_RAW]}"], expect: ""}
  - {with: ["", "capabilities: {drop: [ALL]}, privileged: true"], expect: ""}

- name: "`exec` is not proposed for a command that may only clean up"
  steps: [{worker: "image: 'shop/web:1', command: [sh, -c, '$1']"}]
  image: ""
  findings: {only: [shell-signal], show: [remedy, change]}
  expect: decision
  cases:
  - with: [server; rm /lock]
  - with: [server || sleep 10]

- name: an old cluster gets a hook that runs the image's `sleep`
  steps: [good, no-hook]
  image: "Cmd: [server]"
  kubernetes: 28
  findings: {}
  observe: [/0/spec/template/spec/containers/0/lifecycle/preStop]
  expect: {exec: {command: [sleep, "5"]}}
