# Runs a thousand random scenarios on twenty pods of a Kubernetes cluster. Each pod writes its results to the volume.
# Afterwards, run "squall chaos merge *.json" on a machine that can read the volume to get one report.
# Kubernetes numbers the pods from 0, which "--shard" accepts.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: chaos-results
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: chaos
spec:
  completionMode: Indexed
  completions: 20
  parallelism: 20
  # A failed run is a result, so do not retry it.
  backoffLimitPerIndex: 0
  maxFailedIndexes: 20
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: squall
        image: squall:0.1.0
        args:
        - chaos
        - random
        - --seed=1
        - --runs=1000
        - --shard=$(JOB_COMPLETION_INDEX)/20
        - --results=/results/$(JOB_COMPLETION_INDEX).json
        resources:
          requests:
            cpu: "2"
            memory: 1Gi
        volumeMounts:
        - name: results
          mountPath: /results
      volumes:
      - name: results
        persistentVolumeClaim:
          claimName: chaos-results
