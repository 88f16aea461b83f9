//! The environment in which the programs of a simulated container run.

use std::sync::Arc;
use std::time::Duration;

use squall_proto::squall::cri::v1 as cri;
use tokio::time::Instant;

use super::files::Files;
use super::network::Network;
use super::usage::Meter;
use crate::catalog::Image;

/// The image, network, files and clock of a simulated container.
#[derive(Clone)]
pub struct Environment {
    pub image: Arc<Image>,
    /// The network of the pod.
    pub network: Network,
    /// The real duration of one second of cluster time.
    pub second: Duration,
    /// The environment variables.
    pub variables: Arc<[cri::Variable]>,
    /// The file system.
    pub files: Files,
    /// The start time of the container.
    pub started_at: Instant,
    /// Whether the container is expected to run to completion.
    pub runs_once: bool,
    /// Tracks the container's resource usage.
    pub meter: Arc<Meter>,
}

impl Environment {
    /// Returns the image's predefined exit code and output for a command.
    pub fn predefined_result(&self, command: &str) -> Option<(i32, &str)> {
        self.image.exec(command, self.started_at.elapsed())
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

/// Converts real time to cluster time.
pub fn cluster_time(elapsed: Duration, second: Duration) -> Duration {
    elapsed.checked_div(u32::try_from(second.as_micros()).unwrap_or(0)).unwrap_or_default().saturating_mul(1_000_000)
}

#[cfg(test)]
impl Environment {
    /// Creates the environment of a container in a pod `p` in an otherwise empty cluster.
    pub fn for_test(image: Image) -> Self {
        Self {
            image: Arc::new(image),
            network: Network::for_test(),
            second: Duration::from_secs(1),
            variables: Arc::default(),
            files: Files::for_test(),
            started_at: Instant::now(),
            runs_once: false,
            meter: Arc::new(Meter::new(Duration::from_secs(1), Instant::now())),
        }
    }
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
