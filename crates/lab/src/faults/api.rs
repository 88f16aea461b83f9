//! The `api` fault: disrupts the traffic between the apiservers and one client. It can return errors, drop responses,
//! make watches stale, or crash the client at a write.
//!
//! The fault uses a [`Tap`], which intercepts the client's requests inside every apiserver.

use std::fmt::{self, Display};
use std::time::Duration;

use anyhow::{Context, bail};
use clap::{Args, ValueEnum};
use fastrand::Rng;
use futures_util::future::join_all;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::duration;
use squall_cluster::{MemberName, ProcessState, Role};
use squall_platform::time::Instant;
use squall_referee::evidence::Receipt;
use squall_server::faults::taps::Askers;

use super::kind::{FaultKind, Injector, Track};
use super::{Fault, FaultContext, Kill, NotRunning, Target, Victim};
use crate::help::examples;
use crate::tap::{self, Action, CrashSide, FaultRule, Position, Tap};

/// The error codes that an apiserver may return for a valid request.
const ERROR_CODES: [i32; 5] = [409, 429, 500, 503, 504];
const VERBS: [&str; 8] = ["get", "list", "watch", "create", "update", "patch", "delete", "deletecollection"];
/// The timeout for querying an apiserver's revision.
const REVISION_TIMEOUT: Duration = Duration::from_millis(200);

/// The API fault. It is boxed because it has many more parameters than any other fault.
pub type Api = Box<ApiFault>;

/// Injects faults into the requests of one client, on every apiserver.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
#[command(after_help = examples(&[
    "fault api --agent my-operator --answer 409 --kind Pod --for 30s",
    "fault api --user system:serviceaccount:default:robot --watch hold --for 10s",
    "fault api --of controller-leader --crash after --request 'POST pods #2'",
]))]
pub struct ApiFault {
    /// Disrupt the requests of this cluster member, such as `controller-leader` or `node-1`
    #[arg(long, value_name = "VICTIM")]
    of: Option<Target>,
    /// User name of the client
    #[arg(long, default_value = "", hide_default_value = true)]
    user: String,
    /// Group of the client
    #[arg(long, default_value = "", hide_default_value = true)]
    group: String,
    /// Substring of the client's user agent
    #[arg(long, default_value = "", hide_default_value = true)]
    agent: String,
    /// Only requests with this verb, such as create or watch
    #[arg(long, default_value = "", hide_default_value = true)]
    verb: String,
    /// Only requests for this kind [default: all except Leases and Events]
    #[arg(long, default_value = "", hide_default_value = true)]
    kind: String,
    /// Only requests in this namespace
    // With the default ID, this flag would displace the global flag `--namespace`, which has the same ID.
    #[arg(id = "in", long, value_name = "NAMESPACE", default_value = "", hide_default_value = true)]
    namespace: String,
    /// Only requests for objects with this name or a pattern like web-*
    #[serde(rename = "name")]
    #[arg(long, default_value = "", hide_default_value = true)]
    object: String,
    /// Only the Nth matching write, counting from 1
    #[arg(long, value_name = "NUMBER")]
    write: Option<usize>,
    /// Position of the fault. For example, 'POST pods #2' is the second request that creates a pod, and 'EVENT pods #1'
    /// is the first watch event for pods
    #[arg(long)]
    request: Option<Position>,
    /// Kill the client before or after the write is applied, and restart it
    #[arg(long, value_enum)]
    crash: Option<CrashSide>,
    /// Apply the write, but drop the connection before the response
    #[arg(long)]
    lose_answer: bool,
    /// Respond with this error: 409, 429, 500, 503, or 504 (504 applies the write first)
    #[arg(long, value_name = "STATUS")]
    answer: Option<i32>,
    /// Delay each request, or each event with --verb watch
    #[serde(with = "duration")]
    #[schemars(with = "String")]
    #[arg(long, default_value = "0", hide_default_value = true, value_parser = duration::parse)]
    delay: Duration,
    /// Disrupt the client's watches
    #[arg(long, value_enum)]
    watch: Option<WatchFault>,
    /// Keep the client's watches this many revisions behind
    #[arg(long, value_name = "REVISIONS")]
    lag: Option<u64>,
    /// Serve lists from this many revisions ago, if the request accepts any resourceVersion
    #[arg(long, value_name = "REVISIONS")]
    older: Option<u64>,
}

/// A fault for watches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum, JsonSchema)]
#[serde(rename_all = "camelCase")]
enum WatchFault {
    /// Withhold events until the fault is healed, then deliver them all
    Hold,
    /// Withhold events until the fault is healed, then end the watch with 410 Gone
    Skip,
    /// End the watch with 410 Gone
    Expire,
    /// Close the watch
    Close,
}

impl FaultKind for Api {
    const FORM: &'static str = "{of, request, crash, answer, watch, …}";
    const EFFECT: &'static str = "Disrupt one client's requests or watches, or kill the client at a write";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        Injector::Api(self)
    }

    fn generate(random: &mut Rng) -> Self {
        let error_code = random.choice([None, Some(409), Some(429), Some(500)]).flatten();
        let of = Some(Target::Members(Victim::All(Role::ControllerManager)));
        Self::new(ApiFault {
            of,
            kind: "ReplicaSet".to_owned(),
            verb: "update".to_owned(),
            answer: error_code,
            lose_answer: error_code.is_none(),
            ..ApiFault::default()
        })
    }
}

impl ApiFault {
    /// Delays each request with this verb from the users of a group. An empty kind means all but Leases and Events.
    #[must_use]
    pub fn delaying(group: &str, verb: &str, kind: &str, delay: Duration) -> Self {
        Self { group: group.to_owned(), verb: verb.to_owned(), kind: kind.to_owned(), delay, ..Self::default() }
    }

    /// Returns the tap action for this fault, or an error if the parameters are invalid.
    pub fn action(&self) -> Result<Action, String> {
        let watch = self.watch.map(|watch| match watch {
            WatchFault::Hold => Action::Hold,
            WatchFault::Skip => Action::Skip,
            WatchFault::Expire => Action::Expire,
            WatchFault::Close => Action::Close,
        });
        let delay = (!self.delay.is_zero()).then_some(Action::Delay(self.delay));
        let crash = self.crash.map(Action::Crash);
        let lose = self.lose_answer.then_some(Action::LoseResponse);
        let error_response = self.answer.map(Action::Error);
        let lag = self.lag.map(Action::Lag);
        let older = self.older.map(Action::StaleList);
        let actions: Vec<Action> =
            [crash, lose, error_response, delay, watch, lag, older].into_iter().flatten().collect();
        let is_event = self.request.as_ref().map(|request| request.method == tap::EVENT);
        let problem = match actions[..] {
            _ if self.of.is_none() && [&self.user, &self.group, &self.agent].iter().all(|word| word.is_empty()) => {
                "no client is selected: set `of`, `user`, `group` or `agent`".to_owned()
            }
            _ if matches!(self.of, Some(Target::Client | Target::Pods(_))) => {
                "`of` must be a member or a command; select other clients with `user`, `group` or `agent`".to_owned()
            }
            _ if !self.verb.is_empty() && !VERBS.contains(&self.verb.as_str()) => {
                format!("unknown verb {:?}: expected one of {}", self.verb, VERBS.join(", "))
            }
            _ if self.write == Some(0) || self.write.is_some() && self.request.is_some() => {
                "set either `write` (counting from 1) or `request`".to_owned()
            }
            [Action::Crash(_)] if self.of.is_none() => "`crash` requires `of`, the client to kill".to_owned(),
            [Action::Error(code)] if !ERROR_CODES.contains(&code) => {
                format!("`answer` must be one of {ERROR_CODES:?}, not {code}")
            }
            [_] if (watch.is_some() || lag.is_some()) && (self.write.is_some() || is_event == Some(false)) => {
                "a watch fault must start at an event, like \"EVENT pods #2\"".to_owned()
            }
            [Action::Crash(_) | Action::LoseResponse | Action::Error(_) | Action::StaleList(_)]
                if is_event == Some(true) =>
            {
                "this fault applies to a request, like \"POST pods #2\", not to an event".to_owned()
            }
            [action] => return Ok(action),
            _ => "set exactly one of crash, loseAnswer, answer, delay, watch, lag or older".to_owned(),
        };
        Err(problem)
    }

    /// Returns the name of the command that the fault targets, if any.
    pub(super) fn command(&self) -> Option<&str> {
        match &self.of {
            Some(Target::Command(name)) => Some(name),
            Some(Target::Members(_) | Target::Client | Target::Pods(_)) | None => None,
        }
    }

    async fn client_filter(&self, context: &FaultContext<'_>) -> anyhow::Result<Askers> {
        let mut client_filter = Askers {
            user: self.user.clone(),
            group: self.group.clone(),
            agent: self.agent.clone(),
            ..Askers::default()
        };
        match &self.of {
            // `action` has rejected the last two.
            None | Some(Target::Client | Target::Pods(_)) => {}
            Some(Target::Command(name)) => {
                let known = context
                    .commands
                    .client_filter(name)
                    .with_context(|| format!("no command named {name} was started"))?;
                client_filter = Askers { agent: client_filter.agent, ..known };
            }
            Some(Target::Members(victim)) => match context.members(victim).await?.as_slice() {
                [MemberName { role: Role::ControllerManager, .. }, ..] => {
                    "system:controllers".clone_into(&mut client_filter.group);
                }
                [MemberName { role: Role::Kubelet, index }] | [_, MemberName { role: Role::Kubelet, index }]
                    if !matches!(victim, Victim::All(_)) =>
                {
                    client_filter.user = format!("system:node:node-{index}");
                }
                [MemberName { role: Role::Kubelet | Role::Crowd, .. }, ..] => {
                    "system:nodes".clone_into(&mut client_filter.group);
                }
                _ => bail!("{victim} is not an API client; choose controller-managers, a node or a command"),
            },
        }
        Ok(client_filter)
    }

    /// Injects the fault.
    pub(super) async fn inject(&self, context: &FaultContext<'_>) -> anyhow::Result<ActiveApiFault> {
        let action = self.action().map_err(anyhow::Error::msg)?;
        let client_filter = self.client_filter(context).await?;
        let verb = self.verb.clone();
        let kind = self.kind.clone();
        let namespace = self.namespace.clone();
        let name = self.object.clone();
        let write = self.write;
        let request = self.request.clone();
        let rule =
            FaultRule::new(action, tap::Target { verb, kind, namespace, name, group: String::new(), write, request });
        activate(rule, &client_filter, self.of.clone(), context).await
    }
}

/// Drops the response to a write in the namespace of the context.
pub(super) async fn lose_response(write: &Position, context: &FaultContext<'_>) -> anyhow::Result<ActiveApiFault> {
    let rule =
        FaultRule::new(Action::LoseResponseToWrite, tap::Target { request: Some(write.clone()), ..Default::default() });
    activate(rule, &Askers { writes_in: context.written_namespace().to_owned(), ..Askers::default() }, None, context)
        .await
}

async fn activate(
    rule: FaultRule,
    client_filter: &Askers,
    client: Option<Target>,
    context: &FaultContext<'_>,
) -> anyhow::Result<ActiveApiFault> {
    let needs_revision = rule.needs_revision();
    let start_revision = if needs_revision { highest_revision(context).await } else { 0 };
    let cluster = context.cluster.lock().await;
    let is_serving =
        |member: &MemberName| member.role == Role::Apiserver && cluster.state(*member).0 == ProcessState::Running;
    anyhow::ensure!(cluster.members().iter().any(is_serving), NotRunning(Victim::All(Role::Apiserver).to_string()));
    let tap = Tap::open(&cluster, client_filter).await?;
    drop(cluster);
    let since = Instant::now();
    tap.activate(rule, start_revision).await;
    Ok(ActiveApiFault { since, tap, client, needs_revision, error: None })
}

/// Returns the highest revision among the apiservers.
async fn highest_revision(context: &FaultContext<'_>) -> u64 {
    let client = context.client.with_deadline(REVISION_TIMEOUT);
    let endpoints = context.client.endpoints();
    let responses = join_all(endpoints.iter().map(|endpoint| client.member_status(endpoint))).await;
    responses.into_iter().flatten().map(|status| status.revision).max().unwrap_or(0)
}

/// An active API fault.
pub struct ActiveApiFault {
    pub since: Instant,
    tap: Tap,
    client: Option<Target>,
    needs_revision: bool,
    /// The error from killing or restarting the client, if any.
    error: Option<String>,
}

impl ActiveApiFault {
    /// Returns the client's name if the client is a cluster member or a background command.
    pub(super) fn victims(&self) -> Vec<String> {
        self.client.iter().map(Target::to_string).collect()
    }

    /// Polls the tap. If the client has reached the write at which it should crash, kills and restarts the client.
    pub(super) async fn poll(&mut self, context: &FaultContext<'_>) {
        let revision = if self.needs_revision { highest_revision(context).await } else { 0 };
        let (Some(pending_write), Some(victim)) = (self.tap.poll(revision).await, self.client.clone()) else { return };
        let killed = Box::pin(Fault::Kill(Kill::from(victim)).inject("", context)).await;
        self.tap.drop_response(pending_write).await;
        self.error = match async { Box::pin(killed?.heal(context)).await }.await {
            Ok(receipt) => receipt.failed.then_some(receipt.text),
            Err(error) => Some(format!("{error:#}")),
        };
    }

    /// Heals the fault.
    pub(super) async fn heal(mut self, context: &FaultContext<'_>) -> Receipt {
        self.poll(context).await;
        let rule = self.tap.heal().await;
        self.tap.close().await;
        match (self.error, rule.as_ref().map(FaultRule::hits)) {
            (Some(error), _) => Receipt::failed(error),
            (None, Some((1, first))) => Receipt { took_effect: true, failed: false, text: format!("at {first}") },
            (None, Some((hits @ 2.., first))) => {
                Receipt { took_effect: true, failed: false, text: format!("{hits} times, first at {first}") }
            }
            (None, _) => Receipt { took_effect: false, failed: false, text: "no matching request was made".to_owned() },
        }
    }
}

impl Display for ApiFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let named =
            [self.of.as_ref().map(Target::to_string).unwrap_or_default(), self.user.clone(), self.group.clone()];
        let client = named.iter().find(|word| !word.is_empty()).unwrap_or(&self.agent);
        match self.action() {
            Ok(Action::Crash(CrashSide::Before)) => write!(f, "{client} crashes before a write")?,
            Ok(Action::Crash(CrashSide::After)) => write!(f, "{client} crashes after a write")?,
            Ok(Action::LoseResponse | Action::LoseResponseToWrite) => write!(f, "{client} gets no response")?,
            Ok(Action::Error(code)) => write!(f, "{client} gets {code}")?,
            Ok(Action::Delay(time)) => write!(f, "{client} waits {}", duration::format(time))?,
            Ok(Action::Hold) => write!(f, "the watches of {client} are held")?,
            Ok(Action::Skip) => write!(f, "the watches of {client} skip changes")?,
            Ok(Action::Expire) => write!(f, "the watches of {client} expire")?,
            Ok(Action::Close) => write!(f, "the watches of {client} are closed")?,
            Ok(Action::Lag(by)) => write!(f, "the watches of {client} lag by {by} revisions")?,
            Ok(Action::StaleList(_) | Action::Rewind(_)) => write!(f, "{client} gets stale lists")?,
            Ok(Action::Suspend | Action::HoldResponse) | Err(_) => write!(f, "the requests of {client} are disrupted")?,
        }
        let position =
            self.request.as_ref().map(Position::to_string).or(self.write.map(|number| format!("write {number}")));
        let filters = [&self.verb, &self.kind, &self.namespace, &self.object].into_iter().chain(&position);
        let filters: Vec<&str> = filters.map(String::as_str).filter(|word| !word.is_empty()).collect();
        if filters.is_empty() { Ok(()) } else { write!(f, " ({})", filters.join(" ")) }
    }
}

#[cfg(test)]
mod tests {
    use squall_api::manifest;

    use super::*;

    #[test]
    fn api_fault_requires_client_and_exactly_one_action() {
        let read =
            |text: &str| manifest::typed::<Api>(text).map_err(|error| error.in_file("")).and_then(|api| api.action());
        assert_eq!(read("{of: command mine, crash: after, write: 3}"), Ok(Action::Crash(CrashSide::After)));
        assert_eq!(read("{user: robot, watch: skip, request: 'EVENT pods #2'}"), Ok(Action::Skip));
        for (text, expected) in [
            ("{answer: 500}", "no client is selected"),
            ("{user: robot}", "exactly one of"),
            ("{user: robot, answer: 500, loseAnswer: true}", "exactly one of"),
            ("{user: robot, answer: 404}", "not 404"),
            ("{user: robot, crash: before}", "the client to kill"),
            ("{user: robot, answer: 500, verb: POST}", "one of get"),
            ("{user: robot, answer: 500, write: 0}", "set either"),
            ("{user: robot, watch: hold, write: 2}", "start at an event"),
            ("{user: robot, answer: 500, request: EVENT pods}", "not to an event"),
        ] {
            assert!(read(text).unwrap_err().contains(expected), "{text}: {:?}", read(text));
        }
    }
}
