# The name of a Service overwrites a setting of a well-known image.
# expect: advice
# flags: --only application
apiVersion: apps/v1
kind: Deployment
metadata: {name: schema-registry}
spec:
  selector: {matchLabels: {app: schema-registry}}
  template:
    metadata: {labels: {app: schema-registry}}
    spec:
      containers:
      - name: schema-registry
        image: confluentinc/cp-schema-registry:7.6.0
        ports: [{containerPort: 8081}]
      enableServiceLinks: true
---
apiVersion: v1
kind: Service
metadata: {name: schema-registry}
spec: {selector: {app: schema-registry}, ports: [{port: 8081}]}
