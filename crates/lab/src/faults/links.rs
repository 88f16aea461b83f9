//! Injects network faults into links. A link is the path between two members, or between a client and an apiserver.
//! These peers are called its ends.

use squall_cluster::{Cluster, End, MemberName, Role};
use squall_platform::time::Instant;
use squall_server::Timing;
use squall_server::faults::{Fault, LinkFault, What};
use squall_server::flags::TimingProfile;

use super::harm::{carries_pod_traffic, link_harm};
use super::in_process::{Holder, Injection, Injections, heal};
use super::{FaultContext, LinkEnd};

/// Returns the arrow that reports show between the ends of a link.
pub fn arrow(one_way: bool) -> &'static str {
    if one_way { "→" } else { "↔" }
}

/// Formats the ends of a link fault.
pub fn describe_ends(link: &LinkFault) -> String {
    let end = |text: &str| if text.is_empty() { "any".to_owned() } else { text.to_owned() };
    format!("{} {} {}", end(&link.from), arrow(link.one_way), end(&link.to))
}

/// Converts the delays and the rate of a fault on pod traffic to real time. They are in cluster time, like the timeouts
/// of probes.
pub fn in_real_time(link: LinkFault, timing: TimingProfile) -> LinkFault {
    let divisor = u64::from(Timing::of(timing).divisor);
    LinkFault {
        delay_ms: link.delay_ms.div_ceil(divisor),
        jitter_ms: link.jitter_ms.div_ceil(divisor),
        bytes_per_second: link.bytes_per_second.saturating_mul(divisor),
        ..link
    }
}

/// Pairs each sender with each receiver other than itself.
fn pairs(senders: &[Option<End>], receivers: &[Option<End>]) -> Vec<(Option<End>, Option<End>)> {
    let all = senders.iter().flat_map(|from| receivers.iter().map(move |to| (*from, *to)));
    all.filter(|(from, to)| from.is_none() || from != to).collect()
}

/// Returns whether these links include one that names a client, or those from any peer to each apiserver.
fn affects_clients(links: &[(Option<End>, Option<End>)], members: &[MemberName]) -> bool {
    let ends = || links.iter().flat_map(|(from, to)| [(*from, *to), (*to, *from)]);
    let mut apiservers = members.iter().filter(|member| member.role == Role::Apiserver);
    let is_at = |end: Option<End>, apiserver: &MemberName| end.is_none_or(|end| end == End::Member(*apiserver));
    ends().any(|(one, other)| matches!(one, Some(End::Client(_))) && apiservers.clone().any(|it| is_at(other, it)))
        || apiservers.all(|apiserver| ends().any(|(one, other)| one.is_none() && is_at(other, apiserver)))
}

/// Injects the fault on all links between the members that `from` and `to` currently resolve to.
pub async fn inject(
    from: &LinkEnd,
    to: &LinkEnd,
    link: &LinkFault,
    name: &str,
    context: &FaultContext<'_>,
) -> anyhow::Result<Injections> {
    let senders = context.ends(from).await?;
    let receivers = context.ends(to).await?;
    let members = context.cluster.lock().await.members();
    let text = |end: Option<End>| end.map(|end| end.to_string()).unwrap_or_default();
    let links = pairs(&senders, &receivers);
    let mut injections = Injections {
        stops_runtime: false,
        harm: link_harm(link, &links, &members),
        since: Instant::now(),
        all: Vec::new(),
        unit: None,
        may_exit: false,
        affects_clients: affects_clients(&links, &members),
        links: links.iter().map(|(from, to)| [text(*from), text(*to)]).collect(),
    };
    for (from, to) in links {
        let name = format!("{name}/{}", injections.all.len());
        let link = LinkFault { from: text(from), to: text(to), ..link.clone() };
        let injected = inject_one(&*context.cluster.lock().await, &name, link, [from, to]).await;
        let holder = match injected {
            Ok(holder) => holder,
            Err(error) => {
                heal(injections, context, |_| true).await?;
                return Err(error);
            }
        };
        let target = [from, to].map(|end| end.map_or_else(|| "any".to_owned(), |end| end.to_string())).join(" and ");
        injections.all.push(Injection { holder, name, target, member: None });
    }
    Ok(injections)
}

async fn inject_one(cluster: &Cluster, name: &str, link: LinkFault, ends: [Option<End>; 2]) -> anyhow::Result<Holder> {
    let link = if carries_pod_traffic(ends[0], ends[1]) { in_real_time(link, cluster.options().timing) } else { link };
    let has_node = ends.iter().any(|end| matches!(end, Some(End::Member(member)) if member.role == Role::Kubelet));
    // Nodes that share a process also share their connections, so only that process can partition one of them.
    if cluster.options().links || (cluster.options().crowd && has_node) {
        let client = cluster.links()?;
        client.inject(Fault { name: name.to_owned(), what: Some(What::Link(link)) }).await?;
        return Ok(Holder::Process(client));
    }
    cluster.inject_link_fault(name, link).await?;
    Ok(Holder::AllMembers)
}

#[cfg(test)]
mod tests {
    use squall_server::faults::Passage;

    use super::*;
    use crate::faults::recognize;

    #[test]
    fn recognize_describes_link_faults() {
        let text = |link: &LinkFault| recognize(&What::Link(link.clone())).map(|effect| effect.text);
        let link = LinkFault { from: "client-0".to_owned(), delay_ms: 20, jitter_ms: 5, ..LinkFault::default() };
        assert_eq!(text(&link).as_deref(), Some("client-0 ↔ any: 20 ms late, up to 5 ms of jitter"));
        let cut = LinkFault { passage: Passage::Held.into(), one_way: true, ..link };
        assert_eq!(text(&cut).as_deref(), Some("client-0 → any: cut"));
    }
}
