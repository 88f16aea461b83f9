//! Filters the nodes that can run a pod, and scores them to choose the best node.

use squall_api::core::v1::{Node, Pod, PodAffinityTerm, Taint, Toleration};
use squall_api::counts::tally;
use squall_api::kinds::covers;
use squall_api::node_affinity;

use super::needs::Needs;
use super::room::Room;
use super::storage::Storage;
use super::{affinity, spread};

/// Returns how many feasible nodes to find before scoring. As in Kubernetes, this is at least 100, and a decreasing
/// percentage as the cluster grows.
pub fn enough(nodes: usize) -> usize {
    let percentage = 50_usize.saturating_sub(nodes / 125).max(5);
    (nodes.saturating_mul(percentage) / 100).max(100)
}

/// Why a pod fits on no node.
pub struct Unfit {
    /// The message for the user, in Kubernetes' wording.
    pub message: String,
    /// The indexes of the nodes where preemption might help.
    pub contended: Vec<usize>,
}

/// Formats the message that explains why no node can run a pod.
pub fn unavailable(nodes: usize, reasons: &str) -> String {
    if nodes == 0 {
        return "no nodes available to schedule pods".to_owned();
    }
    format!("0/{nodes} nodes are available: {reasons}.")
}

/// Returns the index of the best node, or the reason why no node fits. In a large cluster, only the first feasible
/// nodes are scored. The search starts at `offset`, so that every node is considered over time.
pub fn choose(rooms: &[Room<'_>], needs: &Needs<'_>, storage: &Storage, turn: usize) -> Result<usize, Unfit> {
    let (mut reasons, mut fitting, mut contended) = (Vec::new(), Vec::new(), Vec::new());
    let filter = Filter::of(rooms, needs, storage);
    if let Some(place) = best_named(rooms, needs, &filter) {
        return Ok(place);
    }
    let first = turn.checked_rem(rooms.len()).unwrap_or(0);
    let enough = enough(rooms.len());
    for (place, room) in rooms.iter().enumerate().skip(first).chain(rooms.iter().enumerate().take(first)) {
        if fitting.len() >= enough {
            break;
        }
        match filter.obstacle(room) {
            None => fitting.push(place),
            Some(obstacle) => {
                if obstacle.may_pass {
                    contended.push(place);
                }
                reasons.extend(obstacle.reasons);
            }
        }
    }
    if let Some(place) = best(&fitting, rooms, needs) {
        return Ok(place);
    }
    let mut texts: Vec<String> =
        tally(reasons).into_iter().map(|(reason, count)| format!("{count} {reason}")).collect();
    texts.sort();
    Err(Unfit { message: unavailable(rooms.len(), &texts.join(", ")), contended })
}

/// Returns the best of the nodes that a pod selects by name, as DaemonSet pods do, without visiting the other nodes. If
/// the pod fits on none of them, the caller searches all nodes to collect their reasons.
fn best_named(rooms: &[Room<'_>], needs: &Needs<'_>, filter: &Filter<'_, '_>) -> Option<usize> {
    let names = node_affinity::named(&needs.pod.spec)?;
    let named = rooms.iter().enumerate().filter(|(_, room)| names.contains(&room.name()));
    let fitting = named.filter(|(_, room)| filter.obstacle(room).is_none());
    best(&fitting.map(|(place, _)| place).collect::<Vec<usize>>(), rooms, needs)
}

/// Decides which nodes can run a pod. State that is the same for all nodes is computed once.
pub struct Filter<'r, 'a> {
    rooms: &'r [Room<'a>],
    needs: &'r Needs<'a>,
    storage: &'r Storage,
    /// The anti-affinity terms of existing pods that match this pod.
    objections: Vec<(&'r Room<'a>, &'a PodAffinityTerm)>,
    /// Whether another pod uses one of this pod's `ReadWriteOncePod` claims.
    is_claim_in_use: bool,
}

/// The reasons why a node cannot run a pod.
pub struct Obstacle {
    reasons: Vec<String>,
    /// Whether preemption might help (Kubernetes: `Unschedulable` rather than `UnschedulableAndUnresolvable`).
    may_pass: bool,
}

impl Obstacle {
    fn of_node(reason: &str) -> Option<Self> {
        Some(Self { reasons: vec![reason.to_owned()], may_pass: false })
    }

    fn of_pods(reasons: Vec<String>) -> Option<Self> {
        Some(Self { reasons, may_pass: true })
    }
}

/// Reasons that involve other pods but that preemption cannot resolve.
const LASTING: [&str; 2] = [
    "node(s) didn't match pod affinity rules",
    "node(s) didn't match pod topology spread constraints (missing required label)",
];

impl<'r, 'a> Filter<'r, 'a> {
    /// Creates the filter for a pod.
    pub fn of(rooms: &'r [Room<'a>], needs: &'r Needs<'a>, storage: &'r Storage) -> Self {
        let objections = if needs.is_welcome { Vec::new() } else { affinity::objections(needs.pod, rooms) };
        Self { rooms, needs, storage, objections, is_claim_in_use: needs.claims.are_in_use(rooms) }
    }

    /// Returns why the pod cannot run on a node, or `None` if it can. Filters run in Kubernetes' order, and the first
    /// filter that rejects the node provides the reasons.
    pub fn obstacle(&self, room: &Room<'_>) -> Option<Obstacle> {
        let (pod, spec) = (self.needs.pod, &room.node.spec);
        if spec.unschedulable && !tolerates(&pod.spec.tolerations, &unschedulable()) {
            return Obstacle::of_node("node(s) were unschedulable");
        }
        if repels(room.node, pod) {
            return Obstacle::of_node("node(s) had untolerated taint(s)");
        }
        if !affinity::node_is_required(pod, room.node) {
            return Obstacle::of_node("node(s) didn't match Pod's node affinity/selector");
        }
        if room.has_port_clash(self.needs) {
            return Obstacle::of_pods(vec!["node(s) didn't have free ports for the requested pod ports".to_owned()]);
        }
        let lacking = room.lacking(self.needs);
        if !lacking.is_empty() {
            return Obstacle::of_pods(lacking);
        }
        if self.is_claim_in_use {
            let reason = "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already \
                          in-use by another pod";
            return Obstacle::of_pods(vec![reason.to_owned()]);
        }
        let reasons = self.storage.obstacles(&self.needs.claims, room.node);
        if !reasons.is_empty() {
            return Some(Obstacle { reasons: reasons.into_iter().map(str::to_owned).collect(), may_pass: false });
        }
        let reason = spread::obstacle(pod, room, self.rooms)
            .or_else(|| affinity::pod_obstacle(pod, room, self.rooms, &self.objections))?;
        Some(Obstacle { reasons: vec![reason.to_owned()], may_pass: !LASTING.contains(&reason) })
    }
}

/// Returns whether the node has a `NoSchedule` or `NoExecute` taint that the pod does not tolerate.
pub fn repels(node: &Node, pod: &Pod) -> bool {
    let mut hard = node.spec.taints.iter().filter(|taint| matches!(taint.effect.as_str(), "NoSchedule" | "NoExecute"));
    hard.any(|taint| !tolerates(&pod.spec.tolerations, taint))
}

fn unschedulable() -> Taint {
    Taint { key: "node.kubernetes.io/unschedulable".to_owned(), effect: "NoSchedule".to_owned(), ..Taint::default() }
}

/// Returns whether one of the tolerations matches the taint.
fn tolerates(tolerations: &[Toleration], taint: &Taint) -> bool {
    tolerations.iter().any(|toleration| covers(toleration, taint))
}

/// Returns the node with the highest weighted sum of scores. Each score ranges from 0 to 100.
fn best(fitting: &[usize], rooms: &[Room<'_>], needs: &Needs<'_>) -> Option<usize> {
    let pod = needs.pod;
    let each =
        |score: &dyn Fn(&Room<'_>) -> f64| fitting.iter().map(|place| score(&rooms[*place])).collect::<Vec<f64>>();
    let unwanted = each(&|room| {
        let soft = room.node.spec.taints.iter().filter(|taint| taint.effect == "PreferNoSchedule");
        f64_of(soft.filter(|taint| !tolerates(&pod.spec.tolerations, taint)).count())
    });
    let used: Vec<[i128; 2]> = fitting.iter().map(|place| rooms[*place].used_with(needs)).collect();
    let scores = [
        (3.0, less_is_better(&unwanted)),
        (2.0, more_is_better(&each(&|room| affinity::node_preference(pod, room.node) as f64))),
        (2.0, less_is_better(&each(&|room| spread::crowd(pod, room, rooms)))),
        (2.0, more_is_better(&each(&|room| affinity::pod_preference(pod, room, rooms) as f64))),
        (1.0, used.iter().copied().map(free).collect()),
        (1.0, used.iter().copied().map(balance).collect()),
    ];
    let total = |nth: usize| scores.iter().map(|(weight, each)| weight * each[nth]).sum::<f64>();
    let ranked = fitting.iter().enumerate().map(|(nth, place)| (total(nth), rooms[*place].pods.len(), *place));
    // On a tie, prefer the node with the fewest pods, then the first by name.
    ranked.max_by(|a, b| a.0.total_cmp(&b.0).then(b.1.cmp(&a.1)).then(b.2.cmp(&a.2))).map(|(_, _, place)| place)
}

/// Kubernetes' `LeastAllocated` score: the mean of the free CPU and memory fractions.
fn free([cpu, memory]: [i128; 2]) -> f64 {
    2_000_i128.saturating_sub(cpu).saturating_sub(memory) as f64 / 20.0
}

/// Kubernetes' `BalancedAllocation` score, which is highest when CPU and memory are used equally.
fn balance([cpu, memory]: [i128; 2]) -> f64 {
    100.0 - cpu.abs_diff(memory) as f64 / 20.0
}

fn f64_of(count: usize) -> f64 {
    count as f64
}

fn more_is_better(values: &[f64]) -> Vec<f64> {
    let (least, most) = ends(values);
    values.iter().map(|value| if most > least { (value - least) / (most - least) * 100.0 } else { 0.0 }).collect()
}

fn less_is_better(values: &[f64]) -> Vec<f64> {
    let (least, most) = ends(values);
    values.iter().map(|value| if most > least { (most - value) / (most - least) * 100.0 } else { 100.0 }).collect()
}

fn ends(values: &[f64]) -> (f64, f64) {
    values.iter().fold((f64::INFINITY, f64::NEG_INFINITY), |(least, most), value| (value.min(least), value.max(most)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_clusters_are_searched_in_part() {
        // The expected values come from Kubernetes' `numFeasibleNodesToFind`.
        for (nodes, wanted) in [(3, 100), (100, 100), (1_000, 420), (5_000, 500), (6_000, 300)] {
            assert_eq!(enough(nodes), wanted, "{nodes}");
        }
    }
}
