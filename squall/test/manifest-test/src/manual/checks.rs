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
    applies_to: "the workloads of the check `upgrade`, if a cluster accepts both the upgrade and its rollback",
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
        a readiness probe, the broken pods replace the old ones instead.",
    limits: "Squall undoes the rollout itself. Kubernetes never does that automatically.",
};

const CRASH: CheckText = CheckText {
    applies_to: "all workloads except data stores and StatefulSets",
    problem: "A release that crashes soon after it becomes ready can replace working pods before the first \
        crash is visible.",
    limits: "The eight seconds are an arbitrary example. A version that crashes later than `minReadySeconds` still \
        replaces working pods.",
};

const ERRORS: CheckText = CheckText {
    applies_to: "workloads with users, except data stores",
    problem: "Kubernetes rolls out any version that passes its probes, even a broken one. The check counts the \
        requests that fail until the rollout is undone.",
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
    limits: "The 40 seconds are an arbitrary example, and your app may never start so slowly. In this check, the rules \
        `startup` and `deadline` therefore give only advice.",
};

const UNDO: CheckText = CheckText {
    applies_to: "all workloads except data stores",
    problem: "An undo deletes new pods that have only just started, and recreates old ones. It should not \
        fail any request.",
    limits: "The check assumes that both versions work. It does not cover data that the new version has already \
        migrated.",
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
    limits: "The check adds no node during a drain. It skips a workload that can run on only one of the nodes in \
        `cluster.nodes`.",
};

const NO_ROOM: CheckText = CheckText {
    applies_to: "rolling updates whose surge pod needs CPU, memory, a host port or a separate node",
    problem: "With fewer than four replicas, the default strategy removes no old pod until an additional pod is \
        ready. The rollout never starts if no node can take that pod.",
    limits: "The check fills the cluster artificially, so by default a stalled rollout is not an error. You can \
        describe your real nodes in `cluster.nodes`. The check then runs only if those nodes have no room for the \
        surge pod. The check sends no requests.",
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
    limits: "Requests to the dead node fail until the node is marked as not ready. No manifest prevents these \
        failures, so they produce only a note.",
};

const NODE_LOST: CheckText = CheckText {
    applies_to: "single-pod workloads that have users, and Deployments that set their own toleration for a dead node",
    problem: "Pods on a dead node are replaced only when their toleration expires. Until then, \
        the workload has fewer pods, and a workload with a single pod is down.",
    limits: "The check waits for a toleration to expire, but no longer than the default of 300 seconds. If the pod is \
        still not replaced, the node returns. A real outage can therefore last longer. On real processes, Squall \
        shortens the toleration to 5 seconds. It adds the skipped time to the reported outage.",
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
    limits: "Squall assumes that a simulated app and its HTTP probes respond without their back ends. If your HTTP \
        probes need a back end, list it under `probesNeed` in `squall.yaml`.",
};

const WEBHOOK: CheckText = CheckText {
    applies_to: "workloads that an admission webhook intercepts",
    problem: "An admission webhook that fails closed blocks the creation of pods while it is down.",
    limits: "The check covers only the webhooks in the tested manifests.",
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
    applies_to: "each target (a chart, an overlay or a set of manifests) that has changed, or that has network calls, \
        scripts, Jobs, stored data, workers with background tasks, or a quorum",
    problem: "Workloads that each work alone can fail together: an address is wrong, a wait never ends, or data is \
        not where a new pod looks for it. See [the application](../../concepts/manifest-tests.md#the-application).",
    limits: "The check needs the simulation, so it is skipped for a target with real programs or images.",
};

const COLD_START: CheckText = CheckText {
    applies_to: "the same manifests as the check `application`",
    problem: "A rollout starts each pod while the others run. Pods that wait for each other therefore go unnoticed, \
        until a cluster is restored or a namespace is scaled up from zero. A change may also remove a Service or a \
        ConfigMap that is still in use. `kubectl apply` leaves that object in the cluster, but a new cluster lacks it. \
        The check therefore starts the pods once more without such objects.",
    limits: "Squall knows what a pod waits for only from three sources: scripts, the image of a well-known data store, \
        and the setting `readyWhen`. If a change removes a Secret, a claim or a ServiceAccount, the check assumes that \
        another tool provides it.",
};
