# Answers of Kubernetes 1.36.3. Objects have the name "x", and the namespace "default" if they are in one.
apiVersion: apps/v1
kind: ControllerRevision
cases:
- case: "plain"
  data: {"a": 1}
  revision: 1
  becomes: {"data": {"a": 1}, "revision": 1}
- case: "a negative revision"
  data: {"a": 1}
  revision: -1
  errors:
  - "revision: Invalid value: -1: must be greater than or equal to 0"
- case: "no data"
  revision: 1
  errors:
  - "data: Required value: data is mandatory"
- case: "other data"
  data: {"a": 2}
  revision: 1
  metadata: {"resourceVersion": "1"}
  old: {"data": {"a": 1}, "revision": 1, "metadata": {"resourceVersion": "1"}}
  errors:
  - "data: Invalid value: {\"a\":2}: field is immutable"
- case: "another revision"
  data: {"a": 1}
  revision: 2
  metadata: {"resourceVersion": "1"}
  old: {"data": {"a": 1}, "revision": 1, "metadata": {"resourceVersion": "1"}}
---
apiVersion: apps/v1
kind: DaemonSet
cases:
- case: "plain"
  spec: {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}
  becomes: {"spec": {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 1, "maxSurge": 0}}, "revisionHistoryLimit": 10}, "status": {"currentNumberScheduled": 0, "numberMisscheduled": 0, "desiredNumberScheduled": 0, "numberReady": 0}}
- case: "no selector"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}
  errors:
  - "spec.template.metadata.labels: Invalid value: {\"app\":\"a\"}: `selector` does not match template `labels`"
- case: "another selector"
  spec: {"selector": {"matchLabels": {"app": "b"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}
  errors:
  - "spec.template.metadata.labels: Invalid value: {\"app\":\"a\"}: `selector` does not match template `labels`"
- case: "negative readiness"
  spec: {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "minReadySeconds": -1}
  errors:
  - "spec.minReadySeconds: Invalid value: -1: must be greater than or equal to 0"
- case: "no restarts"
  spec: {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "OnFailure"}}}
  errors:
  - "spec.template.spec.restartPolicy: Unsupported value: \"OnFailure\": supported values: \"Always\""
- case: "on delete"
  spec: {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "updateStrategy": {"type": "OnDelete"}}
  becomes: {"spec": {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "updateStrategy": {"type": "OnDelete"}, "revisionHistoryLimit": 10}, "status": {"currentNumberScheduled": 0, "numberMisscheduled": 0, "desiredNumberScheduled": 0, "numberReady": 0}}
- case: "an unknown strategy"
  spec: {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "updateStrategy": {"type": "Some"}}
  errors:
  - "spec.updateStrategy: Unsupported value: {\"Type\":\"Some\",\"RollingUpdate\":null}: supported values: \"RollingUpdate\", \"OnDelete\""
- case: "nothing may be missing"
  spec: {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "updateStrategy": {"rollingUpdate": {"maxUnavailable": 0}}}
  errors:
  - "spec.updateStrategy.rollingUpdate.maxUnavailable: Required value: cannot be 0 when maxSurge is 0"
- case: "more at once"
  spec: {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "updateStrategy": {"rollingUpdate": {"maxUnavailable": 0, "maxSurge": "20%"}}}
  becomes: {"spec": {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 0, "maxSurge": "20%"}}, "revisionHistoryLimit": 10}, "status": {"currentNumberScheduled": 0, "numberMisscheduled": 0, "desiredNumberScheduled": 0, "numberReady": 0}}
- case: "both"
  spec: {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "updateStrategy": {"rollingUpdate": {"maxUnavailable": 1, "maxSurge": 1}}}
  errors:
  - "spec.updateStrategy.rollingUpdate.maxSurge: Invalid value: 1: may not be set when maxUnavailable is non-zero"
- case: "over all"
  spec: {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "updateStrategy": {"rollingUpdate": {"maxUnavailable": "120%"}}}
  errors:
  - "spec.updateStrategy.rollingUpdate.maxUnavailable: Invalid value: \"120%\": must not be greater than 100%"
- case: "negative history"
  spec: {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "revisionHistoryLimit": -1}
  errors:
  - "spec.revisionHistoryLimit: Invalid value: -1: must be greater than or equal to 0"
- case: "another selector later"
  spec: {"selector": {"matchLabels": {"app": "b"}}, "template": {"metadata": {"labels": {"app": "b"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}
  metadata: {"resourceVersion": "1"}
  old: {"spec": {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}, "metadata": {"resourceVersion": "1"}}
  errors:
  - "spec.selector: Invalid value: {\"matchLabels\":{\"app\":\"b\"}}: field is immutable"
- case: "another image"
  spec: {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "j"}]}}}
  metadata: {"resourceVersion": "1"}
  old: {"spec": {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}, "metadata": {"resourceVersion": "1"}}
---
apiVersion: apps/v1
kind: Deployment
cases:
- case: "plain"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": "25%", "maxSurge": "25%"}}, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600}}
- case: "no selector"
  spec: {"template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.selector: Required value"
  - "spec.template.metadata.labels: Invalid value: {\"a\":\"b\"}: `selector` does not match template `labels`"
- case: "an empty selector"
  spec: {"selector": {}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.selector: Invalid value: {}: empty selector is invalid for deployment"
- case: "a selector of other labels"
  spec: {"selector": {"matchLabels": {"a": "c"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.template.metadata.labels: Invalid value: {\"a\":\"b\"}: `selector` does not match template `labels`"
- case: "a selector with an unknown operator"
  spec: {"selector": {"matchExpressions": [{"key": "a", "operator": "Is", "values": ["b"]}]}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.selector.matchExpressions[0].operator: Invalid value: \"Is\": not a valid selector operator"
  - "spec.selector: Invalid value: {\"matchExpressions\":[{\"key\":\"a\",\"operator\":\"Is\",\"values\":[\"b\"]}]}: invalid label selector"
- case: "a selector without values"
  spec: {"selector": {"matchExpressions": [{"key": "a", "operator": "In"}]}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.selector.matchExpressions[0].values: Required value: must be specified when `operator` is 'In' or 'NotIn'"
  - "spec.selector: Invalid value: {\"matchExpressions\":[{\"key\":\"a\",\"operator\":\"In\"}]}: invalid label selector"
- case: "a selector with a wrong value"
  spec: {"selector": {"matchExpressions": [{"key": "a", "operator": "In", "values": ["b c"]}]}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.selector.matchExpressions[0].values[0]: Invalid value: \"b c\": a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')"
  - "spec.selector: Invalid value: {\"matchExpressions\":[{\"key\":\"a\",\"operator\":\"In\",\"values\":[\"b c\"]}]}: invalid label selector"
- case: "a selector with a wrong label"
  spec: {"selector": {"matchLabels": {"a b": "c d"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.selector.matchLabels: Invalid value: \"a b\": name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"
  - "spec.selector.matchLabels: Invalid value: \"c d\": a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')"
  - "spec.selector: Invalid value: {\"matchLabels\":{\"a b\":\"c d\"}}: invalid label selector"
- case: "negative replicas"
  spec: {"replicas": -1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.replicas: Invalid value: -1: must be greater than or equal to 0"
- case: "negative times"
  spec: {"minReadySeconds": -1, "revisionHistoryLimit": -1, "progressDeadlineSeconds": -1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.minReadySeconds: Invalid value: -1: must be greater than or equal to 0"
  - "spec.revisionHistoryLimit: Invalid value: -1: must be greater than or equal to 0"
  - "spec.progressDeadlineSeconds: Invalid value: -1: must be greater than or equal to 0"
  - "spec.progressDeadlineSeconds: Invalid value: -1: must be greater than minReadySeconds"
- case: "a deadline before it is ready"
  spec: {"minReadySeconds": 10, "progressDeadlineSeconds": 10, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.progressDeadlineSeconds: Invalid value: 10: must be greater than minReadySeconds"
- case: "an unknown strategy"
  spec: {"strategy": {"type": "BlueGreen"}, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.strategy: Unsupported value: {\"Type\":\"BlueGreen\",\"RollingUpdate\":null}: supported values: \"Recreate\", \"RollingUpdate\""
- case: "recreation with parameters"
  spec: {"strategy": {"type": "Recreate", "rollingUpdate": {"maxSurge": 1}}, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.strategy.rollingUpdate: Forbidden: may not be specified when strategy `type` is 'Recreate'"
- case: "no pods more and none less"
  spec: {"strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 0}}, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.strategy.rollingUpdate.maxUnavailable: Invalid value: 0: may not be 0 when `maxSurge` is 0"
- case: "no percent more and none less"
  spec: {"strategy": {"rollingUpdate": {"maxSurge": "0%", "maxUnavailable": "0%"}}, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.strategy.rollingUpdate.maxUnavailable: Invalid value: \"0%\": may not be 0 when `maxSurge` is 0"
- case: "negative steps"
  spec: {"strategy": {"rollingUpdate": {"maxSurge": -1, "maxUnavailable": -1}}, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.strategy.rollingUpdate.maxUnavailable: Invalid value: -1: must be greater than or equal to 0"
  - "spec.strategy.rollingUpdate.maxSurge: Invalid value: -1: must be greater than or equal to 0"
- case: "steps that are no percentages"
  spec: {"strategy": {"rollingUpdate": {"maxSurge": "half", "maxUnavailable": "10"}}, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.strategy.rollingUpdate.maxUnavailable: Invalid value: \"10\": a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for validation is '[0-9]+%')"
  - "spec.strategy.rollingUpdate.maxSurge: Invalid value: \"half\": a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for validation is '[0-9]+%')"
- case: "more than all unavailable"
  spec: {"strategy": {"rollingUpdate": {"maxUnavailable": "101%"}}, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.strategy.rollingUpdate.maxUnavailable: Invalid value: \"101%\": must not be greater than 100%"
- case: "a template that ends"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.template.spec.restartPolicy: Unsupported value: \"Never\": supported values: \"Always\""
- case: "a template with a deadline"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"activeDeadlineSeconds": 5, "containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.template.spec.activeDeadlineSeconds: Forbidden: activeDeadlineSeconds in ReplicaSet is not Supported"
- case: "a template without containers"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {}}}
  errors:
  - "spec.template.spec.containers: Required value"
- case: "a template with wrong labels"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b", "c d": "e"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.template.labels: Invalid value: \"c d\": name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"
- case: "a template with wrong annotations"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}, "annotations": {"c d": "e"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.template.annotations: Invalid value: \"c d\": name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"
- case: "a template with an image volume without a name"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}], "volumes": [{"name": "v", "image": {}}]}}}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"volumes": [{"name": "v", "image": {"pullPolicy": "IfNotPresent"}}], "containers": [{"name": "a", "image": "b", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": "25%", "maxSurge": "25%"}}, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600}}
- case: "a template with host network"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"hostNetwork": true, "containers": [{"name": "a", "image": "b", "ports": [{"containerPort": 80}]}]}}}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b", "ports": [{"containerPort": 80, "protocol": "TCP"}], "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "hostNetwork": true, "securityContext": {}, "schedulerName": "default-scheduler"}}, "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": "25%", "maxSurge": "25%"}}, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600}}
- case: "a template with an ephemeral container"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}], "ephemeralContainers": [{"name": "e", "image": "b"}]}}}
  errors:
  - "spec.template.spec.ephemeralContainers: Forbidden: ephemeral containers not allowed in pod template"
- case: "a template with limits"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b", "resources": {"limits": {"cpu": 1}}}]}}}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b", "resources": {"limits": {"cpu": "1"}}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": "25%", "maxSurge": "25%"}}, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600}}
- case: "a template with a negative grace period"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"terminationGracePeriodSeconds": -5, "containers": [{"name": "a", "image": "b"}]}}}
  warnings:
  - "spec.template.spec.terminationGracePeriodSeconds: must be >= 0; negative values are invalid and will be treated as 1"
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": -5, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": "25%", "maxSurge": "25%"}}, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600}}
- case: "another selector"
  spec: {"selector": {"matchLabels": {"a": "b", "c": "d"}}, "template": {"metadata": {"labels": {"a": "b", "c": "d"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  old: {"spec": {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}}
  errors:
  - "spec.selector: Invalid value: {\"matchLabels\":{\"a\":\"b\",\"c\":\"d\"}}: field is immutable"
- case: "a warning: a name with dots"
  metadata: {"name": "a.b"}
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  warnings:
  - "metadata.name: this is used in Pod names and hostnames, which can result in surprising behavior; a DNS label is recommended: [must not contain dots]"
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": "25%", "maxSurge": "25%"}}, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600}}
- case: "a warning: a variable that hides another"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}, "annotations": {"container.apparmor.security.beta.kubernetes.io/a": "runtime/default"}}, "spec": {"containers": [{"name": "a", "image": "b", "env": [{"name": "A", "value": "x"}, {"name": "A", "value": "y"}]}]}}}
  warnings:
  - "spec.template.metadata.annotations[container.apparmor.security.beta.kubernetes.io/a]: deprecated since v1.30; use the \"appArmorProfile\" field instead"
  - "spec.template.spec.containers[0].env[1]: hides previous definition of \"A\", which may be dropped when using apply"
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}, "annotations": {"container.apparmor.security.beta.kubernetes.io/a": "runtime/default"}}, "spec": {"containers": [{"name": "a", "image": "b", "env": [{"name": "A", "value": "x"}, {"name": "A", "value": "y"}], "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": "25%", "maxSurge": "25%"}}, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600}}
---
apiVersion: apps/v1
kind: ReplicaSet
cases:
- case: "plain"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}}}
- case: "no selector"
  spec: {"template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.selector: Required value"
  - "spec.template.metadata.labels: Invalid value: {\"a\":\"b\"}: `selector` does not match template `labels`"
- case: "an empty selector"
  spec: {"selector": {}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.selector: Invalid value: {}: empty selector is invalid for deployment"
- case: "a selector of other labels"
  spec: {"selector": {"matchLabels": {"a": "c"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.template.metadata.labels: Invalid value: {\"a\":\"b\"}: `selector` does not match template `labels`"
- case: "negative numbers"
  spec: {"replicas": -1, "minReadySeconds": -1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.replicas: Invalid value: -1: must be greater than or equal to 0"
  - "spec.minReadySeconds: Invalid value: -1: must be greater than or equal to 0"
- case: "no template"
  spec: {"selector": {"matchLabels": {"a": "b"}}}
  errors:
  - "spec.template.metadata.labels: Invalid value: null: `selector` does not match template `labels`"
  - "spec.template.spec.containers: Required value"
- case: "a template that ends"
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"restartPolicy": "OnFailure", "activeDeadlineSeconds": 1, "containers": [{"name": "a", "image": "b"}]}}}
  errors:
  - "spec.template.spec.restartPolicy: Unsupported value: \"OnFailure\": supported values: \"Always\""
  - "spec.template.spec.activeDeadlineSeconds: Forbidden: activeDeadlineSeconds in ReplicaSet is not Supported"
- case: "another selector"
  spec: {"selector": {"matchLabels": {"a": "b", "c": "d"}}, "template": {"metadata": {"labels": {"a": "b", "c": "d"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  old: {"spec": {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}}
  errors:
  - "spec.selector: Invalid value: {\"matchLabels\":{\"a\":\"b\",\"c\":\"d\"}}: field is immutable"
- case: "a warning: a name with dots"
  metadata: {"name": "a.b"}
  spec: {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b"}]}}}
  warnings:
  - "metadata.name: this is used in Pod names and hostnames, which can result in surprising behavior; a DNS label is recommended: [must not contain dots]"
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "b", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}}}
---
apiVersion: apps/v1
kind: StatefulSet
cases:
- case: "plain"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "serviceName": "s", "podManagementPolicy": "OrderedReady", "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}, "revisionHistoryLimit": 10, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain", "whenScaled": "Retain"}}, "status": {"replicas": 0, "availableReplicas": 0}}
- case: "no selector"
  spec: {"serviceName": "s", "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}
  errors:
  - "spec.selector: Required value"
  - "spec.template.metadata.labels: Invalid value: {\"app\":\"a\"}: `selector` does not match template `labels`"
- case: "another selector"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "b"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}
  errors:
  - "spec.template.metadata.labels: Invalid value: {\"app\":\"a\"}: `selector` does not match template `labels`"
- case: "an empty selector"
  spec: {"serviceName": "s", "selector": {}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}
  errors:
  - "spec.selector: Invalid value: {}: empty selector is invalid for statefulset"
- case: "negative replicas"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "replicas": -1}
  errors:
  - "spec.replicas: Invalid value: -1: must be greater than or equal to 0"
- case: "negative readiness"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "minReadySeconds": -1}
  errors:
  - "spec.minReadySeconds: Invalid value: -1: must be greater than or equal to 0"
- case: "an unknown policy"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "podManagementPolicy": "Some"}
  errors:
  - "spec.podManagementPolicy: Invalid value: \"Some\": must be 'OrderedReady' or 'Parallel'"
- case: "in parallel"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "podManagementPolicy": "Parallel"}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "serviceName": "s", "podManagementPolicy": "Parallel", "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}, "revisionHistoryLimit": 10, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain", "whenScaled": "Retain"}}, "status": {"replicas": 0, "availableReplicas": 0}}
- case: "a strategy without a type"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "updateStrategy": {"rollingUpdate": {"partition": 1}}}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "serviceName": "s", "podManagementPolicy": "OrderedReady", "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 1}}, "revisionHistoryLimit": 10, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain", "whenScaled": "Retain"}}, "status": {"replicas": 0, "availableReplicas": 0}}
- case: "on delete"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "updateStrategy": {"type": "OnDelete"}}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "serviceName": "s", "podManagementPolicy": "OrderedReady", "updateStrategy": {"type": "OnDelete"}, "revisionHistoryLimit": 10, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain", "whenScaled": "Retain"}}, "status": {"replicas": 0, "availableReplicas": 0}}
- case: "on delete with a partition"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "updateStrategy": {"type": "OnDelete", "rollingUpdate": {"partition": 1}}}
  errors:
  - "spec.updateStrategy.rollingUpdate: Invalid value: {\"Partition\":1,\"MaxUnavailable\":null}: only allowed for updateStrategy 'RollingUpdate'"
- case: "an unknown strategy"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "updateStrategy": {"type": "Some"}}
  errors:
  - "spec.updateStrategy: Invalid value: {\"Type\":\"Some\",\"RollingUpdate\":null}: must be 'RollingUpdate' or 'OnDelete'"
- case: "a negative partition"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": -1}}}
  errors:
  - "spec.updateStrategy.rollingUpdate.partition: Invalid value: -1: must be greater than or equal to 0"
- case: "no restarts"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}
  errors:
  - "spec.template.spec.restartPolicy: Unsupported value: \"Never\": supported values: \"Always\""
- case: "a deadline"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "activeDeadlineSeconds": 5}}}
  errors:
  - "spec.template.spec.activeDeadlineSeconds: Forbidden: activeDeadlineSeconds in StatefulSet is not Supported"
- case: "a claim"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "volumeClaimTemplates": [{"metadata": {"name": "d"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}]}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "volumeClaimTemplates": [{"kind": "PersistentVolumeClaim", "apiVersion": "v1", "metadata": {"name": "d"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, "volumeMode": "Filesystem"}, "status": {"phase": "Pending"}}], "serviceName": "s", "podManagementPolicy": "OrderedReady", "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}, "revisionHistoryLimit": 10, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain", "whenScaled": "Retain"}}, "status": {"replicas": 0, "availableReplicas": 0}}
- case: "a claim without a size"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "volumeClaimTemplates": [{"metadata": {"name": "d"}, "spec": {"accessModes": ["ReadWriteOnce"]}}]}
  errors:
  - "spec.volumeClaimTemplates[0].spec.resources[storage]: Required value"
- case: "claims are deleted"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"}}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "serviceName": "s", "podManagementPolicy": "OrderedReady", "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}, "revisionHistoryLimit": 10, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete", "whenScaled": "Retain"}}, "status": {"replicas": 0, "availableReplicas": 0}}
- case: "an unknown retention"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Keep", "whenScaled": "Delete"}}
  errors:
  - "spec.persistentVolumeClaimRetentionPolicy.whenDeleted: Unsupported value: \"Keep\": supported values: \"Retain\", \"Delete\""
- case: "ordinals"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "ordinals": {"start": 5}}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "serviceName": "s", "podManagementPolicy": "OrderedReady", "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}, "revisionHistoryLimit": 10, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain", "whenScaled": "Retain"}, "ordinals": {"start": 5}}, "status": {"replicas": 0, "availableReplicas": 0}}
- case: "negative ordinals"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "ordinals": {"start": -5}}
  errors:
  - "spec.ordinals.start: Invalid value: -5: must be greater than or equal to 0"
- case: "a bad service name"
  spec: {"serviceName": "A_b", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}
  errors:
  - "spec.serviceName: Invalid value: \"A_b\": a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?')"
- case: "no container"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": []}}}
  errors:
  - "spec.template.spec.containers: Required value"
- case: "more replicas"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "replicas": 5}
  metadata: {"resourceVersion": "1"}
  old: {"spec": {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}, "metadata": {"resourceVersion": "1"}}
- case: "another service"
  spec: {"serviceName": "z", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}
  metadata: {"resourceVersion": "1"}
  old: {"spec": {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}, "metadata": {"resourceVersion": "1"}}
  errors:
  - "spec: Forbidden: updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden"
- case: "another template"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "j"}]}}}
  metadata: {"resourceVersion": "1"}
  old: {"spec": {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}, "metadata": {"resourceVersion": "1"}}
- case: "another management"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "podManagementPolicy": "Parallel"}
  metadata: {"resourceVersion": "1"}
  old: {"spec": {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}, "metadata": {"resourceVersion": "1"}}
  errors:
  - "spec: Forbidden: updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden"
- case: "an old label of nodes"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "nodeSelector": {"beta.kubernetes.io/os": "linux"}}}}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "nodeSelector": {"beta.kubernetes.io/os": "linux"}, "securityContext": {}, "schedulerName": "default-scheduler"}}, "serviceName": "s", "podManagementPolicy": "OrderedReady", "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}, "revisionHistoryLimit": 10, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain", "whenScaled": "Retain"}}, "status": {"replicas": 0, "availableReplicas": 0}}
  warnings:
  - "spec.template.spec.nodeSelector[beta.kubernetes.io/os]: deprecated since v1.14; use \"kubernetes.io/os\" instead"
- case: "half a byte"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "volumeClaimTemplates": [{"metadata": {"name": "d"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1500m"}}}}]}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "volumeClaimTemplates": [{"kind": "PersistentVolumeClaim", "apiVersion": "v1", "metadata": {"name": "d"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1500m"}}, "volumeMode": "Filesystem"}, "status": {"phase": "Pending"}}], "serviceName": "s", "podManagementPolicy": "OrderedReady", "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}, "revisionHistoryLimit": 10, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain", "whenScaled": "Retain"}}, "status": {"replicas": 0, "availableReplicas": 0}}
  warnings:
  - "spec.volumeClaimTemplates[0].resources.requests[storage]: fractional byte value \"1500m\" is invalid, must be an integer"
- case: "all revisions"
  spec: {"serviceName": "s", "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}, "revisionHistoryLimit": -1}
  becomes: {"spec": {"replicas": 1, "selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "serviceName": "s", "podManagementPolicy": "OrderedReady", "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}, "revisionHistoryLimit": -1, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain", "whenScaled": "Retain"}}, "status": {"replicas": 0, "availableReplicas": 0}}
  warnings:
  - "spec.revisionHistoryLimit: a negative value retains all historical revisions; a value >= 0 is recommended"
---
apiVersion: batch/v1
kind: CronJob
cases:
- case: "plain"
  spec: {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  becomes: {"spec": {"schedule": "*/5 * * * *", "concurrencyPolicy": "Allow", "suspend": false, "jobTemplate": {"metadata": {}, "spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}}}, "successfulJobsHistoryLimit": 3, "failedJobsHistoryLimit": 1}, "status": {}}
- case: "daily"
  spec: {"schedule": "@daily", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  becomes: {"spec": {"schedule": "@daily", "concurrencyPolicy": "Allow", "suspend": false, "jobTemplate": {"metadata": {}, "spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}}}, "successfulJobsHistoryLimit": 3, "failedJobsHistoryLimit": 1}, "status": {}}
- case: "every hour"
  spec: {"schedule": "@every 1h", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  becomes: {"spec": {"schedule": "@every 1h", "concurrencyPolicy": "Allow", "suspend": false, "jobTemplate": {"metadata": {}, "spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}}}, "successfulJobsHistoryLimit": 3, "failedJobsHistoryLimit": 1}, "status": {}}
- case: "no schedule"
  spec: {"schedule": "", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  errors:
  - "spec.schedule: Required value"
- case: "too few fields"
  spec: {"schedule": "* * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  errors:
  - "spec.schedule: Invalid value: \"* * *\": expected exactly 5 fields, found 3: [* * *]"
- case: "a minute too far"
  spec: {"schedule": "61 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  errors:
  - "spec.schedule: Invalid value: \"61 * * * *\": end of range (61) above maximum (59): 61"
- case: "a word"
  spec: {"schedule": "a * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  errors:
  - "spec.schedule: Invalid value: \"a * * * *\": failed to parse int from a: strconv.Atoi: parsing \"a\": invalid syntax"
- case: "names"
  spec: {"schedule": "0 0 * JAN MON-FRI", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  becomes: {"spec": {"schedule": "0 0 * JAN MON-FRI", "concurrencyPolicy": "Allow", "suspend": false, "jobTemplate": {"metadata": {}, "spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}}}, "successfulJobsHistoryLimit": 3, "failedJobsHistoryLimit": 1}, "status": {}}
- case: "a range backwards"
  spec: {"schedule": "5-1 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  errors:
  - "spec.schedule: Invalid value: \"5-1 * * * *\": beginning of range (5) beyond end of range (1): 5-1"
- case: "a step of nothing"
  spec: {"schedule": "*/0 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  errors:
  - "spec.schedule: Invalid value: \"*/0 * * * *\": step of range should be a positive number: */0"
- case: "a time zone"
  spec: {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}, "timeZone": "Europe/Berlin"}
  becomes: {"spec": {"schedule": "*/5 * * * *", "timeZone": "Europe/Berlin", "concurrencyPolicy": "Allow", "suspend": false, "jobTemplate": {"metadata": {}, "spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}}}, "successfulJobsHistoryLimit": 3, "failedJobsHistoryLimit": 1}, "status": {}}
- case: "no time zone"
  spec: {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}, "timeZone": ""}
  errors:
  - "spec.timeZone: Invalid value: \"\": timeZone must be nil or non-empty string"
- case: "an unknown time zone"
  spec: {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}, "timeZone": "Mars/Base"}
  errors:
  - "spec.timeZone: Invalid value: \"Mars/Base\": unknown time zone Mars/Base"
- case: "a zone in the schedule"
  spec: {"schedule": "TZ=UTC 0 0 * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  errors:
  - "spec.schedule: Invalid value: \"TZ=UTC 0 0 * * *\": cannot use TZ or CRON_TZ in schedule, use timeZone field instead"
- case: "an unknown policy"
  spec: {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}, "concurrencyPolicy": "Some"}
  errors:
  - "spec.concurrencyPolicy: Unsupported value: \"Some\": supported values: \"Allow\", \"Forbid\", \"Replace\""
- case: "replace"
  spec: {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}, "concurrencyPolicy": "Replace"}
  becomes: {"spec": {"schedule": "*/5 * * * *", "concurrencyPolicy": "Replace", "suspend": false, "jobTemplate": {"metadata": {}, "spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}}}, "successfulJobsHistoryLimit": 3, "failedJobsHistoryLimit": 1}, "status": {}}
- case: "negative numbers"
  spec: {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}, "startingDeadlineSeconds": -1, "successfulJobsHistoryLimit": -1, "failedJobsHistoryLimit": -1}
  errors:
  - "spec.startingDeadlineSeconds: Invalid value: -1: must be greater than or equal to 0"
  - "spec.successfulJobsHistoryLimit: Invalid value: -1: must be greater than or equal to 0"
  - "spec.failedJobsHistoryLimit: Invalid value: -1: must be greater than or equal to 0"
- case: "a selector"
  spec: {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "selector": {"matchLabels": {"app": "a"}}}}}
  errors:
  - "spec.jobTemplate.spec.selector: Invalid value: {\"matchLabels\":{\"app\":\"a\"}}: `selector` will be auto-generated"
- case: "by hand"
  spec: {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "manualSelector": true}}}
  errors:
  - "spec.jobTemplate.spec.manualSelector: Unsupported value: true: supported values: \"nil\", \"false\""
- case: "restarts always"
  spec: {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Always"}}}}}
  errors:
  - "spec.jobTemplate.spec.template.spec.restartPolicy: Required value: valid values: \"OnFailure\", \"Never\""
- case: "too long a name"
  spec: {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  metadata: {"name": "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}
  errors:
  - "metadata.name: Invalid value: \"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\": must be no more than 52 characters"
- case: "another schedule"
  spec: {"schedule": "1 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}
  metadata: {"resourceVersion": "1"}
  old: {"spec": {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}}}, "metadata": {"resourceVersion": "1"}}
---
apiVersion: batch/v1
kind: Job
cases:
- case: "plain"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}
  becomes: {"spec": {"parallelism": 1, "completions": 1, "backoffLimit": 6, "manualSelector": false, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "completionMode": "NonIndexed", "suspend": false, "podReplacementPolicy": "TerminatingOrFailed"}, "status": {}}
- case: "restarts always"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Always"}}}
  errors:
  - "spec.template.spec.restartPolicy: Required value: valid values: \"OnFailure\", \"Never\""
- case: "no restart policy"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}
  errors:
  - "spec.template.spec.restartPolicy: Required value: valid values: \"OnFailure\", \"Never\""
- case: "negative numbers"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "parallelism": -1, "completions": -2, "backoffLimit": -3, "activeDeadlineSeconds": -4, "ttlSecondsAfterFinished": -5}
  errors:
  - "spec.parallelism: Invalid value: -1: must be greater than or equal to 0"
  - "spec.completions: Invalid value: -2: must be greater than or equal to 0"
  - "spec.activeDeadlineSeconds: Invalid value: -4: must be greater than or equal to 0"
  - "spec.backoffLimit: Invalid value: -3: must be greater than or equal to 0"
  - "spec.ttlSecondsAfterFinished: Invalid value: -5: must be greater than or equal to 0"
- case: "only parallel"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "parallelism": 3}
  becomes: {"spec": {"parallelism": 3, "backoffLimit": 6, "manualSelector": false, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "completionMode": "NonIndexed", "suspend": false, "podReplacementPolicy": "TerminatingOrFailed"}, "status": {}}
- case: "indexed"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completions": 3, "completionMode": "Indexed"}
  becomes: {"spec": {"parallelism": 1, "completions": 3, "backoffLimit": 6, "manualSelector": false, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "completionMode": "Indexed", "suspend": false, "podReplacementPolicy": "TerminatingOrFailed"}, "status": {}}
- case: "indexed without a number"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completionMode": "Indexed", "parallelism": 2}
  errors:
  - "spec.completions: Required value: when completion mode is Indexed"
- case: "an unknown mode"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completionMode": "Some"}
  errors:
  - "spec.completionMode: Unsupported value: \"Some\": supported values: \"NonIndexed\", \"Indexed\""
- case: "too many indexes at once"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completionMode": "Indexed", "parallelism": 100001, "completions": 100001}
  errors:
  - "spec.parallelism: Invalid value: 100001: must be less than or equal to 100000 when completion mode is Indexed"
- case: "its own selector by hand"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "selector": {"matchLabels": {"app": "a"}}, "manualSelector": true}
  becomes: {"spec": {"parallelism": 1, "completions": 1, "backoffLimit": 6, "selector": {"matchLabels": {"app": "a"}}, "manualSelector": true, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "completionMode": "NonIndexed", "suspend": false, "podReplacementPolicy": "TerminatingOrFailed"}, "status": {}}
- case: "retries per index"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completionMode": "Indexed", "completions": 2, "backoffLimitPerIndex": 1}
  becomes: {"spec": {"parallelism": 1, "completions": 2, "backoffLimit": 2147483647, "backoffLimitPerIndex": 1, "manualSelector": false, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "completionMode": "Indexed", "suspend": false, "podReplacementPolicy": "TerminatingOrFailed"}, "status": {}}
- case: "retries per index without indexes"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "backoffLimitPerIndex": 1}
  errors:
  - "spec.backoffLimitPerIndex: Invalid value: 1: requires indexed completion mode"
- case: "failed indexes without retries"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completionMode": "Indexed", "completions": 2, "maxFailedIndexes": 1}
  errors:
  - "spec.backoffLimitPerIndex: Required value: when maxFailedIndexes is specified"
- case: "a failure policy"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "podFailurePolicy": {"rules": [{"action": "FailJob", "onExitCodes": {"operator": "In", "values": [1, 2]}}, {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget"}]}]}}
  becomes: {"spec": {"parallelism": 1, "completions": 1, "podFailurePolicy": {"rules": [{"action": "FailJob", "onExitCodes": {"operator": "In", "values": [1, 2]}}, {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}]}, "backoffLimit": 6, "manualSelector": false, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "completionMode": "NonIndexed", "suspend": false, "podReplacementPolicy": "Failed"}, "status": {}}
- case: "a faulty failure policy"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "podFailurePolicy": {"rules": [{"action": "Some"}, {"action": "FailJob", "onExitCodes": {"containerName": "z", "operator": "In", "values": [0, 2, 1, 1]}}]}}
  errors:
  - "spec.podFailurePolicy.rules[0].action: Unsupported value: \"Some\": supported values: \"Count\", \"FailIndex\", \"FailJob\", \"Ignore\""
  - "spec.podFailurePolicy.rules[0]: Invalid value: specifying one of OnExitCodes and OnPodConditions is required"
  - "spec.podFailurePolicy.rules[1].onExitCodes.containerName: Invalid value: \"z\": must be one of the container or initContainer names in the pod template"
  - "spec.podFailurePolicy.rules[1].onExitCodes.values[0]: Invalid value: 0: must not be 0 for the In operator"
  - "spec.podFailurePolicy.rules[1].onExitCodes.values[3]: Duplicate value: 1"
  - "spec.podFailurePolicy.rules[1].onExitCodes.values: Invalid value: [0,2,1,1]: must be ordered"
- case: "a failure policy and restarts"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "OnFailure"}}, "podFailurePolicy": {"rules": [{"action": "Count", "onExitCodes": {"operator": "NotIn", "values": [0]}}]}}
  errors:
  - "spec.template.spec.restartPolicy: Invalid value: \"OnFailure\": only \"Never\" is supported when podFailurePolicy is specified"
- case: "a success policy"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completionMode": "Indexed", "completions": 5, "successPolicy": {"rules": [{"succeededIndexes": "0-2,4", "succeededCount": 2}]}}
  becomes: {"spec": {"parallelism": 1, "completions": 5, "successPolicy": {"rules": [{"succeededIndexes": "0-2,4", "succeededCount": 2}]}, "backoffLimit": 6, "manualSelector": false, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "completionMode": "Indexed", "suspend": false, "podReplacementPolicy": "TerminatingOrFailed"}, "status": {}}
- case: "a faulty success policy"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completionMode": "Indexed", "completions": 5, "successPolicy": {"rules": [{"succeededIndexes": "2-0"}, {"succeededIndexes": "7"}, {}, {"succeededCount": 9}]}}
  errors:
  - "spec.successPolicy.rules[0].succeededIndexes: Invalid value: \"2-0\": error parsing succeededIndexes: non-increasing order, previous: 2, current: 0"
  - "spec.successPolicy.rules[1].succeededIndexes: Invalid value: \"7\": error parsing succeededIndexes: too large index: \"7\""
  - "spec.successPolicy.rules[2]: Required value: at least one of succeededCount or succeededIndexes must be specified"
  - "spec.successPolicy.rules[3].succeededCount: Invalid value: 9: must be less than or equal to 5 (the number of specified completions)"
- case: "managed by another"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "managedBy": "example.com/other"}
  becomes: {"spec": {"parallelism": 1, "completions": 1, "backoffLimit": 6, "manualSelector": false, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "completionMode": "NonIndexed", "suspend": false, "podReplacementPolicy": "TerminatingOrFailed", "managedBy": "example.com/other"}, "status": {}}
- case: "managed by nobody"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "managedBy": "nobody"}
  errors:
  - "spec.managedBy: Invalid value: \"nobody\": must be a domain-prefixed path (such as \"acme.io/foo\")"
- case: "replaced when failed"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "podReplacementPolicy": "Failed"}
  becomes: {"spec": {"parallelism": 1, "completions": 1, "backoffLimit": 6, "manualSelector": false, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "completionMode": "NonIndexed", "suspend": false, "podReplacementPolicy": "Failed"}, "status": {}}
- case: "replaced some time"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "podReplacementPolicy": "Some"}
  errors:
  - "spec.podReplacementPolicy: Unsupported value: \"Some\": supported values: \"Failed\", \"TerminatingOrFailed\""
- case: "more at once"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completions": 5, "selector": {"matchLabels": {"app": "a"}}, "manualSelector": true, "parallelism": 3}
  metadata: {"resourceVersion": "1"}
  old: {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completions": 5, "selector": {"matchLabels": {"app": "a"}}, "manualSelector": true}, "metadata": {"resourceVersion": "1"}}
- case: "other completions"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completions": 3, "selector": {"matchLabels": {"app": "a"}}, "manualSelector": true}
  metadata: {"resourceVersion": "1"}
  old: {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "completions": 5, "selector": {"matchLabels": {"app": "a"}}, "manualSelector": true}, "metadata": {"resourceVersion": "1"}}
  errors:
  - "spec.completions: Invalid value: 3: field is immutable"
- case: "another template"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "j"}], "restartPolicy": "Never"}}, "selector": {"matchLabels": {"app": "a"}}, "manualSelector": true}
  metadata: {"resourceVersion": "1"}
  old: {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}, "selector": {"matchLabels": {"app": "a"}}, "manualSelector": true}, "metadata": {"resourceVersion": "1"}}
  errors:
  - "spec.template: Invalid value: field is immutable"
- case: "a name with a dot"
  spec: {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}], "restartPolicy": "Never"}}}
  metadata: {"name": "a.b"}
  becomes: {"spec": {"parallelism": 1, "completions": 1, "backoffLimit": 6, "manualSelector": false, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i", "resources": {}, "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "imagePullPolicy": "Always"}], "restartPolicy": "Never", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst", "securityContext": {}, "schedulerName": "default-scheduler"}}, "completionMode": "NonIndexed", "suspend": false, "podReplacementPolicy": "TerminatingOrFailed"}, "status": {}}
  warnings:
  - "metadata.name: this is used in Pod names and hostnames, which can result in surprising behavior; a DNS label is recommended: [must not contain dots]"
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
cases:
- case: "plain"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5}
  becomes: {"spec": {"scaleTargetRef": {"kind": "Deployment", "name": "d", "apiVersion": "apps/v1"}, "minReplicas": 1, "maxReplicas": 5, "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 80}}}]}, "status": {"desiredReplicas": 0, "currentMetrics": null}}
- case: "no maximum"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 0}
  errors:
  - "spec.maxReplicas: Required value: must be set and greater than 0"
  - "spec.maxReplicas: Invalid value: 0: must be greater than or equal to `minReplicas`"
- case: "a minimum above the maximum"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "minReplicas": 6}
  errors:
  - "spec.maxReplicas: Invalid value: 5: must be greater than or equal to `minReplicas`"
- case: "down to none"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "minReplicas": 0}
  errors:
  - "spec.minReplicas: Invalid value: 0: must be greater than or equal to 1"
  - "spec.metrics: Forbidden: must specify at least one Object or External metric to support scaling to zero replicas"
- case: "no target"
  spec: {"scaleTargetRef": {"kind": "", "name": ""}, "maxReplicas": 5}
  errors:
  - "spec.scaleTargetRef.kind: Required value"
  - "spec.scaleTargetRef.name: Required value"
  - "spec.scaleTargetRef.apiVersion: Invalid value: \"\": apiVersion must specify API group"
- case: "a path as a name"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "a/b"}, "maxReplicas": 5}
  errors:
  - "spec.scaleTargetRef.name: Invalid value: \"a/b\": may not contain '/'"
- case: "load"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}}]}
  becomes: {"spec": {"scaleTargetRef": {"kind": "Deployment", "name": "d", "apiVersion": "apps/v1"}, "minReplicas": 1, "maxReplicas": 5, "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}}]}, "status": {"desiredReplicas": 0, "currentMetrics": null}}
- case: "no load"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 0}}}]}
  errors:
  - "spec.metrics[0].resource.target.averageUtilization: Invalid value: 0: must be greater than 0"
- case: "no amount"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization"}}}]}
  errors:
  - "spec.metrics[0].resource.target.averageUtilization: Required value: must set either a target raw value or a target utilization"
- case: "two amounts"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 5, "averageValue": "5"}}}]}
  errors:
  - "spec.metrics[0].resource.target.averageValue: Forbidden: may not set both a target raw value and a target utilization"
- case: "an unknown source"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "metrics": [{"type": "Some"}]}
  errors:
  - "spec.metrics[0].type: Unsupported value: \"Some\": supported values: \"ContainerResource\", \"External\", \"Object\", \"Pods\", \"Resource\""
- case: "a source without its part"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "metrics": [{"type": "Pods"}]}
  errors:
  - "spec.metrics[0].pods: Required value: must populate information for the given metric source"
- case: "pods"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "metrics": [{"type": "Pods", "pods": {"metric": {"name": "m"}, "target": {"type": "AverageValue", "averageValue": "5"}}}]}
  becomes: {"spec": {"scaleTargetRef": {"kind": "Deployment", "name": "d", "apiVersion": "apps/v1"}, "minReplicas": 1, "maxReplicas": 5, "metrics": [{"type": "Pods", "pods": {"metric": {"name": "m"}, "target": {"type": "AverageValue", "averageValue": "5"}}}]}, "status": {"desiredReplicas": 0, "currentMetrics": null}}
- case: "an object"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "metrics": [{"type": "Object", "object": {"metric": {"name": "m"}, "describedObject": {"kind": "Service", "name": "s"}, "target": {"type": "Value", "value": "5"}}}]}
  becomes: {"spec": {"scaleTargetRef": {"kind": "Deployment", "name": "d", "apiVersion": "apps/v1"}, "minReplicas": 1, "maxReplicas": 5, "metrics": [{"type": "Object", "object": {"describedObject": {"kind": "Service", "name": "s"}, "target": {"type": "Value", "value": "5"}, "metric": {"name": "m"}}}]}, "status": {"desiredReplicas": 0, "currentMetrics": null}}
- case: "an object without a name"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "metrics": [{"type": "Object", "object": {"metric": {"name": ""}, "describedObject": {"kind": "", "name": ""}, "target": {"type": "Value"}}}]}
  errors:
  - "spec.metrics[0].object.describedObject.kind: Required value"
  - "spec.metrics[0].object.describedObject.name: Required value"
  - "spec.metrics[0].object.metric.name: Required value: must specify a metric name"
  - "spec.metrics[0].object.target.averageValue: Required value: must set either a target value or averageValue"
- case: "an outer measure"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "metrics": [{"type": "External", "external": {"metric": {"name": "m"}, "target": {"type": "AverageValue", "averageValue": "5"}}}]}
  becomes: {"spec": {"scaleTargetRef": {"kind": "Deployment", "name": "d", "apiVersion": "apps/v1"}, "minReplicas": 1, "maxReplicas": 5, "metrics": [{"type": "External", "external": {"metric": {"name": "m"}, "target": {"type": "AverageValue", "averageValue": "5"}}}]}, "status": {"desiredReplicas": 0, "currentMetrics": null}}
- case: "a container"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "metrics": [{"type": "ContainerResource", "containerResource": {"name": "cpu", "container": "c", "target": {"type": "Utilization", "averageUtilization": 5}}}]}
  becomes: {"spec": {"scaleTargetRef": {"kind": "Deployment", "name": "d", "apiVersion": "apps/v1"}, "minReplicas": 1, "maxReplicas": 5, "metrics": [{"type": "ContainerResource", "containerResource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 5}, "container": "c"}}]}, "status": {"desiredReplicas": 0, "currentMetrics": null}}
- case: "behavior"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "behavior": {"scaleDown": {"stabilizationWindowSeconds": 60}}}
  becomes: {"spec": {"scaleTargetRef": {"kind": "Deployment", "name": "d", "apiVersion": "apps/v1"}, "minReplicas": 1, "maxReplicas": 5, "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 80}}}], "behavior": {"scaleUp": {"stabilizationWindowSeconds": 0, "selectPolicy": "Max", "policies": [{"type": "Pods", "value": 4, "periodSeconds": 15}, {"type": "Percent", "value": 100, "periodSeconds": 15}]}, "scaleDown": {"stabilizationWindowSeconds": 60, "selectPolicy": "Max", "policies": [{"type": "Percent", "value": 100, "periodSeconds": 15}]}}}, "status": {"desiredReplicas": 0, "currentMetrics": null}}
- case: "bad behavior"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5, "behavior": {"scaleUp": {"stabilizationWindowSeconds": 5000, "selectPolicy": "Some", "policies": [{"type": "Some", "value": 0, "periodSeconds": 0}, {"type": "Pods", "value": 1, "periodSeconds": 5000}]}}}
  errors:
  - "spec.behavior.scaleUp.stabilizationWindowSeconds: Invalid value: 5000: must be less than or equal to 3600"
  - "spec.behavior.scaleUp.selectPolicy: Unsupported value: \"Some\": supported values: \"Disabled\", \"Max\", \"Min\""
  - "spec.behavior.scaleUp.policies[0].type: Unsupported value: \"Some\": supported values: \"Percent\", \"Pods\""
  - "spec.behavior.scaleUp.policies[0].value: Invalid value: 0: must be greater than zero"
  - "spec.behavior.scaleUp.policies[0].periodSeconds: Invalid value: 0: must be greater than zero"
  - "spec.behavior.scaleUp.policies[1].periodSeconds: Invalid value: 5000: must be less than or equal to 1800"
- case: "a new maximum"
  spec: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 9}
  metadata: {"resourceVersion": "1"}
  old: {"spec": {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}, "maxReplicas": 5}, "metadata": {"resourceVersion": "1"}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
cases:
- case: "plain"
  spec: {"minAvailable": 1, "selector": {"matchLabels": {"a": "b"}}}
  becomes: {"spec": {"minAvailable": 1, "selector": {"matchLabels": {"a": "b"}}}}
- case: "both bounds"
  spec: {"minAvailable": 1, "maxUnavailable": 1, "selector": {"matchLabels": {"a": "b"}}}
  errors:
  - "spec: Invalid value: {\"MinAvailable\":1,\"Selector\":{\"matchLabels\":{\"a\":\"b\"}},\"MaxUnavailable\":1,\"UnhealthyPodEvictionPolicy\":null}: minAvailable and maxUnavailable cannot be both set"
- case: "no bound"
  spec: {"selector": {"matchLabels": {"a": "b"}}}
  becomes: {"spec": {"selector": {"matchLabels": {"a": "b"}}}}
- case: "a negative bound"
  spec: {"minAvailable": -1}
  errors:
  - "spec.minAvailable: Invalid value: -1: must be greater than or equal to 0"
- case: "a bound that is no percentage"
  spec: {"maxUnavailable": "half"}
  errors:
  - "spec.maxUnavailable: Invalid value: \"half\": a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for validation is '[0-9]+%')"
- case: "more than all"
  spec: {"minAvailable": "101%"}
  errors:
  - "spec.minAvailable: Invalid value: \"101%\": must not be greater than 100%"
- case: "a wrong selector"
  spec: {"minAvailable": 1, "selector": {"matchExpressions": [{"key": "a", "operator": "Is"}]}}
  errors:
  - "spec.selector.matchExpressions[0].operator: Invalid value: \"Is\": not a valid selector operator"
- case: "an unknown policy"
  spec: {"minAvailable": 1, "unhealthyPodEvictionPolicy": "Never"}
  errors:
  - "spec.unhealthyPodEvictionPolicy: Unsupported value: \"Never\": supported values: \"AlwaysAllow\", \"IfHealthyBudget\""
