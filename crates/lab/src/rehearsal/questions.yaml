# What may happen to an app that is deployed, in the order in which it is told. Each is a piece of a scenario
# (docs/guides/write-a-scenario.md): `cluster` happens to the cluster, `app` to each app meanwhile, and `backEnd` to those
# that others need, all after the apps are rolled out and under load. ${version} is an image with a new version like the
# present one; `versions` has others, which are like it but for what they say (docs/images.md). Times are a tenth of those in
# a real cluster. `takes` shares the questions out: about how many seconds the lab needs.
- name: rollout
  title: roll out, nothing breaks
  explain: A new version like the present one is rolled out. What this loses, every rollout loses, and no fault is blamed for it.
  takes: 7
  app:
  - ctl: set image ${kind} ${name} ${container}=${version}
  - await: {rolledOut: {"${rolled}": "${name}", image: "${version}"}}
    optional: true

- name: never-ready
  title: new version never ready
  explain: The new version runs, but never listens. After 20 seconds, somebody undoes the rollout.
  takes: 3
  needs: [versions]
  versions: {never-ready: {startTime: 1h}}
  app:
  - ctl: set image ${kind} ${name} ${container}=${repository}:never-ready
  - rest: 2s
  - ctl: rollout undo ${kind} ${name}

- name: crash
  title: new version crashes
  explain: The new version listens at first, and ends with an error after eight seconds, each time. After 30 seconds, somebody undoes the rollout.
  takes: 4
  needs: [versions, undo]
  versions: {crash: {exitAfter: 800ms, exitCode: 1}}
  app:
  - ctl: set image ${kind} ${name} ${container}=${repository}:crash
  - rest: 3s
  - ctl: rollout undo ${kind} ${name}

- name: errors
  title: new version answers errors
  explain: The new version answers its probes, and everybody else with an error. After 20 seconds, somebody undoes the rollout.
  takes: 4
  needs: [versions, service]
  versions: {errors: {failAfterRequests: 0, failure: {status: 500, body: "{pod} fails"}, sparesProbes: true}}
  app:
  - ctl: set image ${kind} ${name} ${container}=${repository}:errors
  - rest: 2s
  - ctl: rollout undo ${kind} ${name}

- name: no-image
  title: new image does not exist
  explain: Nobody has pushed the new image. After 20 seconds, somebody undoes the rollout.
  takes: 3
  needs: [versions, undo]
  app:
  - ctl: set image ${kind} ${name} ${container}=${repository}:not-found
  - rest: 2s
  - ctl: rollout undo ${kind} ${name}

- name: slow-start
  title: new version starts slowly
  explain: The new version takes 40 seconds until it listens, as without its cache. Half a minute after the first pod is ready, somebody undoes the rollout.
  takes: 15
  needs: [versions]
  versions: {slow-start: {startTime: 4s}}
  app:
  - ctl: set image ${kind} ${name} ${container}=${repository}:slow-start
  - await: {pods: {image: "${repository}:slow-start", ready: ">=1"}}
    within: ${slowly}
    optional: true
  - rest: 3s
  - ctl: rollout undo ${kind} ${name}

- name: undo
  title: undone in the middle
  explain: Somebody undoes the rollout while it is in the middle.
  takes: 2
  needs: [versions]
  app:
  - ctl: set image ${kind} ${name} ${container}=${version}
  - rest: 500ms
  - ctl: rollout undo ${kind} ${name}

- name: scale
  title: scaled in the middle
  explain: Somebody adds two pods while a new version is rolled out, and takes them away afterwards.
  takes: 8
  needs: [versions, replicas]
  app:
  - ctl: set image ${kind} ${name} ${container}=${version}
  - rest: 300ms
  - ctl: scale ${kind} ${name} --replicas=${more}
  - await: {rolledOut: {"${rolled}": "${name}", image: "${version}"}}
    optional: true
  - ctl: scale ${kind} ${name} --replicas=${replicas}

- name: drain
  title: each node is drained
  explain: Each node is drained, one after the other, as when a cluster is upgraded. A node takes pods again as soon as it is empty. Then all are drained at once, as when new nodes replace them.
  takes: 10
  cluster:
  - drain: node-0
    within: 10s
    optional: true
  - heal: node-0
  - drain: node-1
    within: 10s
    optional: true
  - heal: node-1
  - drain: node-2
    within: 10s
    optional: true
  - heal: node-2
  - drain: node-3
    within: 10s
    optional: true
  - heal: node-3
  - drain: all
    within: 2s
    optional: true

- name: failover
  title: control plane fails over
  explain: The leading apiserver and the leading controller-manager die while a new version is rolled out.
  takes: 7
  cluster:
  - fault: {kill: raft-leader}
    name: raft-leader
    after: 200ms
    for: 2s
  - fault: {kill: controller-leader}
    name: controller-leader
    after: 200ms
    for: 2s
  app:
  - ctl: set image ${kind} ${name} ${container}=${version}
  - await: {rolledOut: {"${rolled}": "${name}", image: "${version}"}}
    optional: true

- name: node-dies
  title: node dies in the rollout
  explain: The node with the most pods loses its power while a new version is rolled out, and comes back after 70 seconds.
  takes: 13
  retried: true
  cluster:
  - fault: {kill: busiest-node}
    name: dead-node
    after: 300ms
    for: 7s
  - rest: 8s
  app:
  - ctl: set image ${kind} ${name} ${container}=${version}
  - await: {rolledOut: {"${rolled}": "${name}", image: "${version}"}}
    within: 20s
    optional: true

- name: node-lost
  title: node stays dead
  explain: The node with the most pods loses its power for 140 seconds. This is asked of pods that tolerate a dead node for longer than Kubernetes' five minutes, or for 30 seconds at most.
  takes: 15
  needs: [patience]
  cluster:
  - fault: {kill: busiest-node}
    name: lost-node
    for: 14s
  - rest: 14500ms
  app:
  - rest: 7s
  - await: {rolledOut: {"${rolled}": "${name}"}}
    within: 6s
    optional: true

- name: zone
  title: a zone goes
  explain: Two of four nodes, all that one of three zones has, lose their power, and come back after 65 seconds.
  takes: 8
  needs: [service]
  zone: [node-0, node-1]
  cluster:
  - fault: {kill: node-0}
    name: zone-a
    for: 6500ms
  - fault: {kill: node-1}
    name: rest-of-zone-a
    for: 6500ms
  - rest: 7500ms

- name: back-end
  title: back ends are down
  explain: What several apps connect to, such as a database, is down for a minute. What counts is what that does to those apps.
  takes: 9
  needs: [backEnd]
  app:
  - meet: back ends are down
  - rest: 6s
  backEnd:
  - ctl: scale ${kind} ${name} --replicas=0
  - meet: back ends are down
  - rest: 6s
  - ctl: scale ${kind} ${name} --replicas=${replicas}

- name: webhook
  title: webhooks are down
  explain: The programs behind the admission webhooks do not answer while a new version is rolled out.
  takes: 7
  needs: [webhook]
  cluster:
  - ctl: apply -f webhooks.yaml
    exit: any
  - meet: webhooks are down
  app:
  - meet: webhooks are down
  - ctl: set image ${kind} ${name} ${container}=${version}
    exit: any
  - await: {pods: {image: "${version}", ready: ">=1"}}
    within: 5s
    optional: true
  after:
  - ctl: delete --ignore-not-found -f webhooks.yaml

- name: quota
  title: the quota is full
  explain: A new version is rolled out while the namespace may have no more pods than it has.
  takes: 8
  needs: [quota]
  cluster:
  - apply: {apiVersion: v1, kind: ResourceQuota, metadata: {name: full}, spec: {hard: {pods: "${pods}"}}}
  - meet: quota is full
  app:
  - meet: quota is full
  - ctl: set image ${kind} ${name} ${container}=${version}
  - await: {pods: {image: "${version}", ready: ">=1"}}
    within: 5s
    optional: true
  after:
  - ctl: delete quota full

- name: autoscaler
  title: applied while autoscaled
  explain: An autoscaler has added pods for the load, and somebody applies the same manifests again.
  takes: 7
  needs: [autoscaler]
  keepsSize: true
  app:
  - ctl: scale ${kind} ${name} --replicas=${most}
  - await: {rolledOut: {"${rolled}": "${name}"}}
    optional: true
  - ctl: apply -f ${file}
  - rest: 1s
