name: clock-jumps
title: The controller-managers' clocks jump a day ahead and back, and a CronJob still starts each Job only once
explain: |
  A CronJob is scheduled for midnight. The clock of the leading controller-manager jumps a day ahead, so midnight seems
  to have passed and the Job starts. Then the clock is corrected, the leader is killed, and the clock of its successor
  jumps too. The finished Job has been deleted by then, but its scheduled time is still recorded, so no second Job
  starts.
mutant: forget-times
arms:
- name: schedule
  steps:
  - apply:
      apiVersion: batch/v1
      kind: CronJob
      metadata: {name: nightly}
      spec:
        schedule: "@daily"
        successfulJobsHistoryLimit: 0
        jobTemplate:
          spec:
            template:
              spec:
                restartPolicy: Never
                containers: [{name: report, image: busybox, command: [sh, -c, "sleep 1"]}]
  - fault: {clock: {of: controller-leader, skew: 24h}}
    name: ahead
  - await: {events: {reason: SuccessfulCreate, object: nightly}}
  - await: {jobs: {cronJob: nightly, count: 0}}
  - heal: ahead
  - fault: {kill: controller-leader}
    name: killed
    for: 2s
  - sleep: 4s
  - fault: {clock: {of: controller-leader, skew: 24h}}
    name: ahead-again
  - sleep: 8s
  expect:
  - that: {events: {reason: SuccessfulCreate, object: nightly, count: 1}}
    within: 1s
  - that: {jobs: {cronJob: nightly, count: 0}}
