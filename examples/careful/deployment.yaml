# The chapter's Deployment, configured to lose no requests. A pod gets requests only after it passes its readiness probe.
# On termination, the preStop hook keeps the pod serving until no node sends it requests. The hook waits longer than the
# control plane usually takes to elect new leaders.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kubia
spec:
  replicas: 3
  selector:
    matchLabels:
      app: kubia
  template:
    metadata:
      labels:
        app: kubia
    spec:
      containers:
      - name: nodejs
        image: luksa/kubia:v1
        ports:
        - containerPort: 8080
        readinessProbe:
          periodSeconds: 1
          httpGet: {path: /, port: 8080}
        lifecycle:
          preStop:
            sleep: {seconds: 25}
---
apiVersion: v1
kind: Service
metadata:
  name: kubia
spec:
  type: LoadBalancer
  selector:
    app: kubia
  ports:
  - port: 80
    targetPort: 8080
