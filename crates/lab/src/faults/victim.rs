//! The targets of faults. A target is a cluster process (a *member*), a background command of the scenario, or one end
//! of a network link.

use std::fmt::{self, Display};
use std::str::FromStr;

use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_cluster::{MemberName, Role};

use super::pods::Pods;

/// One or more members, selected by name or by their role when the fault is injected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub enum Victim {
    /// One member, such as `apiserver-0`.
    Member(MemberName),
    /// The kubelet and the container runtime of a node, such as `node-1`.
    Node(usize),
    /// The node with the most pods when the fault starts.
    BusiestNode,
    /// The kubelet of that node.
    BusiestKubelet,
    /// The apiserver that leads when the fault starts.
    RaftLeader,
    /// The first apiserver that does not lead.
    RaftFollower,
    /// The controller-manager that leads when the fault starts.
    ControllerLeader,
    /// The first controller-manager that does not lead.
    ControllerStandby,
    /// Every member of a role.
    All(Role),
    /// A quorum of apiservers that includes the leader.
    Quorum,
}

/// The keywords that select victims by role.
const KEYWORDS: [(&str, Victim); 10] = [
    ("busiest-node", Victim::BusiestNode),
    ("busiest-kubelet", Victim::BusiestKubelet),
    ("raft-leader", Victim::RaftLeader),
    ("raft-follower", Victim::RaftFollower),
    ("controller-leader", Victim::ControllerLeader),
    ("controller-standby", Victim::ControllerStandby),
    ("apiservers", Victim::All(Role::Apiserver)),
    ("controller-managers", Victim::All(Role::ControllerManager)),
    ("kubelets", Victim::All(Role::Kubelet)),
    ("quorum", Victim::Quorum),
];

impl Victim {
    /// Returns the runtime that the victim names, if it names one without the rest of its node.
    #[must_use]
    pub fn lone_runtime(&self) -> Option<MemberName> {
        if let Self::Member(member) = self { Some(*member).filter(|it| it.role == Role::Runtime) } else { None }
    }

    /// Returns the roles of the selected members.
    fn roles(&self) -> &'static [Role] {
        match self {
            Self::Node(_) | Self::BusiestNode => &[Role::Kubelet, Role::Runtime],
            Self::BusiestKubelet => &[Role::Kubelet],
            Self::RaftLeader | Self::RaftFollower | Self::Quorum => &[Role::Apiserver],
            Self::ControllerLeader | Self::ControllerStandby => &[Role::ControllerManager],
            Self::All(role) | Self::Member(MemberName { role, .. }) => match role {
                Role::Links => &[Role::Links],
                Role::Apiserver => &[Role::Apiserver],
                Role::ControllerManager => &[Role::ControllerManager],
                Role::Runtime => &[Role::Runtime],
                Role::Kubelet => &[Role::Kubelet],
                Role::Crowd => &[Role::Crowd],
            },
        }
    }

    /// Returns whether a selected member has this role.
    #[must_use]
    pub fn has_role(&self, role: Role) -> bool {
        self.roles().contains(&role)
    }

    /// Generates a victim that a random run may stop or freeze.
    pub fn generate(random: &mut Rng) -> Self {
        let victims = [
            Self::RaftLeader,
            Self::RaftFollower,
            Self::Quorum,
            Self::All(Role::Apiserver),
            Self::ControllerLeader,
            Self::ControllerStandby,
            Self::All(Role::ControllerManager),
            Self::Node(random.usize(..3)),
            Self::All(Role::Kubelet),
        ];
        victims[random.usize(..victims.len())].clone()
    }

    /// Generates a set of apiservers whose data a random run may damage.
    pub fn generate_apiservers(random: &mut Rng) -> Self {
        let victims = [Self::RaftLeader, Self::RaftFollower, Self::Quorum];
        victims[random.usize(..victims.len())].clone()
    }
}

/// Parses a victim and rejects it unless it has one of `roles`. `expected` describes these roles for the error.
fn of_role(text: &str, roles: &[Role], expected: &str) -> Result<Victim, String> {
    let victim: Victim = text.parse()?;
    // For a node, the first role is the kubelet, which is the member that the fault affects.
    match victim.roles().first().is_some_and(|role| roles.contains(role)) {
        true => Ok(victim),
        false => Err(format!("{text:?} is not a valid victim: this fault applies to {expected}")),
    }
}

/// Generates a module that parses only victims with the given roles.
macro_rules! victim_parser {
    ($(#[$doc:meta])* $name:ident, $roles:expr, $wanted:literal) => {
        $(#[$doc])*
        pub mod $name {
            use serde::{Deserialize, Deserializer, de};
            use squall_cluster::Role;

            use super::Victim;

            const ROLES: &[Role] = $roles;

            pub fn parse(text: &str) -> Result<Victim, String> {
                super::of_role(text, ROLES, $wanted)
            }

            pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Victim, D::Error> {
                parse(&String::deserialize(deserializer)?).map_err(de::Error::custom)
            }
        }
    };
}

victim_parser! {
    /// Members that have a disk.
    apiservers, &[Role::Apiserver], "apiservers"
}
victim_parser! {
    /// Members that watch the store.
    watchers, &[Role::ControllerManager, Role::Kubelet], "controller-managers and kubelets"
}
victim_parser! {
    /// Nodes.
    nodes, &[Role::Kubelet], "nodes"
}

/// Parses a victim that can be the end of a link.
fn parse_link_member(text: &str) -> Result<Victim, String> {
    const ROLES: &[Role] = &[Role::Apiserver, Role::ControllerManager, Role::Kubelet];
    of_role(text, ROLES, "links of apiservers, controller-managers and nodes")
}

impl Display for Victim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Member(member) => member.fmt(f),
            Self::Node(index) => write!(f, "node-{index}"),
            Self::All(_)
            | Self::BusiestNode
            | Self::BusiestKubelet
            | Self::Quorum
            | Self::RaftLeader
            | Self::RaftFollower
            | Self::ControllerLeader
            | Self::ControllerStandby => {
                let keyword = KEYWORDS.iter().find(|(_, victim)| victim == self).map_or("", |(keyword, _)| keyword);
                f.write_str(keyword)
            }
        }
    }
}

impl From<Victim> for String {
    fn from(victim: Victim) -> Self {
        victim.to_string()
    }
}

impl TryFrom<String> for Victim {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl FromStr for Victim {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some((_, victim)) = KEYWORDS.iter().find(|(keyword, _)| *keyword == text) {
            return Ok(victim.clone());
        }
        if let Some(index) = text.strip_prefix("node-").and_then(|index| index.parse().ok()) {
            return Ok(Self::Node(index));
        }
        text.parse().map(Self::Member).map_err(|_| {
            let keywords: Vec<&str> = KEYWORDS.iter().map(|(keyword, _)| *keyword).collect();
            format!(
                "unknown victim {text:?}: expected a member (apiserver-0), a node (node-1) or one of {}",
                keywords.join(", ")
            )
        })
    }
}

/// The target of a signal: cluster processes, pods, or a background command that an earlier step started.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub enum Target {
    /// Members.
    Members(Victim),
    /// A background command, written as `command NAME`. The step that starts the command gives it the name.
    Command(String),
    /// All `squall` commands that run in the background of the fault's own arm.
    Client,
    /// The containers of pods.
    Pods(Box<Pods>),
}

impl Target {
    /// Generates a target that a random run may stop or freeze.
    pub fn generate(random: &mut Rng) -> Self {
        if random.u8(..4) == 0 {
            Self::Pods(Box::new(Pods::generate(random)))
        } else {
            Self::Members(Victim::generate(random))
        }
    }
}

impl Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Members(victim) => victim.fmt(f),
            Self::Client => f.write_str("client"),
            Self::Pods(pods) => pods.fmt(f),
            Self::Command(name) => write!(f, "command {name}"),
        }
    }
}

impl From<Target> for String {
    fn from(target: Target) -> Self {
        target.to_string()
    }
}

impl TryFrom<String> for Target {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl FromStr for Target {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.strip_prefix("command ") {
            Some(name) => Ok(Self::Command(name.to_owned())),
            None if text == "client" => Ok(Self::Client),
            None if Pods::is_meant_by(text) => text.parse().map(Box::new).map(Self::Pods),
            None => text
                .parse()
                .map(Self::Members)
                .map_err(|error| format!("{error}; or a command (command NAME); or pods (pod/NAME, deployment/NAME)")),
        }
    }
}

/// The peer at one end of a network link.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub enum LinkEnd {
    /// The clients of the fault's own arm: all commands that the steps of that arm started.
    Client,
    /// A program that a `run` step started, such as `command operator`.
    Command(String),
    /// Any peer.
    #[default]
    Any,
    /// Members.
    Victim(Victim),
    /// Pods. The other end must be pods too, or any peer.
    Pods(Box<Pods>),
}

impl LinkEnd {
    /// Returns the pods, if this end consists of pods.
    #[must_use]
    pub fn pods(&self) -> Option<&Pods> {
        if let Self::Pods(pods) = self { Some(pods) } else { None }
    }

    /// Generates the two ends of a link for a random run.
    pub fn generate_ends(random: &mut Rng) -> (Self, Self) {
        let all = |role| Self::Victim(Victim::All(role));
        let ends = [
            (Self::Victim(Victim::RaftLeader), all(Role::Apiserver)),
            (Self::Victim(Victim::RaftFollower), all(Role::Apiserver)),
            (Self::Victim(Victim::ControllerLeader), Self::Any),
            (Self::Victim(Victim::Node(random.usize(..3))), Self::Any),
            (all(Role::Kubelet), Self::Any),
            (all(Role::Kubelet), all(Role::Kubelet)),
            (all(Role::Apiserver), all(Role::Kubelet)),
            (Self::Pods(Box::new(Pods::generate(random))), Self::Any),
        ];
        ends[random.usize(..ends.len())].clone()
    }
}

impl Display for LinkEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Client => f.write_str("client"),
            Self::Command(name) => write!(f, "command {name}"),
            Self::Any => f.write_str("any"),
            Self::Victim(victim) => victim.fmt(f),
            Self::Pods(pods) => pods.fmt(f),
        }
    }
}

impl From<LinkEnd> for String {
    fn from(link_end: LinkEnd) -> Self {
        link_end.to_string()
    }
}

impl TryFrom<String> for LinkEnd {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl FromStr for LinkEnd {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "client" => Ok(Self::Client),
            "any" => Ok(Self::Any),
            other => match other.strip_prefix("command ") {
                Some(name) => Ok(Self::Command(name.to_owned())),
                None if Pods::is_meant_by(other) => other.parse().map(Box::new).map(Self::Pods),
                None => parse_link_member(other)
                    .map(Self::Victim)
                    .map_err(|error| format!("{error}; or client, any or pods")),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn victims_round_trip_through_strings() {
        for text in ["apiserver-1", "node-2", "busiest-node", "raft-leader", "quorum", "kubelets"] {
            assert_eq!(text.parse::<Victim>().unwrap().to_string(), text);
        }
        assert!("the-moon".parse::<Victim>().unwrap_err().contains("raft-leader"));
        assert!("command updater".parse::<Victim>().is_err());
        assert_eq!("command updater".parse(), Ok(Target::Command("updater".to_owned())));
        assert_eq!("client".parse(), Ok(LinkEnd::Client));
        let operator: LinkEnd = "command operator".parse().unwrap();
        assert_eq!(
            (&operator, operator.to_string().as_str()),
            (&LinkEnd::Command("operator".to_owned()), "command operator")
        );
    }

    #[test]
    fn parsers_accept_only_victims_with_matching_role() {
        for (text, has_disk, watches, is_linked) in [
            ("apiserver-0", true, false, true),
            ("quorum", true, false, true),
            ("node-1", false, true, true),
            ("controller-standby", false, true, true),
            ("runtime-0", false, false, false),
            ("links-0", false, false, false),
        ] {
            let results = [apiservers::parse(text), watchers::parse(text), parse_link_member(text)];
            assert_eq!(results.map(|sort| sort.is_ok()), [has_disk, watches, is_linked], "{text}");
        }
    }
}
