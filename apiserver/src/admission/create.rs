//! Admission of a new object: server-set fields, defaults and validation.

use jiff::Timestamp;
use squall_api::field::Errors;
use squall_api::metav1::v1::{ObjectMeta, Time};
use squall_api::{Error, Object, meta};

/// The non-deterministic inputs for creating an object.
#[derive(Debug, Clone)]
pub struct CreateContext {
    /// Becomes `metadata.uid`.
    pub uid: String,
    /// Becomes `metadata.creationTimestamp`.
    pub now: Timestamp,
    /// Seeds the random suffix of a generated name.
    pub seed: u64,
    /// Whether the request is a dry run, which never reaches the store.
    pub dry_run: bool,
}

/// Returns the object to store, or all validation errors at once.
pub fn create(mut object: Object, context: &CreateContext) -> Result<Object, Error> {
    let kind = object.kind();
    let metadata = object.meta_mut();
    let has_version = !std::mem::take(&mut metadata.resource_version).is_empty();
    if metadata.name.is_empty() && !metadata.generate_name.is_empty() {
        let mut random = fastrand::Rng::with_seed(context.seed);
        metadata.name = meta::generate_name(&metadata.generate_name, |below| random.usize(..below));
    }
    clear_server_fields(metadata);
    metadata.uid.clone_from(&context.uid);
    metadata.creation_timestamp = Time::from_timestamp(context.now);
    object.set_defaults();
    object.prepare_create();
    let mut errors = Errors::default();
    meta::validate_prefix(&object.meta().generate_name, kind.info().name_rule, &mut errors);
    meta::validate(kind, object.meta(), &mut errors);
    object.validate(&mut errors);
    if !errors.is_empty() {
        return Err(Error::invalid(kind, &object.meta().name, &errors));
    }
    // Checked last, because in Kubernetes the storage layer makes this check.
    if has_version && !context.dry_run {
        return Err(Error::bad_request("resourceVersion should not be set on objects to be created"));
    }
    Ok(object)
}

/// Clears the metadata that a client cannot set when it creates something.
pub fn clear_server_fields(metadata: &mut ObjectMeta) {
    metadata.uid.clear();
    metadata.creation_timestamp = Time::default();
    metadata.deletion_timestamp = None;
    metadata.deletion_grace_period_seconds = None;
    metadata.self_link.clear();
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::{Container, Pod};

    fn context() -> CreateContext {
        CreateContext { uid: "u".to_owned(), now: Timestamp::UNIX_EPOCH, seed: 1, dry_run: false }
    }

    fn pod() -> Pod {
        let mut pod = Pod::default();
        pod.metadata.namespace = "default".to_owned();
        pod.metadata.generate_name = "kubia-".to_owned();
        pod.spec.containers.push(Container { name: "c".to_owned(), image: "i:1".to_owned(), ..Container::default() });
        pod
    }

    #[test]
    fn create_overwrites_server_owned_fields() {
        let mut given = pod();
        given.metadata.uid = "mine".to_owned();
        given.metadata.generation = 9;
        given.status.phase = "Running".to_owned();
        let Object::Pod(created) = create(given.into(), &context()).unwrap() else { panic!("not a pod") };
        assert_eq!((created.metadata.uid.as_str(), created.metadata.generation), ("u", 1));
        assert_eq!(created.status.phase, "Pending");
        assert!(created.metadata.name.starts_with("kubia-") && created.metadata.name.len() == 11);
    }

    #[test]
    fn create_reports_all_validation_errors() {
        let mut given = pod();
        given.metadata.generate_name.clear();
        given.spec.containers[0].image.clear();
        let error = create(given.into(), &context()).unwrap_err().to_string();
        assert_eq!(
            error,
            "Pod \"\" is invalid: [metadata.name: Required value: name or generateName is required, \
             spec.containers[0].image: Required value]"
        );
    }
}
