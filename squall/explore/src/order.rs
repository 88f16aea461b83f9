//! Orders the plans so that a short budget finds as much as possible. This module does no I/O.
//!
//! The first plans cover every kind of fault and every step. After that, the next plan is always the one that is most
//! promising and least like those before it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use squall_lab::tap::Position;

use super::plan::{FaultType, Plan};

/// The cost of a fault point whose object has a fixed name. An object with a generated name is more promising, because
/// the apiserver does not reject a second attempt to create it.
const FIXED_NAME_COST: usize = 4;
/// The cost of a fault point that repeats an earlier write or event of its step.
const LATER_OCCURRENCE_COST: usize = 2;

/// Something that plans can have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Feature<'a> {
    Fault(FaultType),
    Phase(usize),
    FaultInPhase(FaultType, usize),
    FaultPoint(usize, Option<&'a Position>),
}

/// The plan with the lowest rank runs next.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// How many of the plan's fault and phase have been covered: 0, 1 or 2.
    covered: usize,
    cost: usize,
}

/// Returns the plans in the order in which they are run.
pub fn by_priority(plans: &[Plan]) -> Vec<Plan> {
    let mut uses = BTreeMap::new();
    let mut queue: BinaryHeap<_> = plans.iter().map(|plan| Reverse((rank(plan, &uses), plan))).collect();
    let mut ordered = Vec::new();
    while let Some(Reverse((queued, plan))) = queue.pop() {
        // Ranks only grow, so a plan whose rank is unchanged is still the best one.
        let current = rank(plan, &uses);
        if current > queued {
            queue.push(Reverse((current, plan)));
            continue;
        }
        features(plan).into_iter().for_each(|feature| *uses.entry(feature).or_default() += 1);
        ordered.push(plan.clone());
    }
    ordered
}

fn features(plan: &Plan) -> [Feature<'_>; 4] {
    [
        Feature::Fault(plan.fault),
        Feature::Phase(plan.phase),
        Feature::FaultInPhase(plan.fault, plan.phase),
        Feature::FaultPoint(plan.phase, plan.fault_point.as_ref()),
    ]
}

fn rank<'a>(plan: &'a Plan, uses: &BTreeMap<Feature<'a>, usize>) -> Rank {
    let [fault, phase, fault_in_phase, fault_point] = features(plan).map(|it| uses.get(&it).copied().unwrap_or(0));
    let point = plan.fault_point.as_ref();
    let name_cost = if point.is_some_and(|it| it.name.ends_with('*')) { 0 } else { FIXED_NAME_COST };
    let occurrence_cost = if point.is_some_and(|it| it.number > Some(1)) { LATER_OCCURRENCE_COST } else { 0 };
    let similarity_cost = 2 * (fault_in_phase + fault_point);
    Rank {
        covered: fault.min(1) + phase.min(1),
        cost: fault_cost(plan.fault) * (fault + 1) + similarity_cost + name_cost + occurrence_cost,
    }
}

/// Returns the cost of each use of a fault. The cheapest faults stand for the three classic mistakes: relying on two
/// writes to be atomic, on a current cache, and on seeing every change. The most expensive faults resemble another one.
const fn fault_cost(fault: FaultType) -> usize {
    match fault {
        FaultType::CrashAfter | FaultType::Hold | FaultType::Miss => 2,
        FaultType::LoseResponse
        | FaultType::ErrorResponse(500)
        | FaultType::Hurry
        | FaultType::Lag
        | FaultType::Rewind
        | FaultType::RewindFar => 4,
        FaultType::Rival
        | FaultType::CrashBefore
        | FaultType::ErrorResponse(_)
        | FaultType::Skip
        | FaultType::Delay => 8,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn first_plans_cover_every_fault_and_step_and_none_is_lost() {
        let faults = ["crash-after POST", "429 POST", "500 POST", "delay POST", "hold EVENT", "skip EVENT"];
        for steps in 1..10 {
            let mut plans: Vec<Plan> = Vec::new();
            for (step, fault) in (0..steps).flat_map(|step| faults.map(|fault| (step, fault))) {
                plans.extend(
                    ["a", "b", "c-*"].map(|name| format!("{step} {fault} pods {name} #1").parse::<Plan>().unwrap()),
                );
            }
            let mut ordered = by_priority(&plans);
            let first = &ordered[..faults.len().max(steps)];
            assert_eq!(first[0].to_string(), "0 crash-after POST pods c-* #1");
            assert_eq!(first.iter().map(|plan| plan.fault).collect::<BTreeSet<_>>().len(), faults.len());
            assert_eq!(first.iter().map(|plan| plan.phase).collect::<BTreeSet<_>>().len(), steps);
            ordered.sort();
            plans.sort();
            assert_eq!(ordered, plans);
        }
    }
}
