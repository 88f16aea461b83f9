# The chapter's ReplicationController, configured to lose no requests, as in deployment.yaml.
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
