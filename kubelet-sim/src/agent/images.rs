//! Decides whether an image must be pulled, and records the events of the pull.

use std::time::Duration;

use squall_api::duration;
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::names::image::NameParts;
use squall_client::events::Recorder;
use squall_proto::squall::cri::v1 as cri;
use tokio::time::Instant;

use super::runtime_client::Runtime;
use crate::catalog::{ImageKind, PROCESS_PREFIX};
use crate::lifecycle::PullFailure;

/// Obtains an image for a container.
pub struct Puller {
    pub runtime: Runtime,
    pub recorder: Recorder,
    /// The container that the events refer to.
    pub object: ObjectId,
    pub image: String,
    /// `Always`, `IfNotPresent` or `Never`.
    pub policy: String,
}

impl Puller {
    /// Obtains the images of volumes and then this image, and returns the ID of this image.
    pub async fn get_after(self, of_volumes: Vec<Self>) -> Result<String, PullFailure> {
        for puller in of_volumes {
            let volume_image = Some(puller.image.clone());
            puller.get().await.map_err(|failure| PullFailure { volume_image, ..failure })?;
        }
        self.get().await
    }

    /// Returns the id of the image once it is present on the node.
    async fn get(self) -> Result<String, PullFailure> {
        if let Some(problem) = image_name_error(&self.image).filter(|_| !self.image.starts_with(PROCESS_PREFIX)) {
            self.record(EventType::Warning, "InspectFailed", problem.clone());
            return Err(self.failed("InvalidImageName", problem));
        }
        let request = cri::ImageStatusRequest { image: self.image.clone() };
        let status = self.runtime.clone().image_status(request).await.map_err(|status| PullFailure {
            reason: "ImageInspectError",
            volume_image: None,
            message: format!("Failed to inspect image {:?}: {}", self.image, status.message()),
        })?;
        let status = status.into_inner();
        match self.policy.as_str() {
            "Never" | "IfNotPresent" if status.present => {
                let kind = ImageKind::of(&status.image_id).label();
                let message = format!("Container image {:?} already present on machine ({kind})", self.image);
                self.record(EventType::Normal, "Pulled", message);
                Ok(status.image_id)
            }
            "Never" => {
                let message = format!("Container image {:?} is not present with pull policy of Never", self.image);
                self.record(EventType::Warning, "ErrImageNeverPull", message.clone());
                Err(self.failed("ErrImageNeverPull", message))
            }
            _ => self.pull().await,
        }
    }

    async fn pull(self) -> Result<String, PullFailure> {
        let start = Instant::now();
        self.record(EventType::Normal, "Pulling", format!("Pulling image {:?}", self.image));
        match self.runtime.clone().pull_image(cri::PullImageRequest { image: self.image.clone() }).await {
            Ok(reply) => {
                let reply = reply.into_inner();
                let pull_time = Duration::from_nanos(u64::try_from(reply.pull_nanos).unwrap_or(0));
                let message = format!(
                    "Successfully pulled image {:?} in {} ({} including waiting). Image size: {} bytes. ({})",
                    self.image,
                    duration::format(pull_time),
                    duration::format(start.elapsed()),
                    reply.size_bytes,
                    ImageKind::of(&reply.image_id).label()
                );
                self.record(EventType::Normal, "Pulled", message);
                Ok(reply.image_id)
            }
            Err(status) => {
                let message = format!("Failed to pull image {:?}: {}", self.image, status.message());
                self.record(EventType::Warning, "Failed", message);
                Err(self.failed("ErrImagePull", status.message().to_owned()))
            }
        }
    }

    fn failed(&self, reason: &'static str, message: String) -> PullFailure {
        self.record(EventType::Warning, "Failed", format!("Error: {reason}"));
        PullFailure { reason, message, volume_image: None }
    }

    fn record(&self, event_type: EventType, reason: &'static str, message: String) {
        self.recorder.record(EventRecord { object: self.object.clone(), event_type, reason, message });
    }
}

/// Returns the Kubernetes error message for an invalid image name, or `None` if the name is valid.
fn image_name_error(image: &str) -> Option<String> {
    let NameParts { name: path, repository, tag, .. } = NameParts::split(image);
    let tag = tag.unwrap_or("latest");
    let is_invalid = |part: &&str| {
        let is_invalid_char = |c: char| !(c.is_ascii_lowercase() || c.is_ascii_digit() || "._-".contains(c));
        part.is_empty() || part.contains(is_invalid_char)
    };
    let bad_tag = tag.is_empty() || tag.contains(|c: char| !(c.is_ascii_alphanumeric() || "._-".contains(c)));
    let problem = match repository.split('/').find(is_invalid) {
        Some(part) if part.contains(|c: char| c.is_ascii_uppercase()) => {
            format!("invalid reference format: repository name ({path}) must be lowercase")
        }
        Some(_) => "invalid reference format".to_owned(),
        None if bad_tag => "invalid reference format".to_owned(),
        None => return None,
    };
    Some(format!("Failed to apply default image tag {image:?}: couldn't parse image name {image:?}: {problem}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn image_names_are_validated() {
        for good in
            ["luksa/kubia:v1", "busybox", "Registry.example.com:5000/a/b:V1", "a@sha256:0123", "localhost:5000/x"]
        {
            assert_eq!(image_name_error(good), None, "{good}");
        }
        for bad in ["", "a//b", "Luksa/kubia", "a:", "a b", "a:b c"] {
            assert!(image_name_error(bad).is_some(), "{bad}");
        }
        assert!(image_name_error("Luksa/Kubia").unwrap().ends_with("repository name (Luksa/Kubia) must be lowercase"));
    }
}
