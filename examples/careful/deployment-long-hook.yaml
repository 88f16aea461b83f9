# The Deployment of deployment.yaml with a longer preStop hook. With the fast timing, the nodes of a busy machine can need
# more than the usual hook to learn that a pod is terminating: during four updates at once, or after both leaders die.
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
      terminationGracePeriodSeconds: 90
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
            sleep: {seconds: 80}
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
