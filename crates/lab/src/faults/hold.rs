//! The `hold` fault: withholds or delays watch events.

use std::fmt::{self, Display};
use std::time::Duration;

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};
use squall_api::{Kind, duration};
use squall_server::faults::{Payload, WatchFault, What};

use super::Victim;
use super::in_process::{InProcessFault, Survival};
use super::kind::{Effect, FaultKind, Injector, Track, milliseconds};
use super::victim::watchers;
use crate::help::examples;

/// Withholds watch events until the fault is healed, or delays each event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[command(after_help = examples(&[
    "fault hold controller-leader --kind Pod --delay 200ms",
    "fault hold node-1 --kind Pod --object default/kubia-x",
]))]
pub struct Hold {
    /// Members whose watch events to withhold, such as controller-leader, node-1 or kubelets
    #[serde(deserialize_with = "watchers::deserialize")]
    #[arg(value_name = "VICTIM", value_parser = watchers::parse)]
    of: Victim,
    /// Only events for this kind, such as Pod [default: any]
    #[serde(default, deserialize_with = "known_kind")]
    #[arg(long, default_value = "", hide_default_value = true, value_parser = parse_kind)]
    kind: String,
    /// Only events for this object, such as default/kubia [default: any]
    #[serde(default)]
    #[arg(long, default_value = "", hide_default_value = true)]
    object: String,
    /// Delay each event by this long instead of withholding it; later events queue behind it, so the lag grows
    #[serde(default, with = "duration")]
    #[schemars(with = "String")]
    #[arg(long, default_value = "0", hide_default_value = true, value_parser = duration::parse)]
    delay: Duration,
}

fn parse_kind(text: &str) -> Result<String, String> {
    match text.is_empty() || Kind::ALL.iter().any(|known| known.info().kind == text) {
        true => Ok(text.to_owned()),
        false => Err(format!("unknown kind {text:?}; expected a kind such as Pod or EndpointSlice")),
    }
}

fn known_kind<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    parse_kind(&String::deserialize(deserializer)?).map_err(de::Error::custom)
}

const UNIT: &str = "events held back";

impl FaultKind for Hold {
    const FORM: &'static str = "{of, kind, object, delay}";
    const EFFECT: &'static str = "Withhold or delay a member's watch events";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        let kind = self.kind.clone();
        let object = self.object.clone();
        let delay_ms = milliseconds(self.delay);
        let what = Payload::Process(What::Watch(WatchFault { kind, object, delay_ms }));
        Injector::InProcess(InProcessFault { victim: &self.of, what, unit: UNIT, survival: Survival::MustSurvive })
    }

    fn generate(random: &mut Rng) -> Self {
        let delay = Duration::from_millis(random.u64(10..150));
        Self { of: Victim::ControllerLeader, kind: "Pod".to_owned(), object: String::new(), delay }
    }

    fn recognize(what: &What) -> Option<Effect> {
        let What::Watch(watch) = what else { return None };
        let effect = if watch.delay_ms == 0 { "held back".to_owned() } else { format!("{} ms late", watch.delay_ms) };
        let text = format!("{} are {effect}", events(&watch.kind, &watch.object));
        Some(Effect { text, unit: Some(UNIT) })
    }
}

/// Describes the selected events, such as `events of Pod default/web`.
fn events(kind: &str, object: &str) -> String {
    match (kind, object) {
        ("", "") => "watch events".to_owned(),
        (kind, "") => format!("{kind} events"),
        ("", object) => format!("events of {object}"),
        (kind, object) => format!("events of {kind} {object}"),
    }
}

impl Display for Hold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let events = events(&self.kind, &self.object);
        match self.delay.is_zero() {
            true => write!(f, "{} sees no {events}", self.of),
            false => write!(f, "{} sees {events} late", self.of),
        }
    }
}
