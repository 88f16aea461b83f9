//! The list of rules, with the texts that describe each rule. Their logic is in the `rules` module, and their
//! documentation is in `manual/rules`.

use std::borrow::Cow;
use std::fmt::{self, Display};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// Declares [`Rule`] with the identifier, problem and remedy of each variant.
macro_rules! rules {
    ($($variant:ident { $id:literal, $problem:literal, $remedy:literal })*) => {
        /// A kind of finding.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Rule {
            $(#[doc = $problem] $variant,)*
        }

        impl Rule {
            /// Every rule.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// Returns the identifier of the rule in reports, baselines and project files.
            #[must_use]
            pub const fn id(self) -> &'static str {
                match self { $(Self::$variant => $id),* }
            }

            /// Returns the problem that the rule finds.
            #[must_use]
            pub const fn problem(self) -> &'static str {
                match self { $(Self::$variant => $problem),* }
            }

            /// Returns the general remedy for the problem.
            #[must_use]
            pub const fn remedy(self) -> &'static str {
                match self { $(Self::$variant => $remedy),* }
            }

            /// Returns the sections of the rule's manual page, as Markdown.
            #[must_use]
            pub const fn documentation(self) -> &'static str {
                match self { $(Self::$variant => include_str!(concat!("manual/rules/", $id, ".md"))),* }
            }
        }
    };
}

rules! {
    Rejected { "refused", "A file cannot be read, or a cluster would reject an object.",
        "Correct the line that the message names." }
    Duplicate { "duplicate", "An object is defined twice.",
        "Remove one definition, or test the files separately." }
    PodSecurity { "pod-security", "Pods violate the Pod Security level of their namespace.",
        "Make the pods comply, or deploy them to a namespace that allows their privileges." }
    ImmutableField { "immutable-field", "An upgrade changes a field that a cluster does not allow to change.",
        "Keep the old value, or replace the object in two steps." }
    ServiceChange { "service-change", "An upgrade changes a Service so that it drops the running pods or its clients.",
        "Change the pods in one release, and the Service in the next." }
    PolicyChange { "policy-change", "An upgrade changes a NetworkPolicy so that it blocks connections that are in use.",
        "Let the policy match both the old and the new pods." }
    RemovedConfig { "removed-config", "An upgrade removes a ConfigMap, a Secret, a key or an account that pods need.",
        "Stop using it in one release, and remove it in the next." }
    StaleConfig { "stale-config", "An upgrade changes a ConfigMap or a Secret, but restarts no pod that reads it.",
        "Change the pod template together with the configuration." }
    RenamedWorkload { "renamed-workload", "An upgrade replaces a workload by another one instead of rolling it out.",
        "Add the new workload in one release, and remove the old one in the next." }
    LostData { "lost-data", "An upgrade deletes stored data, or starts the new pods without it.",
        "Keep the name of the object that holds the data, or protect it and migrate the data first." }
    BlockedUpgrade { "blocked-upgrade", "A hook or a sync wave never finishes, so the upgrade hangs or fails.",
        "Create what it needs in an earlier step, and let all containers of a hook exit." }
    HelmOwnership { "helm-ownership", "An upgrade depends on an object that Helm does not manage.",
        "Apply or adopt the object with kubectl before the upgrade." }
    NoRollback { "no-rollback", "An upgrade works, but its rollback fails or causes an outage.",
        "Release the irreversible part alone, so that later changes can be rolled back." }
    NeverWorks { "never-works", "The pods of a workload cannot start.",
        "Remove the cause that the diagnosis names." }
    Selector { "selector", "A Service selects no pod, although it is meant for a workload.",
        "Make its selector match the labels of the pod template." }
    TargetPort { "target-port", "A Service points to a port that the pods do not declare.",
        "Point `targetPort` to the port on which the app listens, and declare that port." }
    Readiness { "readiness", "New pods receive requests before they listen.",
        "Add a readiness probe." }
    Startup { "startup", "The liveness probe kills a version that starts slowly.",
        "Add a startup probe, which delays the liveness probe until the app has started." }
    DeepLiveness { "deep-liveness", "The liveness probe depends on a back end, so every pod restarts when that is down.",
        "Probe only the process itself." }
    DeepReadiness { "deep-readiness", "The readiness probe depends on a back end, so no pod is ready when that is down.",
        "Probe only the process itself, if it can serve anything without the back end." }
    PreStop { "pre-stop", "Pods exit while nodes still send them requests.",
        "Delay SIGTERM with a `preStop` sleep, or let the app keep serving for a few seconds after it." }
    GracePeriod { "grace-period", "Pods are killed before their `preStop` hook has finished.",
        "Make `terminationGracePeriodSeconds` longer than the hook and the shutdown together." }
    HookProgram { "hook-program", "A hook runs a program that its image does not contain, or a malformed `sleep`.",
        "Use the `sleep` action, which needs no program." }
    MissingProgram { "missing-program", "A command or a probe runs a program that its image does not contain.",
        "Correct the command, or use a probe that needs no program." }
    RunAsNonRoot { "run-as-non-root", "A container has `runAsNonRoot`, but its image's user is root or not a number.",
        "Give the image a numeric user, or set `runAsUser`." }
    FileCapability { "file-capability", "A container drops a capability that the file of its program demands.",
        "Add the capability to the container, or remove it from the file." }
    ShellSignal { "shell-signal", "A shell is PID 1, and keeps the stop signal from the program.",
        "Start the program with `exec`, or without a shell." }
    KeptConnections { "kept-connections", "Pods exit while clients still use kept connections.",
        "Let the app close its connections in an orderly way on SIGTERM." }
    LongRequests { "long-requests", "Pods exit before long requests or streams have finished.",
        "Make the grace period longer than the longest request, and let the app finish open requests." }
    ContainerExitsEarly { "container-exits-early", "A container exits while the rest of its pod still serves requests.",
        "Make it a native sidecar, or give it a `preStop` hook as long as that of the other containers." }
    ContainerStartsLate { "container-starts-late", "A pod receives requests before one of its containers listens.",
        "Give that container a probe, or make it a native sidecar with a startup probe." }
    Route { "route", "An Ingress or a route cannot deliver its requests to a Service.",
        "Point it to a Service and a port that exist." }
    NetworkPolicy { "network-policy", "A NetworkPolicy blocks the requests that an Ingress or a route sends.",
        "Allow the ingress controller or the load balancer to reach the pod's port." }
    ReadinessGate { "readiness-gate", "A rollout removes old pods before the load balancer uses the new ones.",
        "Let the load balancer's controller add readiness gates to the pods." }
    NotReadyAddresses { "not-ready-addresses", "A Service sends requests to pods that are starting or terminating.",
        "Remove `publishNotReadyAddresses`, and use a separate headless Service for peer discovery." }
    SharedSelector { "shared-selector", "A Service also selects the pods of another workload, which cannot serve it.",
        "Add a label to the selector that only the intended pods have." }
    HostPort { "host-port", "The new pod of a rollout cannot start while an old pod holds its host port.",
        "Let the rollout remove an old pod first, or remove the host port." }
    AntiAffinity { "anti-affinity", "Required anti-affinity leaves no node for the new pod of a rollout.",
        "Let the rollout remove an old pod first, or apply the anti-affinity only to pods of the same version." }
    SurgeRoom { "surge-room", "A rollout cannot start while the cluster has no room for an additional pod.",
        "Keep room for the surge pods, or let the rollout remove an old pod first." }
    Strategy { "strategy", "A rollout removes all pods at once.",
        "Use a rolling update that keeps a pod available." }
    Replicas { "replicas", "The only pod goes down with its node.",
        "Run two pods, if they can work side by side." }
    Spread { "spread", "All pods run on one node or in one zone, and go down with it.",
        "Add a topology spread constraint." }
    OneZone { "one-zone", "All pods must run in one zone, and go down with it.",
        "Allow a second zone, unless volumes or costs tie the pods to this one." }
    DeadNode { "dead-node", "Pods tolerate a dead node for so long that they are not replaced.",
        "Tolerate only the taints that the pods need, and `node.kubernetes.io/unreachable` for a limited time." }
    Autoscaled { "autoscaled", "Applying the manifest removes the pods that an autoscaler has added.",
        "Remove `replicas`, after handing the field over to the autoscaler." }
    Budget { "budget", "A drain evicts all pods at once.",
        "Add a PodDisruptionBudget." }
    BlockingBudget { "blocking-budget", "A PodDisruptionBudget allows no eviction, so a drain never finishes.",
        "Cover each pod by one budget, which allows at least one eviction." }
    MinReady { "min-ready", "A version that crashes soon after it is ready replaces the pods that work.",
        "Set `minReadySeconds`." }
    Deadline { "deadline", "A slow rollout is reported as failed.",
        "Raise `progressDeadlineSeconds`." }
    Webhook { "webhook", "No pod can be created while an admission webhook is down.",
        "Make the webhook highly available, and exempt what it does not need to see." }
    SharedDisk { "shared-disk", "A rolling update starts a second pod on a volume that only one node can mount.",
        "Use the strategy `Recreate`, or a volume that several nodes can mount." }
    Stuck { "stuck", "An ordinary rollout does not finish.",
        "Remove the cause that the diagnosis names." }
    LostRequests { "lost-requests", "Requests fail in an ordinary rollout or drain, and no other rule explains it.",
        "See the cause in the HTML report." }
    Singleton { "singleton", "A workload runs as a single pod, and is down whenever that pod is replaced.",
        "Deploy when an outage matters least, or make the app able to replicate." }
    NoUsers { "no-users", "A workload receives no user traffic, so no requests were sent to it.",
        "Set `users: true` if one of its Services does carry user traffic." }
    BadVersion { "bad-version", "A version that passes its probes can still fail users, which no manifest prevents.",
        "Use a canary rollout, and let the ingress retry." }
    NodeFailure { "node-failure", "A dead node's pods receive requests until the node is marked as not ready.",
        "Let the ingress or the clients retry." }
    StatefulSetUndo { "stateful-set-undo", "A StatefulSet keeps waiting for a broken pod, even after an undo.",
        "Delete that pod after the undo." }
    Quota { "quota", "A rollout stalls while the quota of its namespace is full.",
        "Keep enough of the quota free for the surge pods." }
}

impl Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.id())
    }
}

impl Serialize for Rule {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.id())
    }
}

impl<'de> Deserialize<'de> for Rule {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let id = String::deserialize(deserializer)?;
        Self::ALL.iter().copied().find(|rule| rule.id() == id).ok_or_else(|| {
            let ids: Vec<&str> = Self::ALL.iter().map(|rule| rule.id()).collect();
            de::Error::custom(format!("no rule is named {id:?}; there are: {}", ids.join(", ")))
        })
    }
}

impl JsonSchema for Rule {
    fn schema_name() -> Cow<'static, str> {
        "Rule".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let rules: Vec<Schema> =
            Self::ALL.iter().map(|rule| json_schema!({"const": rule.id(), "description": rule.problem()})).collect();
        json_schema!({"description": "The identifier of a rule.", "type": "string", "oneOf": rules})
    }
}
