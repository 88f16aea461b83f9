# Mistakes in routes, network policies and readiness gates.
steps: [good]
observe: [findings]
findings: {only: [route, network-policy, readiness-gate], show: [cause, severity, remedy]}
cases:
- name: a refusal does not apply to another stated controller
  steps: [ingress, [traefik, gce]]
  cases:
  - {expect: class error decision}
  - {steps: [{annotations: "squall.dev/edge: envoy"}], expect: ""}

- name: each broken Ingress is reported with its remedy
  steps: [ingress]
  cases:
  - {steps: [route], expect: ""}
  - {steps: [["{number: 80}", "{name: http}"]], expect: port error fix}
  - {steps: [["{number: 80}", "{name: use-annotation}"]], expect: ""}
  - steps: [["{number: 80}", "{number: 99}"], ["{port: 80, targetPort: 8080}", "{name: a, port: 80, targetPort: 8080}, {name: b, port: 81}"]]
    expect: port error decision

- name: each broken HTTPRoute is reported with its remedy
  steps: [route, ["{name: web, port: 80}", $1]]
  cases:
  - with: ["{name: web, port: 8080}"]
    steps: [["{port: 80, targetPort: 8080}", "{name: a, port: 80, targetPort: 8080}, {name: b, port: 81}"]]
    expect: port error fix
  - {with: ["{name: web, port: 1, weight: 0}"], expect: ""}
  - {with: ["{name: web-svc, port: 80}"], expect: name advice decision}
  - {with: ["{name: web2, port: 80}"], expect: ""}
  - {with: ["{name: cart, port: 80}"], expect: ""}
  - {with: ["{name: webb, port: 80}"], steps: [ingress], expect: ""}
  - with: ["{name: web, namespace: default, port: 80}"]
    steps: [["{name: shop}", "{namespace: edge, name: shop}"]]
    cases:
    - {expect: grant advice decision}
    - {steps: [namespace], expect: grant error decision}
    - steps:
      - add: "{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: a},
          spec: {from: [{kind: HTTPRoute, namespace: edge}], to: [{kind: Service}]}}"
      expect: ""

- name: the timeout of a route must exceed the time that the app needs
  steps: [route, ["{backendRefs", "{timeouts: {request: 2s}, backendRefs"], {annotations: "squall.dev/answers-in: $1"}]
  cases:
  - {with: [3s], expect: timeout error decision}
  - {with: [1s], expect: ""}

- name: one fix corrects every backend of a Service
  steps: [ingress, ["{number: 80}", "{number: 8080}"], route, ["{name: web, port: 80}", "{name: web, port: 8080}"]]
  observe: [findings-after-fixes, /1/spec, /3/spec/rules, /4/spec/rules]
  expect:
  - ""
  - {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
  - [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]
  - [{backendRefs: [{name: web, port: 80}]}]

- name: a policy is an error only if it blocks the edge wherever that runs
  cases:
  - steps: [{policy: ["name: a", "spec: {podSelector: {}, ingress: [$1]}"]}]
    cases:
    - {expect: ""}
    - {steps: [ingress], expect: controller error decision}
    - {with: ["{}"], steps: [ingress], expect: ""}
    - {with: ["{from: [{podSelector: {}}]}"], steps: [route], expect: controller advice decision}
    - {with: ["{from: [{podSelector: {matchLabels: {gateway.networking.k8s.io/gateway-name: public}}}]}"], steps: [route], expect: ""}
    - {with: ["{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}"], steps: [ingress], expect: ""}
    - {with: ["{from: [{namespaceSelector: {}}]}"], steps: [alb-ingress], expect: address error decision}
  - steps:
    - policy: ["name: a", "spec: {podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $1}}}]}]}"]
    cases:
    - {with: [proxy], steps: [ingress], expect: ""}
    - {with: [proxy], steps: [ingress, {annotations: "squall.dev/edge: '{namespace: proxy}'"}], expect: ""}
    - {with: [monitoring], steps: [ingress, {annotations: "squall.dev/edge: '{namespace: proxy}'"}], expect: controller error decision}
    - {with: [monitoring], steps: [ingress], expect: other-namespaces advice decision}
    - {with: [monitoring], steps: [route], expect: other-namespaces advice decision}
    - {with: [traefik], steps: [ingress], expect: ""}
    - {with: [ingress-nginx], steps: [ingress], expect: other-controller advice decision}
    - {with: [ingress-nginx], steps: [route], expect: ""}

- name: a readiness gate is not reported if it exists or is not needed
  expect: ""
  cases:
  - steps: [ingress, namespace]
  - steps: [alb-ingress, {pod: "readinessGates: [{conditionType: target-health.elbv2.k8s.aws/a}]"}]
  - steps: [alb-ingress, {annotations: "squall.dev/edge: '{readinessGates: true}'"}]
  - steps: [alb-ingress, ["target-type: ip", "target-type: instance"], node-port]
