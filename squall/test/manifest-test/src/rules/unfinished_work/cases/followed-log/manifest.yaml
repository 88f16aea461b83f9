# A CronJob gets a container that follows a log file.
# expect: error
# flags: --only application --from old.yaml
apiVersion: batch/v1
kind: CronJob
metadata: {name: report}
spec:
  schedule: "@daily"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
          - {name: report, image: "shop/report:1"}
          - {name: logs, image: "shop/logs:1", command: [tail, -F, /tmp/report.log]}
