//! Decides whether a pod fits on a node, and which of the fitting nodes is best.

use squall_api::core::v1::{Node, Pod, PodAffinityTerm, Taint, Toleration};
use squall_api::counts::tally;
use squall_api::kinds::covers;
use squall_api::node_affinity;

use super::needs::Needs;
use super::room::Room;
use super::storage::Storage;
use super::{affinity, spread};

/// Returns how many fitting nodes are enough to choose from. Kubernetes: all of 100, and a smaller part the more there are.
pub fn enough(nodes: usize) -> usize {
    let percentage = 50_usize.saturating_sub(nodes / 125).max(5);
    (nodes.saturating_mul(percentage) / 100).max(100)
}

/// Why a pod fits on no node.
pub struct Unfit {
    /// For people, in Kubernetes' words.
    pub message: String,
    /// The nodes where it may fit once other pods have ended.
    pub contended: Vec<usize>,
}

/// Says why no node can take a pod.
pub fn unavailable(nodes: usize, reasons: &str) -> String {
    if nodes == 0 {
        return "no nodes available to schedule pods".to_owned();
    }
    format!("0/{nodes} nodes are available: {reasons}.")
}

/// Returns the index of the best node, or the reason why no node fits. In a large cluster, the best of the first nodes that
/// fit is good enough; `turn` says where to begin, so that each has its turn.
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

/// Returns the best of the nodes that a pod names, as those of DaemonSets do: the others, of which there may be thousands, are
/// left alone. If it fits on none, all of them have to say why.
fn best_named(rooms: &[Room<'_>], needs: &Needs<'_>, filter: &Filter<'_, '_>) -> Option<usize> {
    let names = node_affinity::named(&needs.pod.spec)?;
    let named = rooms.iter().enumerate().filter(|(_, room)| names.contains(&room.name()));
    let fitting = named.filter(|(_, room)| filter.obstacle(room).is_none());
    best(&fitting.map(|(place, _)| place).collect::<Vec<usize>>(), rooms, needs)
}

/// Decides which nodes can take a pod. What is the same for all nodes is found once.
pub struct Filter<'r, 'a> {
    rooms: &'r [Room<'a>],
    needs: &'r Needs<'a>,
    storage: &'r Storage,
    /// The objections of the pods on the node against the pod.
    objections: Vec<(&'r Room<'a>, &'a PodAffinityTerm)>,
    /// Whether another pod uses a claim that is for one pod alone.
    is_claim_in_use: bool,
}

/// The obstacles that keep a pod off a node.
pub struct Obstacle {
    reasons: Vec<String>,
    /// Whether it may help that other pods end (Kubernetes: `Unschedulable`, and not `UnschedulableAndUnresolvable`).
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

/// The reasons about other pods that their end does not change.
const LASTING: [&str; 2] = [
    "node(s) didn't match pod affinity rules",
    "node(s) didn't match pod topology spread constraints (missing required label)",
];

impl<'r, 'a> Filter<'r, 'a> {
    /// Creates the filter of a pod.
    pub fn of(rooms: &'r [Room<'a>], needs: &'r Needs<'a>, storage: &'r Storage) -> Self {
        let objections = if needs.is_welcome { Vec::new() } else { affinity::objections(needs.pod, rooms) };
        Self { rooms, needs, storage, objections, is_claim_in_use: needs.claims.are_in_use(rooms) }
    }

    /// Returns why the pod cannot go to a node; `None` if it can. Filters run in Kubernetes' order, and the first that
    /// rejects the node gives the reasons.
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

/// Whether a taint of the node keeps the pod off.
pub fn repels(node: &Node, pod: &Pod) -> bool {
    let mut hard = node.spec.taints.iter().filter(|taint| matches!(taint.effect.as_str(), "NoSchedule" | "NoExecute"));
    hard.any(|taint| !tolerates(&pod.spec.tolerations, taint))
}

fn unschedulable() -> Taint {
    Taint { key: "node.kubernetes.io/unschedulable".to_owned(), effect: "NoSchedule".to_owned(), ..Taint::default() }
}

/// Whether one of the tolerations covers the taint.
fn tolerates(tolerations: &[Toleration], taint: &Taint) -> bool {
    tolerations.iter().any(|toleration| covers(toleration, taint))
}

/// Returns the node with the highest weighted sum of scores. Each score is 0 to 100 among the fitting nodes.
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
    // Among equals, the node with the fewest pods wins, then the first by name.
    ranked.max_by(|a, b| a.0.total_cmp(&b.0).then(b.1.cmp(&a.1)).then(b.2.cmp(&a.2))).map(|(_, _, place)| place)
}

/// Kubernetes: LeastAllocated, the mean of the free shares of cpu and memory.
fn free([cpu, memory]: [i128; 2]) -> f64 {
    2_000_i128.saturating_sub(cpu).saturating_sub(memory) as f64 / 20.0
}

/// Kubernetes: BalancedAllocation, the full score where cpu and memory are used equally.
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
        // The numbers of Kubernetes' `numFeasibleNodesToFind`.
        for (nodes, wanted) in [(3, 100), (100, 100), (1_000, 420), (5_000, 500), (6_000, 300)] {
            assert_eq!(enough(nodes), wanted, "{nodes}");
        }
    }
}
