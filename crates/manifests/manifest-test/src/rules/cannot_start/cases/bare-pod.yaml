# Nothing replaces a pod without a controller.
# expect: advice
# flags: --only application
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers: [{name: web, image: shop/web:1}]
