# A CronJob gets an unknown program that serves its main container.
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
          - name: report
            image: shop/report:1
            env: [{name: LOG_ADDRESS, value: "localhost:5170"}]
          - name: logs
            image: shop/logs:1
            startupProbe: {tcpSocket: {port: 5170}}
