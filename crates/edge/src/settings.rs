//! What is known about an edge: a profile, and the values that differ from that profile's defaults.

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::profile::{Profile, ProfileName, Targets};

/// The limit on tries, which bounds the work for one request.
pub(crate) const MAX_TRIES: u32 = 16;

/// The ingress controller or load balancer in front of a Service. Each value overrides that of the profile.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
#[schemars(rename = "EdgeSettings")]
pub struct Settings {
    /// The kind of edge.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profile: Option<ProfileName>,
    /// How long a removed endpoint still receives new requests.
    #[serde(skip_serializing_if = "Option::is_none", with = "optional_duration")]
    #[schemars(with = "Option<String>")]
    pub removal_delay: Option<Duration>,
    /// How long a new endpoint receives no requests.
    #[serde(skip_serializing_if = "Option::is_none", with = "optional_duration")]
    #[schemars(with = "Option<String>")]
    pub registration_delay: Option<Duration>,
    /// How long open requests to a removed endpoint may continue after the removal delay.
    #[serde(skip_serializing_if = "Option::is_none", with = "optional_duration")]
    #[schemars(with = "Option<String>")]
    pub drain_timeout: Option<Duration>,
    /// How long the edge waits for a response to start. `0s` means without limit.
    #[serde(skip_serializing_if = "Option::is_none", with = "optional_duration")]
    #[schemars(with = "Option<String>")]
    pub request_timeout: Option<Duration>,
    /// How often a request is tried, including the first time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tries: Option<u32>,
    /// Whether the tries also cover a request whose connection ends after the request was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retries_sent_requests: Option<bool>,
    /// Whether connections to pods are reused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_alive: Option<bool>,
    /// Whether the edge sends to the addresses of pods or to the Service.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub targets: Option<Targets>,
    /// Whether a new pod becomes ready only after the edge has registered it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub readiness_gates: Option<bool>,
    /// The namespace of the edge's own pods, for NetworkPolicies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// The labels of the edge's own pods, for NetworkPolicies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<BTreeMap<String, String>>,
}

impl Settings {
    /// Returns the settings that select a profile and override nothing.
    #[must_use]
    pub fn of(profile: ProfileName) -> Self {
        Self { profile: Some(profile), ..Self::default() }
    }

    /// Fills the values that are not set from `fallback`.
    #[must_use]
    pub fn or(self, fallback: Self) -> Self {
        Self {
            profile: self.profile.or(fallback.profile),
            removal_delay: self.removal_delay.or(fallback.removal_delay),
            registration_delay: self.registration_delay.or(fallback.registration_delay),
            drain_timeout: self.drain_timeout.or(fallback.drain_timeout),
            request_timeout: self.request_timeout.or(fallback.request_timeout),
            tries: self.tries.or(fallback.tries),
            retries_sent_requests: self.retries_sent_requests.or(fallback.retries_sent_requests),
            keep_alive: self.keep_alive.or(fallback.keep_alive),
            targets: self.targets.or(fallback.targets),
            readiness_gates: self.readiness_gates.or(fallback.readiness_gates),
            namespace: self.namespace.or(fallback.namespace),
            labels: self.labels.or(fallback.labels),
        }
    }

    /// Applies the settings to the defaults of their profile. Without a profile, the edge is kube-proxy.
    #[must_use]
    pub fn resolve(&self) -> Profile {
        let defaults = Profile::of(self.profile.unwrap_or(ProfileName::KubeProxy));
        let defaults = if self.targets == Some(Targets::Service) { defaults.through_service() } else { defaults };
        Profile {
            name: defaults.name,
            layer: defaults.layer,
            targets: self.targets.unwrap_or(defaults.targets),
            removal_delay: self.removal_delay.unwrap_or(defaults.removal_delay),
            registration_delay: self.registration_delay.unwrap_or(defaults.registration_delay),
            drain_timeout: self.drain_timeout.or(defaults.drain_timeout),
            request_timeout: self.request_timeout.or(defaults.request_timeout).filter(|timeout| !timeout.is_zero()),
            tries: self.tries.unwrap_or(defaults.tries).clamp(1, MAX_TRIES),
            retries_sent_requests: self.retries_sent_requests.unwrap_or(defaults.retries_sent_requests),
            keep_alive: self.keep_alive.unwrap_or(defaults.keep_alive),
            readiness_gates: self.readiness_gates.unwrap_or(defaults.readiness_gates),
            peer: self.namespace.clone().zip(self.labels.clone()),
        }
    }
}

mod optional_duration {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
    use squall_api::duration;

    pub fn serialize<S: Serializer>(value: &Option<Duration>, serializer: S) -> Result<S::Ok, S::Error> {
        value.map(duration::format).serialize(serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
        let text = Option::<String>::deserialize(deserializer)?;
        text.map(|text| duration::parse(&text).map_err(de::Error::custom)).transpose()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn resolve(settings: Value) -> Profile {
        serde_json::from_value::<Settings>(settings).unwrap().resolve()
    }

    #[test]
    fn proposed_hook_follows_removal_delay() {
        let hooks = ProfileName::ALL.map(|name| Settings::of(name).resolve().needed_hook().as_secs());
        assert_eq!(hooks, [5, 5, 5, 5, 25, 25, 60]);
        let hook = |settings| resolve(settings).needed_hook().as_secs();
        assert_eq!(hook(json!({"profile": "aws-alb", "targets": "service"})), 5);
        assert_eq!(hook(json!({"profile": "aws-nlb", "removalDelay": "2m"})), 130);
        assert_eq!(hook(json!({"removalDelay": "7.5s"})), 10);
    }

    #[test]
    fn zero_disables_timeout_and_tries_are_bounded() {
        let profile = resolve(json!({"profile": "envoy", "requestTimeout": "0s", "tries": 4_000_000_000_u32}));
        assert_eq!((profile.request_timeout, profile.tries), (None, MAX_TRIES));
        assert_eq!(resolve(json!({"tries": 0})).tries, 1);
    }

    #[test]
    fn settings_round_trip_and_reject_unknown_keys() {
        for name in ProfileName::ALL {
            let written = json!({"profile": name.to_string(), "drainTimeout": "1m30s"});
            let settings: Settings = serde_json::from_value(written.clone()).unwrap();
            assert_eq!(serde_json::to_value(settings).unwrap(), written);
        }
        assert!(serde_json::from_value::<Settings>(json!({"removal": "1s"})).is_err());
    }
}
