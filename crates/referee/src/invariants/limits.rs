//! The rollout limits of a Deployment. This module does not reuse the controller's code, so that a bug there cannot
//! also hide in the check.

use squall_api::apps::v1::Deployment;
use squall_api::intstr::IntOrString;

/// The rollout limits as absolute numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of replicas.
    pub max_replicas: i32,
    /// The minimum number of available replicas.
    pub min_available: i32,
}

impl Limits {
    /// Resolves the limits as Kubernetes does: `maxSurge` rounds up and `maxUnavailable` rounds down. If both are zero,
    /// one replica may be unavailable. `Recreate` allows all replicas to be unavailable and has no surge.
    pub fn of(deployment: &Deployment) -> Self {
        let desired = deployment.spec.replicas.unwrap_or(1);
        if deployment.spec.strategy.r#type == "Recreate" {
            return Self { max_replicas: desired, min_available: 0 };
        }
        let rolling = deployment.spec.strategy.rolling_update.clone().unwrap_or_default();
        let resolve = |amount: Option<IntOrString>| {
            let amount = amount.unwrap_or_else(|| IntOrString::string("25%"));
            match amount.as_str().and_then(|text| text.trim_end_matches('%').parse::<f64>().ok()) {
                Some(percent) => f64::from(desired) * percent / 100.0,
                None => f64::from(amount.as_int().unwrap_or(0)),
            }
        };
        #[expect(
            clippy::cast_possible_truncation,
            reason = "replicas are far below 2^31, and so are percentages of them"
        )]
        let (surge, unavailable) =
            (resolve(rolling.max_surge).ceil() as i32, resolve(rolling.max_unavailable).floor() as i32);
        let unavailable = if surge == 0 { unavailable.max(1) } else { unavailable };
        Self { max_replicas: desired.saturating_add(surge), min_available: desired.saturating_sub(unavailable).max(0) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Subject;
    use crate::invariants::fixtures::deployment;

    #[test]
    fn limits_round_as_kubernetes_does() {
        let limits = |replicas, surge, unavailable| match deployment(replicas, surge, unavailable) {
            Subject::Deployment(deployment) => {
                (Limits::of(&deployment).max_replicas, Limits::of(&deployment).min_available)
            }
            _ => unreachable!("it is a Deployment"),
        };
        assert_eq!(limits(3, "25%", "25%"), (4, 3));
        assert_eq!(limits(10, "25%", "25%"), (13, 8));
        assert_eq!(limits(3, "0", "1%"), (3, 2), "one may be unavailable when both are zero");
        assert_eq!(limits(3, "1", "5"), (4, 0));
    }
}
