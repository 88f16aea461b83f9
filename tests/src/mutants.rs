//! What each built-in scenario must find with its mutant, which disables the protection that the scenario tests.

use serde_json::Value;

use crate::runs::{outcome, reasons};

/// The common prefix of the two findings about stale reads. One comes from a client that rereads a key, and the other
/// from a client that reads a counter.
const STALE_READ: &str = "a read of";

/// Every built-in scenario, with the finding that is expected when the scenario's protection is disabled. `|` separates
/// alternative findings.
pub const SCENARIOS: [(&str, &str); 24] = [
    ("controller-killed", "with the same template"),
    ("controller-paused", "no leader writes after another has been elected"),
    ("held-watch", "a ReplicaSet never creates more pods than desired"),
    ("raft-leader-paused", STALE_READ),
    ("late-endpoints", "expected that 0 requests have failed"),
    ("clock-skew", "a pod is available only after it has been ready for minReadySeconds"),
    ("client-interrupted", "a rollout never removes pods it needs"),
    ("client-interrupted-every-step", "a rollout never removes pods it needs"),
    ("lagging-apiserver", "a ReplicaSet never creates more pods than desired"),
    ("late-successor", "a ReplicaSet never creates more pods than desired"),
    ("leader-isolated", STALE_READ),
    ("quorum-lost", "acknowledged|a read of"),
    ("node-isolated", "still accepts connections"),
    ("nodes-apart", "requests have failed"),
    ("deaf-node", "a rollout never removes pods it needs"),
    ("bad-version", "luksa/kubia:v3"),
    ("user-storm", "acknowledged counter steps are left"),
    // Either reads go back in time or acknowledged writes are lost.
    ("disk-trouble", "a read of|acknowledged"),
    ("stateful-set-isolated", "a StatefulSet never has two pods of one ordinal"),
    ("daemon-set-node-killed", "a DaemonSet never leaves more nodes without a ready pod than its update allows"),
    ("job-interrupted", "a Job counts each success once"),
    ("clock-jumps", "a CronJob has one Job for each time"),
    ("volume-moves", "no two nodes hold a volume with ReadWriteOnce"),
    ("nodes-replaced", "a DaemonSet has a pod on each node"),
];

/// Returns whether a run failed with one of the findings in an entry of [`SCENARIOS`].
pub fn fails_with(record: &Value, finding: &str) -> bool {
    outcome(record) == "fail" && finding.split('|').any(|finding| reasons(record).contains(finding))
}
