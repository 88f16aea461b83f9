name: jobs-pile-up
title: A CronJob keeps starting Jobs that never finish
explain: |
  A CronJob of the Wikidata Mismatch Finder had no `concurrencyPolicy`. Its Job never finished, and a new Job was
  started on every schedule. Thousands of Jobs piled up and caused trouble for the cluster itself.
  https://github.com/wmde/wikidata-mismatch-finder/pull/306

  In this scenario, the controllers' clock jumps ahead one minute at a time. The Jobs use up the namespace's pod quota,
  which stalls a rollout in the same namespace. The `holds` arm starts no Job while another one is running.
arms:
- name: fails
  rolloutsMayBeStuck: true
  steps:
  - apply: &shop
    - apiVersion: v1
      kind: ResourceQuota
      metadata: {name: pods}
      spec: {hard: {pods: "5"}}
    - apiVersion: v1
      kind: Service
      metadata: {name: shop}
      spec: {selector: {app: shop}, ports: [{port: 8080}]}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        replicas: 2
        selector: {matchLabels: {app: shop}}
        template:
          metadata: {labels: {app: shop}}
          spec:
            containers:
            - name: shop
              image: luksa/kubia:v1
              readinessProbe: {periodSeconds: 1, httpGet: {path: /, port: 8080}}
              lifecycle: {preStop: {sleep: {seconds: 10}}}
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop}
  - apply:
      apiVersion: batch/v1
      kind: CronJob
      metadata: {name: report}
      spec:
        schedule: "* * * * *"
        jobTemplate: &job
          spec:
            template:
              spec:
                restartPolicy: Never
                containers: [{name: report, image: busybox, command: [sleep, "3600"]}]
  - barrier: the clock starts jumping
  - fault: {clock: {of: controller-leader, skew: 1m}}
    name: one minute
  - await: {jobs: {cronJob: report, count: ">=1"}}
  - heal: one minute
  - fault: {clock: {of: controller-leader, skew: 2m}}
    name: two minutes
  - await: {jobs: {cronJob: report, count: ">=2"}}
  - heal: two minutes
  - fault: {clock: {of: controller-leader, skew: 3m}}
    name: three minutes
  - await: {jobs: {cronJob: report, count: ">=3"}}
  - barrier: three minutes have passed
  - ctl: set image deployment shop shop=luksa/kubia:v2
  - await: {rolledOut: {deployment: shop, image: "luksa/kubia:v2"}}
    within: 4s
    optional: true
  expect:
  - that: {newReplicaSet: {deployment: shop, image: "luksa/kubia:v2", available: 0}}

- name: holds
  steps:
  - apply: *shop
  - await: {rolledOut: {deployment: shop}}
  - load: {service: shop}
  - apply:
      apiVersion: batch/v1
      kind: CronJob
      metadata: {name: report}
      spec:
        schedule: "* * * * *"
        # The fix.
        concurrencyPolicy: Forbid
        jobTemplate: *job
  # The other arm advances the clock.
  - barrier: the clock starts jumping
  - barrier: three minutes have passed
  - ctl: set image deployment shop shop=luksa/kubia:v2
  - await: {rolledOut: {deployment: shop, image: "luksa/kubia:v2"}}
  expect:
  - that: {jobs: {cronJob: report, is: running, count: 1}}
  - that: {failedRequests: 0}
