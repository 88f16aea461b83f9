# Which container each rule names, and what its fix does to the pod.
steps: [good]
observe: [findings]
findings: {only: [hook-program, container-exits-early, container-starts-late], show: [rule, cause, remedy]}
cases:
- name: each rule names the container
  cases:
  - {steps: [{app-container: "readinessProbe: {tcpSocket: {port: 3000}}"}], expect: container-exits-early app fix}
  - {steps: [{app-container: "lifecycle: {preStop: {sleep: {seconds: 6}}}"}], expect: ""}
  - {steps: [no-hook], expect: ""}
  - steps: [no-hook, {image: nginx}, sql-container, {app-container: "readinessProbe: {tcpSocket: {port: 3000}}"}]
    expect: container-exits-early app,sql fix
  - steps: [{image: nginx}, {app-container: "command: [gunicorn], lifecycle: {preStop: {sleep: {seconds: 6}}}"}]
    expect: container-starts-late app decision
  - {steps: [istio], expect: ""}
  - {steps: [istio, no-hook], expect: ""}
  - {steps: [{hook: "{exec: {command: [sh, -c, sleep 9 /web drain]}}"}], expect: hook-program web decision}
  - {steps: [{hook: "{exec: {command: [sh, -c, sleep 9]}}"}], expect: ""}
  - steps: [{image: "shop/web:1-distroless"}]
    cases:
    - {expect: ""}
    - {steps: [{hook: "{exec: {command: [/web, drain]}}"}], expect: ""}
    - {steps: [{hook: "{exec: {command: [sh, -c, sleep 9; /web drain]}}"}], expect: hook-program web decision}

- name: a missing hook behind the proxy of a mesh stays `pre-stop`
  steps: [no-hook]
  findings: {only: [pre-stop], show: [cause, severity]}
  expect: no-hook error
  cases:
  - steps: [istio]
  - steps: [{annotations: "linkerd.io/inject: enabled"}]

- name: an app outlasts its proxy, and a database proxy becomes a sidecar
  steps: [{hook: "{sleep: {seconds: 20}}"}, {image: nginx}, sql-container, {app-container: "readinessProbe: {tcpSocket: {port: 3000}}"}]
  observe:
  - findings-after-fixes
  - /0/spec/template/spec/containers/0/lifecycle
  - /0/spec/template/spec/terminationGracePeriodSeconds
  - /0/spec/template/spec/initContainers
  expect:
  - ""
  - preStop: {sleep: {seconds: 21}}
  - 51
  - [{name: sql, image: "gcr.io/cloud-sql-connectors/cloud-sql-proxy:2", restartPolicy: Always}]

- name: fixes keep what the user wrote
  cases:
  - steps: [istio, {hook: "{sleep: {seconds: 20}}"}]
    observe: [findings-after-fixes, /0/spec/template/metadata/annotations/proxy.istio.io~1config]
    expect: ["", '{concurrency: 2, terminationDrainDuration: "25s"}']
  - steps: [{image: "shop/web:1-distroless"}, {hook: "{exec: {command: [sleep, '9']}}"}]
    observe: [findings-after-fixes, /0/spec/template/spec/containers/0/lifecycle]
    expect: ["", {preStop: {sleep: {seconds: 9}}}]

- name: an old cluster gets no native sidecar
  steps: [{hook: "{exec: {command: [sleep, '5']}}"}, sql-container]
  kubernetes: 28
  expect: container-exits-early sql decision
