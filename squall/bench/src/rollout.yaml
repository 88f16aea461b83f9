apiVersion: apps/v1
kind: Deployment
metadata:
  name: bench
spec:
  revisionHistoryLimit: 2
  selector:
    matchLabels: {app: bench}
  template:
    metadata:
      labels: {app: bench}
    spec:
      containers:
      - name: bench
        image: bench:v1
