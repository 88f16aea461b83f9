# The containers only listen for their probes. The port 8080 is that of an outside host.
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
          - name: report
            image: shop/report:1
            env: [{name: HOST, value: 0.0.0.0}, {name: API_URL, value: "https://api.example.com:8080"}]
          - name: export
            image: shop/export:1
            livenessProbe: {tcpSocket: {port: 8080}}
