apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: websites.go.example.com
spec:
  group: go.example.com
  scope: Namespaced
  names: {plural: websites, singular: website, kind: Website, listKind: WebsiteList}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            required: [replicas]
            properties:
              replicas:
                type: integer
                x-kubernetes-validations: [{rule: self < 10, message: at most nine}]
          status:
            type: object
            properties:
              observedGeneration: {type: integer}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: go-operator}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: go-operator}
rules:
- {apiGroups: [go.example.com], resources: [websites], verbs: [get, list, watch, update, patch]}
- {apiGroups: [go.example.com], resources: [websites/status, websites/finalizers], verbs: [get, update, patch]}
- {apiGroups: [apps], resources: [deployments], verbs: [get, list, watch, create, update, patch, delete]}
- {apiGroups: [""], resources: [events], verbs: [create, patch]}
- {apiGroups: [events.k8s.io], resources: [events], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: go-operator-election}
rules:
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list, watch, create, update, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: go-operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: go-operator}
subjects: [{kind: ServiceAccount, name: go-operator, namespace: default}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: go-operator-election}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: go-operator-election}
subjects: [{kind: ServiceAccount, name: go-operator, namespace: default}]
