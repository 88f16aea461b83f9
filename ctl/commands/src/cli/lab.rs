//! The flags of `squall demo` and `squall soak`, and types that other commands with temporary clusters share.

use std::time::Duration;

use clap::{Args, ValueEnum};
use squall_cluster::TimingProfile;
use squall_lab::soak::MAX_DURATION_MS;

/// Flags for a temporary cluster.
#[derive(Debug, Args)]
pub struct LabArgs {
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=100))]
    pub nodes: u8,
    /// Timing profile of the cluster
    #[arg(long, value_enum, default_value_t = TimingProfile::Fast)]
    pub timing: TimingProfile,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct SoakArgs {
    /// Seed of the fault schedule [default: random]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Run until at least this many writes are acknowledged
    #[arg(long, default_value_t = 10_000, conflicts_with = "duration")]
    pub writes: u64,
    /// Run until at least this many faults are injected
    #[arg(long, default_value_t = 20, conflicts_with = "duration", value_parser = clap::value_parser!(u64).range(1..))]
    pub faults: u64,
    /// Run for this long, injecting faults continuously
    #[arg(long, value_parser = parse_soak_duration)]
    pub duration: Option<Duration>,
    /// Number of clients that write
    #[arg(long, default_value_t = 16)]
    pub writers: usize,
    /// Number of clients that read
    #[arg(long, default_value_t = 8)]
    pub readers: usize,
    /// Number of clients that watch
    #[arg(long, default_value_t = 3)]
    pub watchers: usize,
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

/// Parses the duration of a soak test. The limit is one day, because the fault schedule is generated in advance.
fn parse_soak_duration(text: &str) -> Result<Duration, String> {
    let duration = squall_api::duration::parse(text)?;
    match duration.as_millis() <= MAX_DURATION_MS.into() {
        true => Ok(duration),
        false => {
            Err("a soak test can last at most 24h; for more coverage, run it again with a different seed".to_owned())
        }
    }
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum StatusOutput {
    /// JSON, for scripts
    Json,
}

#[derive(Debug, Args)]
pub struct DoctorArgs {
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}
