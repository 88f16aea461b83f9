//! The text of each check's manual page.

use crate::check::Check;

/// The parts of a check's page, in addition to [`Check::description`].
pub struct CheckText {
    /// The workloads for which [`Check::applies`] holds.
    pub applies_to: &'static str,
    /// What can go wrong during the check's event, such as a drain.
    pub problem: &'static str,
    /// What the check does not show.
    pub limits: &'static str,
}

/// Returns the text of a check.
pub const fn text(check: Check) -> CheckText {
    match check {
        Check::Upgrade => UPGRADE,
        Check::Rollback => ROLLBACK,
        Check::Rollout => ROLLOUT,
        Check::NeverReady => NEVER_READY,
        Check::Crash => CRASH,
        Check::Errors => ERRORS,
        Check::NoImage => NO_IMAGE,
        Check::SlowStart => SLOW_START,
        Check::Undo => UNDO,
        Check::Scale => SCALE,
        Check::Drain => DRAIN,
        Check::NoRoom => NO_ROOM,
        Check::Failover => FAILOVER,
        Check::NodeDies => NODE_DIES,
        Check::NodeLost => NODE_LOST,
        Check::Zone => ZONE,
        Check::BackEnd => BACK_END,
        Check::Webhook => WEBHOOK,
        Check::Quota => QUOTA,
        Check::Autoscaler => AUTOSCALER,
        Check::Application => APPLICATION,
        Check::ColdStart => COLD_START,
    }
}

const UPGRADE: CheckText = CheckText {
    applies_to: "workloads that a change affects, and charts whose selectors or names contain their version",
    problem: "Two versions can each work alone, while the step from one to the other does not. A Service changes at \
        once, but its pods change one by one.",
    limits: "The check compares manifests. It does not know whether two versions of your app can share a database or \
        call each other. `--only rollout` includes this check.",
};

const ROLLBACK: CheckText = CheckText {
    applies_to: "the workloads of the check `upgrade`, if a cluster accepts both directions",
    problem: "A rollback is needed when something is already wrong, so it must not cause a second outage.",
    limits: "Helm's rollback hooks do not run, and a database migration is not undone. `--only rollout` includes this \
        check.",
};

const ROLLOUT: CheckText = CheckText {
    applies_to: "workloads with a rolling or `Recreate` strategy",
    problem: "Every release replaces all pods. Requests fail if a pod receives them before it listens or \
        after it exits, or if no pod is ready.",
    limits: "The new version behaves like the current one, so the check does not find incompatibilities \
        between two versions.",
};

const NEVER_READY: CheckText = CheckText {
    applies_to: "all workloads except data stores",
    problem: "A release that never starts listening should stall while the old pods keep serving. Without \
        a readiness probe, it replaces them instead.",
    limits: "Squall undoes the rollout itself. Kubernetes never does that automatically.",
};

const CRASH: CheckText = CheckText {
    applies_to: "all workloads except data stores and StatefulSets",
    problem: "A release that crashes soon after it becomes ready can replace working pods before the first \
        crash is visible.",
    limits: "Squall chose the eight seconds. A version that crashes later than `minReadySeconds` still \
        replaces working pods.",
};

const ERRORS: CheckText = CheckText {
    applies_to: "workloads with users, except data stores",
    problem: "Kubernetes rolls out any version that passes its probes. The check shows how many requests \
        such a version fails before it is undone.",
    limits: "No manifest prevents the error responses, so they produce only a note.",
};

const NO_IMAGE: CheckText = CheckText {
    applies_to: "all workloads except data stores and StatefulSets",
    problem: "A mistyped or unpushed image tag should stall the rollout while the old pods keep serving. \
        If the strategy removes the old pods first, users see an outage until the undo.",
    limits: "The missing image is simulated. Squall does not check that your images exist in a registry.",
};

const SLOW_START: CheckText = CheckText {
    applies_to: "all workloads except data stores",
    problem: "An app sometimes starts slowly, for example with a cold cache. Its probes and its progress \
        deadline must allow for that.",
    limits: "Squall chose the 40 seconds, so the findings of `startup` and `deadline` in this check are \
        advice.",
};

const UNDO: CheckText = CheckText {
    applies_to: "all workloads except data stores",
    problem: "An undo deletes new pods that have only just started, and recreates old ones. It should not \
        fail any request.",
    limits: "Both versions work. The check does not cover data that the new version has already migrated.",
};

const SCALE: CheckText = CheckText {
    applies_to: "Deployments and StatefulSets that can scale up, except data stores and singletons",
    problem: "An autoscaler or an operator may change the number of replicas during a rollout. That should \
        not fail any request.",
    limits: "The load does not change, so the check does not measure capacity.",
};

const DRAIN: CheckText = CheckText {
    applies_to: "all workloads",
    problem: "Node upgrades evict pods. A workload must stay available during the evictions, and must not \
        block them forever.",
    limits: "No node is added while another is drained. If `cluster.nodes` leaves a workload only one node, the \
        check does not run for it.",
};

const NO_ROOM: CheckText = CheckText {
    applies_to: "rolling updates with a surge pod that needs CPU, memory, a host port or a node of its own",
    problem: "With fewer than four replicas, the default strategy removes no old pod until an additional pod is \
        ready. The rollout never starts if no node can take that pod.",
    limits: "Squall takes the room away itself, so a stall is no error by default. If you state `cluster.nodes`, \
        the check runs only for the workloads for which they have too little free capacity. It sends no requests.",
};

const FAILOVER: CheckText = CheckText {
    applies_to: "workloads with a rolling or `Recreate` strategy",
    problem: "A rollout pauses while the control plane elects new leaders. The workload should keep \
        serving, and the rollout should then finish.",
    limits: "The check uses Squall's control plane. The failover of your cluster may take a different \
        time.",
};

const NODE_DIES: CheckText = CheckText {
    applies_to: "all workloads",
    problem: "A node can fail without a drain. The workload stays available only if it has ready pods on \
        other nodes.",
    limits: "Requests to the dead node fail until it is marked as not ready. No manifest prevents that, \
        so they produce only a note.",
};

const NODE_LOST: CheckText = CheckText {
    applies_to: "workloads with users and a single pod, and Deployments with their own toleration for a dead node",
    problem: "Pods on a dead node are replaced only when their toleration expires. Until then, \
        the workload has fewer pods, and a workload with a single pod is down.",
    limits: "The node returns if a pod is not replaced after the default toleration of 300 seconds, so a longer \
        outage is cut short. On real processes, Squall skips most of the toleration and adds it to the outage.",
};

const ZONE: CheckText = CheckText {
    applies_to: "workloads with users",
    problem: "A zone outage stops several nodes at once. The workload stays available only if it has ready \
        pods in another zone.",
    limits: "Only one zone fails. If `cluster.nodes` has a single zone, the check does not run.",
};

const BACK_END: CheckText = CheckText {
    applies_to: "workloads whose configuration names a database or a queue",
    problem: "If a probe depends on a back end, an outage of the back end restarts all pods or removes \
        them from the Service.",
    limits: "Squall assumes that a simulated app and its HTTP probes respond without their back ends. If \
        the probes do not, set the fact `probesNeed`.",
};

const WEBHOOK: CheckText = CheckText {
    applies_to: "workloads that an admission webhook intercepts",
    problem: "An admission webhook that fails closed blocks the creation of pods while it is down.",
    limits: "Only webhooks that the tested manifests configure are considered.",
};

const QUOTA: CheckText = CheckText {
    applies_to: "workloads in a namespace with a ResourceQuota",
    problem: "A rolling update needs quota for its surge pods, and stalls without it.",
    limits: "Squall fills the quota itself, so a stall produces only a note.",
};

const AUTOSCALER: CheckText = CheckText {
    applies_to: "workloads with an autoscaler",
    problem: "If a manifest sets `replicas`, applying it removes the pods that the autoscaler has added, \
        even under load.",
    limits: "The check does not test whether the autoscaler's metrics and thresholds suit your load.",
};

const APPLICATION: CheckText = CheckText {
    applies_to: "each changed target, and each target with calls, scripts, Jobs, data, tasks or a quorum",
    problem: "Workloads that each work alone can fail together: an address is wrong, a wait never ends, or data is \
        not where a new pod looks for it. See [the application](../../concepts/application.md).",
    limits: "The check always runs in the simulation, and has no scenario to export. It does not run for a target with \
        real programs or images.",
};

const COLD_START: CheckText = CheckText {
    applies_to: "the targets of the check `application`",
    problem: "A rollout starts each pod while the others run. Pods that wait for each other therefore go unnoticed, \
        until a cluster is restored or a namespace is scaled up from zero. The same holds for a Service or a ConfigMap \
        that is still in use after a change has removed it: `kubectl apply` leaves it in the cluster, but a new \
        cluster lacks it. The check therefore starts the pods once more without those objects.",
    limits: "The check sees only the waits in scripts, and those of a well-known store or of `readyWhen`. It assumes \
        that a removed Secret, claim or ServiceAccount now comes from somewhere else.",
};
