# A CronJob gets a log shipper as an ordinary container.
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
          - {name: logs, image: "fluent/fluent-bit:3"}
