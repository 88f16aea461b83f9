//! CPU contention on the machine that runs the scenario.

use std::fmt::{self, Display};
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;

/// A sample of CPU contention. It sums up the run time and the wait time of the cluster's processes and the test
/// clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CpuSample {
    /// The start of the sample.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub from: Duration,
    /// The end of the sample.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub to: Duration,
    /// The total run time.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub ran: Duration,
    /// The total time spent waiting for a CPU.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub waited: Duration,
    /// The total time of all CPUs of the machine, minus their known idle time.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub available: Duration,
}

impl Display for CpuSample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, ran, waited, available } = self;
        let [from, to, ran, waited, all] = [from, to, ran, waited, available].map(Duration::as_secs_f64);
        write!(f, "between {from:.1} s and {to:.1} s, the lab's clients and processes used {ran:.1} s ")?;
        write!(f, "of {all:.1} s of CPU time and waited {waited:.1} s for a CPU")
    }
}
