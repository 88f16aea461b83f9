# A store shrinks from five members to three.
# expect: advice
# flags: --only application --from old.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  replicas: 3
  selector:
    matchLabels:
      app: etcd
  template:
    metadata:
      labels:
        app: etcd
    spec:
      containers:
      - name: etcd
        image: bitnami/etcd:3.5
        ports:
        - containerPort: 2379
        readinessProbe:
          tcpSocket:
            port: 2379
        volumeMounts:
        - name: data
          mountPath: /bitnami/etcd
  serviceName: etcd
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 1Gi
---
apiVersion: v1
kind: Service
metadata:
  name: etcd
spec:
  selector:
    app: etcd
  ports:
  - port: 2379
    targetPort: 2379
  clusterIP: None
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: e
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: etcd
