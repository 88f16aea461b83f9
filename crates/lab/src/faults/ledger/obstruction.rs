//! Decides whether a fault keeps a member from becoming ready. Nothing here does I/O.

use squall_cluster::{End, MemberName, ProcessState, Role};
use squall_server::faults::{LinkFault, Passage};

use super::entry::Mechanism;
use super::listing::ActiveFault;
use super::parts::Part;

/// How surely a fault keeps a member from becoming ready.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstruction {
    /// The fault affects the member or the control plane. The member may become ready nevertheless.
    Possible,
    /// The fault freezes the member, or cuts it off from all other apiservers.
    Certain,
}

impl ActiveFault {
    /// Returns how the fault obstructs `member`, or the control plane as a whole without one. `all` are the members.
    #[must_use]
    pub fn obstruction(&self, member: Option<MemberName>, all: &[MemberName]) -> Option<Obstruction> {
        if member.is_some_and(|member| self.freezes(member) || self.isolates(member, all)) {
            return Some(Obstruction::Certain);
        }
        let is_of_node = |it: MemberName| matches!(it.role, Role::Kubelet | Role::Runtime);
        let matters = |other: MemberName| {
            !is_of_node(other) || member.is_some_and(|it| is_of_node(it) && it.index == other.index)
        };
        let end_matters = |end: &String| end.is_empty() || matches!(end.parse(), Ok(End::Member(it)) if matters(it));
        let part_matters = |part: &Part| match &part.link {
            Some(link) => [&link.from, &link.to].into_iter().all(end_matters),
            None => part.state.is_none() && !part.is_on_pods && matters(part.member),
        };
        let intercepts = self.entry.mechanism == Mechanism::Requests && !self.entry.is_armed();
        (intercepts || self.parts.iter().any(part_matters)).then_some(Obstruction::Possible)
    }

    fn freezes(&self, member: MemberName) -> bool {
        self.parts.iter().any(|part| part.member == member && part.state == Some(ProcessState::Paused))
    }

    fn isolates(&self, member: MemberName, all: &[MemberName]) -> bool {
        let is_at = |end: &str, member: MemberName| end.is_empty() || end == member.to_string();
        let cuts = |link: &LinkFault, other| {
            let mut directions = [(member, other), (other, member)].into_iter();
            link.passage() != Passage::Open
                && directions.any(|(from, to)| is_at(&link.from, from) && is_at(&link.to, to))
        };
        let links = || self.parts.iter().filter_map(|part| part.link.as_ref());
        let mut apiservers = all.iter().filter(|other| other.role == Role::Apiserver && **other != member).peekable();
        // A runtime is ready without a connection.
        member.role != Role::Runtime
            && apiservers.peek().is_some()
            && apiservers.all(|other| links().any(|link| cuts(link, *other)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::ledger::Entry;

    #[test]
    fn only_faults_on_a_member_or_the_control_plane_obstruct_it() {
        use Obstruction::{Certain, Possible};
        let name = |name: &str| name.parse::<MemberName>().unwrap();
        let inside = |member| Part::named("fault".to_owned(), name(member), "");
        let link = |from: &str, to: &str, passage: Passage| {
            let (from, to, passage) = (from.to_owned(), to.to_owned(), passage.into());
            Part { link: Some(LinkFault { from, to, passage, ..LinkFault::default() }), ..inside("links-0") }
        };
        let cut = |from, to| link(from, to, Passage::Held);
        let all = ["apiserver-0", "apiserver-1", "kubelet-0", "kubelet-1"].map(name);
        for (parts, expected) in [
            (vec![Part::of_process(name("kubelet-1"), ProcessState::Paused, "")], Some(Certain)),
            (vec![cut("kubelet-1", "")], Some(Certain)),
            (vec![cut("apiserver-0", "kubelet-1"), cut("apiserver-1", "kubelet-1")], Some(Certain)),
            (vec![cut("apiserver-0", "kubelet-1")], Some(Possible)),
            (vec![link("kubelet-1", "", Passage::Open)], Some(Possible)),
            (vec![inside("runtime-1")], Some(Possible)),
            (vec![inside("apiserver-0")], Some(Possible)),
            (vec![inside("kubelet-0"), cut("kubelet-0", ""), cut("client-0", "")], None),
            (vec![Part { is_on_pods: true, ..inside("runtime-1") }], None),
        ] {
            let fault = ActiveFault { entry: Entry::default(), parts };
            assert_eq!(fault.obstruction(Some(name("kubelet-1")), &all), expected, "{:?}", fault.parts);
        }
    }
}
