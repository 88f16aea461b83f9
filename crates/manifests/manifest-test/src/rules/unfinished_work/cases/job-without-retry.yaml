# A drain ends the only attempt of a Job.
# expect: advice
# flags: --only application
apiVersion: batch/v1
kind: Job
metadata: {name: export}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers: [{name: export, image: shop/export:1}]
