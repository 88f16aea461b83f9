//! The `slow` fault: adds latency to the network link between two peers, or limits its bandwidth.

use std::fmt::{self, Display};
use std::time::Duration;

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::duration;
use squall_server::faults::{LinkFault, Passage, What};

use super::LinkEnd;
use super::kind::{Effect, FaultKind, Injector, Track, milliseconds};
use super::links::{arrow, describe_ends};
use crate::help::examples_below;

/// Delays the traffic between two peers, or limits its rate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[command(after_help = examples_below(
    "The peers are the same as for `fault cut`. For the traffic of pods or nodes, the delays and the rate are in cluster time.",
    &["fault slow client any --delay 100ms", "fault slow controller-leader any --delay 100ms --jitter 50ms"],
))]
pub struct Slow {
    /// Peer at one end of the link
    #[serde(default)]
    from: LinkEnd,
    /// Peer at the other end of the link
    #[serde(default)]
    to: LinkEnd,
    /// Delay added to all traffic
    #[serde(default, with = "duration")]
    #[schemars(with = "String")]
    #[arg(long, default_value = "0", value_parser = duration::parse)]
    delay: Duration,
    /// Maximum random extra delay
    #[serde(default, with = "duration")]
    #[schemars(with = "String")]
    #[arg(long, default_value = "0", value_parser = duration::parse)]
    jitter: Duration,
    /// Bandwidth limit in bytes per second (0 for no limit)
    #[serde(default)]
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    bytes_per_second: u64,
    /// Slow only traffic from the first end to the second
    #[serde(default)]
    #[arg(long)]
    one_way: bool,
}

impl FaultKind for Slow {
    const FORM: &'static str = "{from, to, delay, jitter, bytesPerSecond, oneWay}";
    const EFFECT: &'static str = "Delay the traffic between two peers, or limit its bandwidth";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 2;

    fn injector(&self) -> Injector<'_> {
        let fault = LinkFault {
            delay_ms: milliseconds(self.delay),
            jitter_ms: milliseconds(self.jitter),
            bytes_per_second: self.bytes_per_second,
            one_way: self.one_way,
            ..LinkFault::default()
        };
        Injector::link(&self.from, &self.to, fault)
    }

    fn generate(random: &mut Rng) -> Self {
        let (from, to) = LinkEnd::generate_ends(random);
        let one_way = random.bool();
        let [delay, jitter] = [5..200, 0..100].map(|range| Duration::from_millis(random.u64(range)));
        Self { from, to, delay, jitter, bytes_per_second: 0, one_way }
    }

    fn recognize(what: &What) -> Option<Effect> {
        let What::Link(link) = what else { return None };
        if link.passage() != Passage::Open {
            return None;
        }
        let mut parts = Vec::new();
        if link.delay_ms > 0 {
            parts.push(format!("{} ms late", link.delay_ms));
        }
        if link.jitter_ms > 0 {
            parts.push(format!("up to {} ms of jitter", link.jitter_ms));
        }
        if link.bytes_per_second > 0 {
            parts.push(format!("{} bytes per second", link.bytes_per_second));
        }
        Some(Effect { text: format!("{}: {}", describe_ends(link), parts.join(", ")), unit: None })
    }
}

impl Slow {
    /// Delays the traffic between two ends by `delay`, and by up to `jitter` more.
    pub(super) const fn between(from: LinkEnd, to: LinkEnd, delay: Duration, jitter: Duration) -> Self {
        Self { from, to, delay, jitter, bytes_per_second: 0, one_way: false }
    }

    /// Delays only the direction from the first end to the second.
    pub(super) fn one_way(self) -> Self {
        Self { one_way: true, ..self }
    }
}

impl Display for Slow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "slow down {} {} {}", self.from, arrow(self.one_way), self.to)
    }
}
