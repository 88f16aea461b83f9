apiVersion: batch/v1
kind: Job
metadata: {name: work}
spec:
  suspend: true
  completions: 4
  parallelism: 2
  template:
    spec:
      restartPolicy: Never
      containers: [{name: work, image: busybox, command: [sleep, '3']}]
