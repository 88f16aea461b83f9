//! Predicts whether a simulated pod works, by comparing it with the pods of the real cluster.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use squall_api::core::v1::{Container, Pod};

use crate::objects::containers;

/// Which images and [pod configurations](configuration) work in the real cluster, and which are broken.
#[derive(Debug, Default)]
pub struct Behavior {
    working_configurations: BTreeSet<String>,
    working_images: BTreeSet<String>,
    /// Maps each broken configuration to the name of a pod that has it.
    broken_configurations: BTreeMap<String, String>,
    /// Maps each broken image to the name of a pod that uses it.
    broken_images: BTreeMap<String, String>,
}

impl Behavior {
    pub fn add_working(&mut self, pod: &Pod) {
        self.working_configurations.insert(configuration(pod));
        self.working_images.extend(containers(&pod.spec).map(|container| container.image.clone()));
    }

    pub fn add_broken(&mut self, pod: &Pod) {
        let name = &pod.metadata.name;
        self.broken_configurations.insert(configuration(pod), name.clone());
        let statuses = pod.status.init_container_statuses.iter().chain(&pod.status.container_statuses);
        let ready: BTreeSet<&str> = statuses.filter(|status| status.ready).map(|status| status.name.as_str()).collect();
        let is_ready = |container: &Container| ready.contains(container.name.as_str());
        // If the main container is ready, the cause is unclear: a readiness gate or an injected container may be
        // failing. Then treat all of the pod's images as broken.
        let is_main_ready = pod.spec.containers.first().is_some_and(is_ready);
        let suspects = containers(&pod.spec).filter(|container| is_main_ready || !is_ready(container));
        self.broken_images.extend(suspects.map(|container| (short_image(container).to_owned(), name.clone())));
    }

    /// Predicts whether `pod` will fail. If so, returns the name of the broken real pod that it resembles.
    ///
    /// Two pods resemble each other if they share a configuration or an image. But an image may fail only with certain
    /// settings, so a shared image is ignored if a real pod works with the configuration of `pod`.
    pub fn fails_like(&self, pod: &Pod) -> Option<&String> {
        let configuration = configuration(pod);
        let by_image = containers(&pod.spec).find_map(|container| self.broken_images.get(short_image(container)));
        let by_image = by_image.filter(|_| !self.working_configurations.contains(&configuration));
        self.broken_configurations.get(&configuration).or(by_image)
    }

    /// Returns what must be assumed for `pod` to work, or `None` if a real pod already works with its configuration.
    pub fn assumption(&self, pod: &Pod) -> Option<String> {
        if self.working_configurations.contains(&configuration(pod)) {
            return None;
        }
        Some(match containers(&pod.spec).find(|container| !self.working_images.contains(&container.image)) {
            Some(container) => format!("the image {} starts and becomes ready", container.image),
            None => "the containers become ready with their new settings".to_owned(),
        })
    }
}

/// Returns the image without its registry and path. A webhook may have changed both to point to a mirror.
fn short_image(container: &Container) -> &str {
    container.image.rsplit('/').next().unwrap_or_default()
}

/// Returns the fields that decide whether a pod's containers work. Scheduling fields are left out.
fn configuration(pod: &Pod) -> String {
    let spec = &pod.spec;
    let containers = containers(spec).map(|container| {
        let mut container = container.clone();
        container.resources.requests.clear();
        container.ports.iter_mut().for_each(|port| port.host_port = 0);
        container.volume_mounts.retain(|mount| !is_token(&mount.name));
        container
    });
    // Leave out the claims, because they differ between the pods of a StatefulSet.
    let volumes = spec
        .volumes
        .iter()
        .filter(|volume| !is_token(&volume.name) && volume.volume_source.persistent_volume_claim.is_none());
    let (containers, volumes): (Vec<_>, Vec<_>) = (containers.collect(), volumes.collect());
    json!([containers, volumes, spec.security_context, spec.readiness_gates]).to_string()
}

/// Returns whether a volume holds the service account token. Admission adds it with a random name.
fn is_token(volume: &str) -> bool {
    volume.starts_with(squall_api::token_volume::NAME_PREFIX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::pod;

    #[test]
    fn broken_pod_stays_broken_unless_a_real_pod_shows_otherwise() {
        let running = |name, container: &str| pod(name, &format!("containers: [{{{container}}}]"));
        let mut behavior = Behavior::default();
        behavior.add_working(&running("good", "image: app, args: [good]"));
        behavior.add_broken(&running("bad", "image: app, args: [bad]"));
        behavior.add_broken(&running("mirrored", "image: mirror.test/cache"));
        for (container, fails_like) in [
            ("image: app, args: [bad]", Some("bad")),
            ("image: app, args: [untried]", Some("bad")),
            ("image: app, args: [good], resources: {requests: {cpu: 1}}", None),
            ("image: cache", Some("mirrored")),
            ("image: other", None),
        ] {
            assert_eq!(behavior.fails_like(&running("new", container)).map(String::as_str), fails_like, "{container}");
        }
        assert_eq!(behavior.assumption(&running("new", "image: app, args: [good]")), None);
        assert_eq!(
            behavior.assumption(&running("new", "image: other")).unwrap(),
            "the image other starts and becomes ready"
        );
    }
}
