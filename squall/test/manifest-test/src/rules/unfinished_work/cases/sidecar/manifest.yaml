# A CronJob gets a log shipper as a sidecar.
# expect: none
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
          initContainers: [{name: logs, image: "fluent/fluent-bit:3", restartPolicy: Always}]
