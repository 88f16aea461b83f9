name: job-interrupted
title: The leading controller-manager is killed while it counts a Job's finished pods
explain: |
  The pods of a Job succeed. The leading controller-manager records them in the Job's status, and is killed before it
  removes their finalizers. The next leader finds both the pods and the status. It must count each success exactly once,
  for indexed and non-indexed Jobs.
mutant: count-again
arms:
- name: jobs
  steps:
  - fault: {slow: {from: controller-managers, delay: 200ms}}
    name: slow
  - apply:
      apiVersion: batch/v1
      kind: Job
      metadata: {name: sums}
      spec:
        completions: 4
        parallelism: 4
        template:
          spec:
            restartPolicy: Never
            containers: [{name: sum, image: busybox, command: [sh, -c, "sleep 50"]}]
  - await: {job: {name: sums, active: 4}}
  - fault: {kill: controller-leader}
    name: killed
    when: {job: {name: sums, active: "<=3"}}
    for: 3s
  - await: {job: {name: sums, is: complete}}
  - apply:
      apiVersion: batch/v1
      kind: Job
      metadata: {name: parts}
      spec:
        completionMode: Indexed
        completions: 4
        parallelism: 4
        template:
          spec:
            restartPolicy: Never
            containers: [{name: part, image: busybox, command: [sh, -c, "sleep 50"]}]
  - await: {job: {name: parts, active: 4}}
  - fault: {kill: controller-leader}
    name: killed-again
    when: {job: {name: parts, active: "<=3"}}
    for: 3s
  - await: {job: {name: parts, is: complete}}
  expect:
  - that: {job: {name: sums, is: complete, succeeded: 4, failed: 0, active: 0}}
    stays: 3s
  - that: {job: {name: parts, is: complete, succeeded: 4, failed: 0, active: 0}}
