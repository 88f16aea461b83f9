apiVersion: apps/v1
kind: StatefulSet
metadata: {name: queue}
spec:
  selector: {matchLabels: {app: queue}}
  template:
    metadata: {labels: {app: queue, chart: shop-1}}
    spec:
      containers: [{name: queue, image: shop/queue:1, ports: [{containerPort: 80}]}]
---
apiVersion: v1
kind: Service
metadata: {name: queue}
spec: {selector: {app: queue}, ports: [{port: 80}]}
