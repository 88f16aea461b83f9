//! The environment in which the programs of a simulated container run.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use futures_util::future::BoxFuture;
use squall_proto::squall::cri::v1 as cri;
use tokio::time::Instant;

use super::files::Files;
use super::network::PodNetwork;
use super::value::Value;

/// The commands whose results a container's image defines, such as the command of an exec probe.
pub trait PredefinedCommands: Send + Sync {
    /// Returns the exit code and the output of `command` in a container that has run for `age`.
    fn result(&self, command: &str, age: Duration) -> Option<(i32, &str)>;

    /// Takes over a command from the shell. The future returns whether it succeeds, and its output is unknown.
    fn intercept<'a>(&'a self, _argv: &'a [Value]) -> Option<BoxFuture<'a, bool>> {
        None
    }
}

/// Environment variables that are computed on first use. There may be thousands, and most containers never read them.
pub type LazyVariables = Arc<LazyLock<Vec<cri::Variable>, Box<dyn FnOnce() -> Vec<cri::Variable> + Send>>>;

/// Returns the variables that `compute` will return.
pub fn lazy_variables(compute: impl FnOnce() -> Vec<cri::Variable> + Send + 'static) -> LazyVariables {
    Arc::new(LazyLock::new(Box::new(compute)))
}

/// The image, network, files and clock of a simulated container.
#[derive(Clone)]
pub struct Environment {
    pub image: Arc<dyn PredefinedCommands>,
    /// The network of the pod.
    pub network: Arc<dyn PodNetwork>,
    /// The real duration of one second of cluster time. Cluster time may run faster than real time.
    pub second: Duration,
    /// The environment variables.
    pub variables: LazyVariables,
    /// The file system.
    pub files: Files,
    /// The start time of the container.
    pub started_at: Instant,
    /// Whether the container is expected to run to completion.
    pub runs_once: bool,
}

impl Environment {
    /// Creates an environment for tests, with an empty file system and a cluster clock that runs in real time.
    pub fn for_test(image: Arc<dyn PredefinedCommands>, network: Arc<dyn PodNetwork>) -> Self {
        Self {
            image,
            network,
            second: Duration::from_secs(1),
            variables: lazy_variables(Vec::new),
            files: Files::for_test(),
            started_at: Instant::now(),
            runs_once: false,
        }
    }

    /// Returns the image's predefined exit code and output for a command.
    pub fn predefined_result(&self, command: &str) -> Option<(i32, &str)> {
        self.image.result(command, self.started_at.elapsed())
    }

    /// Converts milliseconds of cluster time to real time.
    pub fn real_duration(&self, millis: u64) -> Duration {
        let nanos = self.second.as_nanos().saturating_mul(u128::from(millis)) / 1_000;
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }

    /// Returns how long the container has run, in cluster time.
    pub fn age(&self) -> Duration {
        cluster_time(self.started_at.elapsed(), self.second)
    }
}

/// Converts real time to cluster time. `second` is the real duration of one second of cluster time.
pub fn cluster_time(elapsed: Duration, second: Duration) -> Duration {
    elapsed.checked_div(u32::try_from(second.as_micros()).unwrap_or(0)).unwrap_or_default().saturating_mul(1_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cluster_time_scales_with_second_length() {
        let of = |millis| cluster_time(Duration::from_millis(1_500), Duration::from_millis(millis));
        assert_eq!((of(1_000), of(100)), (Duration::from_millis(1_500), Duration::from_secs(15)));
        assert_eq!(of(0), Duration::ZERO);
    }
}
