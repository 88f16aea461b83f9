# The ReplicationController of controller.yaml with a longer preStop hook. With four updates at once and the fast timing,
# the nodes of a busy machine can need more than the usual hook to learn that a pod is terminating.
apiVersion: v1
kind: ReplicationController
metadata:
  name: kubia-v1
spec:
  replicas: 3
  template:
    metadata:
      name: kubia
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
