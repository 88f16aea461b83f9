//! Joins the entries of the ledger with the parts that the cluster shows.

use serde_json::{Value, json};
use squall_cluster::{MemberName, ProcessState, Role, own_name};
use squall_referee::evidence::Harm;
use squall_server::faults::{LinkFault, Passage};

use super::entry::{Entry, Mechanism, Nature, Observed};
use super::parts::{LINKS, Part, base_name};
use super::state::State;

/// A fault that is armed or in force.
#[derive(Debug, Clone)]
pub struct ActiveFault {
    /// The fault's entry. Its ID is 0 if nobody injected the fault, as when a member has crashed.
    pub entry: Entry,
    /// What the cluster shows of it.
    pub parts: Vec<Part>,
}

/// Returns the faults in the order of their IDs, and then the parts that no fault explains.
pub(super) fn list(observed: &Observed<'_>) -> Vec<ActiveFault> {
    let with_parts =
        |entry: &Entry| ActiveFault { entry: entry.clone(), parts: observed.parts_of(entry).cloned().collect() };
    let mut faults: Vec<ActiveFault> = observed.open.iter().map(with_parts).collect();
    let is_stopped = observed.is_stopped();
    for part in observed.parts.iter().filter(|part| !observed.is_explained(part)) {
        let is_down = part.is_down || (is_stopped && part.state == Some(ProcessState::Stopped));
        let part = Part { is_down, ..part.clone() };
        let entry = unexplained(&part);
        match faults.iter_mut().find(|known| known.entry.id == 0 && known.entry.name == entry.name) {
            Some(known) => known.parts.push(part),
            None => faults.push(ActiveFault { entry, parts: vec![part] }),
        }
    }
    faults
}

fn unexplained(part: &Part) -> Entry {
    let name = if part.is_down { "cluster" } else { base_name(&part.name) }.to_owned();
    let (mechanism, text) = match (part.state, part.is_on_pods) {
        (Some(_), _) if part.is_down => (Mechanism::Signal, "the cluster was stopped".to_owned()),
        (Some(_), _) => (Mechanism::Signal, format!("{}: {}", part.member, part.text)),
        (None, true) => (Mechanism::Pods, part.text.clone()),
        (None, false) => (Mechanism::Members, part.text.clone()),
    };
    let key = if part.is_down { name.clone() } else { part.name.clone() };
    Entry { name, key, text, mechanism, state: State::Active { from: 0, until: None }, ..Entry::default() }
}

impl ActiveFault {
    /// Returns a fault of the past, with the parts that its entry tells of.
    #[must_use]
    pub fn recorded(entry: Entry) -> Self {
        let named = |member| Part::named(entry.key.clone(), member, &entry.text);
        let of_link = |[from, to]: [String; 2]| {
            let passage = if entry.nature == Nature::Delay { Passage::Open } else { Passage::Held };
            Part { link: Some(LinkFault { from, to, passage: passage.into(), ..LinkFault::default() }), ..named(LINKS) }
        };
        let of_member = |member: &MemberName| match (entry.mechanism, entry.nature) {
            (Mechanism::Signal, Nature::Freeze) => Part::frozen(*member),
            (Mechanism::Signal, _) => Part::stopped(*member),
            _ => named(*member),
        };
        let parts = match entry.links.is_empty() {
            true => entry.members.iter().map(of_member).collect(),
            false => entry.links.iter().cloned().map(of_link).collect(),
        };
        Self { entry, parts }
    }

    /// Returns whether this stands for the members that were stopped with the whole cluster.
    #[must_use]
    pub fn is_stopped_cluster(&self) -> bool {
        self.entry.id == 0 && self.parts.iter().any(|part| part.is_down)
    }

    /// Says what the fault does now, such as `apiserver-0 is frozen` or `12 bytes held back`.
    #[must_use]
    pub fn effect(&self) -> String {
        let Entry { id, trigger, victims, .. } = &self.entry;
        if self.entry.is_armed() {
            return format!("starts {}", trigger.as_deref().unwrap_or("now"));
        }
        if self.is_stopped_cluster() {
            return format!("\"{} cluster up\" starts its members", own_name());
        }
        let describe = |part: &Part| match part.state {
            Some(_) if *id == 0 => "not caused by Squall".to_owned(),
            Some(_) => format!("{} is {}", part.member, part.text),
            None => self.about(part, &part.receipt),
        };
        let pods = match &victims[..] {
            _ if !self.entry.is_on_pods() => String::new(),
            [] => "no pod matches yet".to_owned(),
            [pod] => pod.clone(),
            [pod, others @ ..] => format!("{pod} and {} more", others.len()),
        };
        let texts = std::iter::once(pods).chain(self.parts.iter().map(describe));
        Vec::from_iter(texts.filter(|text| !text.is_empty())).join("; ")
    }

    /// Prefixes a text with the link or the member that it is about.
    pub(super) fn about(&self, part: &Part, text: &str) -> String {
        match &part.link {
            _ if part.state.is_some() || part.is_on_pods || text.is_empty() => text.to_owned(),
            Some(_) if self.parts.len() == 1 => text.to_owned(),
            Some(link) => format!("{}: {text}", crate::faults::links::describe_ends(link)),
            None => format!("{}: {text}", part.member),
        }
    }

    /// Returns whether the fault has hit a pod itself.
    #[must_use]
    pub fn hits_pod(&self, namespace: &str, pod: &str) -> bool {
        self.entry.harm.aims_at(namespace, Some(pod))
    }

    /// Returns whether the fault stops, freezes or cuts off a node.
    #[must_use]
    pub fn hits_node(&self, node: &str) -> bool {
        !matches!(self.entry.harm, Harm::StaleEndpoints(_))
            && self.entry.harm.nodes().is_some_and(|all| all.contains(node))
    }

    /// Returns the rows of `fault list -o json`: one for each part, or one for a fault that is on pods or has no parts.
    #[must_use]
    pub fn to_json(&self) -> Vec<Value> {
        let entry = &self.entry;
        let mut parts = self.parts.clone();
        if parts.is_empty() {
            let runtime = entry.is_on_pods().then_some(MemberName { role: Role::Runtime, index: 0 });
            let member = entry.members.first().copied().or(runtime).unwrap_or(LINKS);
            parts.push(Part::named(entry.key.clone(), member, &entry.text));
        }
        if entry.is_on_pods() {
            let receipts = parts.iter().map(|part| part.receipt.as_str()).filter(|receipt| !receipt.is_empty());
            parts = vec![Part { receipt: Vec::from_iter(receipts).join("; "), ..parts[0].clone() }];
        }
        let row = |Part { name, member, text, receipt, .. }| {
            json!({
                "name": name, "member": member, "text": text, "receipt": receipt,
                "id": Some(entry.id).filter(|id| *id != 0), "fault": entry.name, "victims": entry.victims,
                "armed": entry.is_armed(),
            })
        };
        parts.into_iter().map(row).collect()
    }
}
