//! Admission of a changed object, as a whole or through one of its subresources.

use std::collections::HashSet;

use squall_api::field::{Errors, Path};
use squall_api::kinds::{StatusUpdate, pod_spec};
use squall_api::{Error, Kind, Object, finalizers, meta, names};

use super::metadata::forbid_deletion_mark;

/// Returns the object to store in place of `old`, or its validation errors.
pub fn update(mut new: Object, old: &Object) -> Result<Object, Error> {
    let kind = old.kind();
    meta::validate_update(kind, new.meta(), old.meta())?;
    let mut errors = Errors::default();
    forbid_deletion_mark(new.meta(), old.meta(), &mut errors);
    meta::keep_immutable(new.meta_mut(), old.meta());
    new.set_defaults();
    new.prepare_update(old);
    validate_metadata(&new, old, &mut errors);
    new.validate_update(old, &mut errors);
    if errors.is_empty() { Ok(new) } else { Err(Error::invalid(kind, &old.meta().name, &errors)) }
}

fn validate_metadata(new: &Object, old: &Object, errors: &mut Errors) {
    if new.meta().generate_name != old.meta().generate_name {
        meta::validate_prefix(&new.meta().generate_name, names::path_segment, errors);
    }
    meta::validate(old.kind(), new.meta(), errors);
    forbid_new_finalizers(new, old, errors);
}

fn forbid_new_finalizers(new: &Object, old: &Object, errors: &mut Errors) {
    if old.meta().deletion_timestamp.is_none() {
        return;
    }
    let known: HashSet<&String> = old.meta().finalizers.iter().collect();
    let added: Vec<&String> = new.meta().finalizers.iter().filter(|finalizer| !known.contains(finalizer)).collect();
    if !added.is_empty() {
        let detail =
            format!("no new finalizers can be added if the object is being deleted, found new finalizers {added:?}");
        errors.forbidden(&Path::new("metadata").child("finalizers"), &detail);
    }
}

/// Returns the stored object with the status and metadata of `new`. Kubernetes: a status update may also change
/// annotations, labels and finalizers.
pub fn update_status(new: Object, old: &Object) -> Result<Object, Error> {
    update_subresource(new, old, |new| {
        if new.prepare_status_update(old) == StatusUpdate::Unsupported {
            return Err(Error::method_not_allowed("update", &format!("{}/status", old.kind().info().plural)));
        }
        let mut errors = Errors::default();
        if let (Object::Kept(new), Object::Kept(old)) = (new, old) {
            new.forbid_approval(old, &mut errors);
        }
        if errors.is_empty() { Ok(()) } else { Err(Error::invalid(old.kind(), &old.meta().name, &errors)) }
    })
}

/// Returns the stored CertificateSigningRequest with the approval conditions and metadata of `new`.
pub fn approve(new: Object, old: &Object) -> Result<Object, Error> {
    update_subresource(new, old, |new| match (new, old) {
        (Object::Kept(new), Object::Kept(old)) => {
            new.take_approval(old);
            Ok(())
        }
        _ => Err(Error::method_not_allowed("update", &format!("{}/approval", old.kind().info().plural))),
    })
}

fn update_subresource(
    mut new: Object,
    old: &Object,
    prepare: impl FnOnce(&mut Object) -> Result<(), Error>,
) -> Result<Object, Error> {
    let kind = old.kind();
    meta::validate_update(kind, new.meta(), old.meta())?;
    let mut errors = Errors::default();
    if kind != Kind::Pod && !kind.is_custom() {
        forbid_deletion_mark(new.meta(), old.meta(), &mut errors);
    }
    meta::keep_immutable(new.meta_mut(), old.meta());
    prepare(&mut new)?;
    validate_metadata(&new, old, &mut errors);
    new.validate_subresource_update(old, &mut errors);
    if errors.is_empty() { Ok(new) } else { Err(Error::invalid(kind, &old.meta().name, &errors)) }
}

/// Returns the stored namespace with the metadata and `spec.finalizers` of `new`. These finalizers block the removal of
/// the namespace until it is empty.
pub fn finalize(mut new: Object, old: &Object) -> Result<Object, Error> {
    meta::validate_update(old.kind(), new.meta(), old.meta())?;
    meta::keep_immutable(new.meta_mut(), old.meta());
    new.set_defaults();
    let mut errors = Errors::default();
    validate_metadata(&new, old, &mut errors);
    if let (Object::Namespace(new), Object::Namespace(old)) = (&mut new, old) {
        new.status.clone_from(&old.status);
        let known: HashSet<&String> = old.spec.finalizers.iter().collect();
        for (index, finalizer) in new.spec.finalizers.iter().enumerate().filter(|(_, name)| !known.contains(name)) {
            let path = Path::new("spec").child("finalizers").index(index);
            finalizers::validate_one(finalizer, &path, &path, &mut errors);
        }
    }
    if errors.is_empty() { Ok(new) } else { Err(Error::invalid(old.kind(), &old.meta().name, &errors)) }
}

/// Returns the stored pod with the ephemeral containers of `new`.
pub fn add_ephemeral(new: Object, old: &Object) -> Result<Object, Error> {
    meta::validate_update(old.kind(), new.meta(), old.meta())?;
    let mut updated = old.clone();
    let mut errors = Errors::default();
    if let (Object::Pod(updated), Object::Pod(new)) = (&mut updated, new) {
        pod_spec::add_ephemeral(updated, new.spec.ephemeral_containers, &mut errors);
    }
    if errors.is_empty() { Ok(updated) } else { Err(Error::invalid(old.kind(), &old.meta().name, &errors)) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admission::set_scale;
    use jiff::Timestamp;
    use squall_api::apps::v1::Deployment;

    fn stored() -> Object {
        let text = include_str!("../../../examples/chapter/kubia-deployment-v1.yaml");
        let manifest = squall_api::manifest::documents(text).unwrap().remove(0);
        let validation = squall_api::decode::FieldValidation::Strict;
        let mut object = squall_api::decode::from_json(Kind::Deployment, manifest, validation).unwrap().object;
        object.meta_mut().namespace = "default".to_owned();
        let context =
            super::super::CreateContext { uid: "u".to_owned(), now: Timestamp::UNIX_EPOCH, seed: 0, dry_run: false };
        super::super::create(object, &context).unwrap()
    }

    fn deployment(object: Object) -> Deployment {
        Deployment::try_from(object).unwrap()
    }

    #[test]
    fn generation_increases_on_spec_change_only() {
        let old = stored();
        let mut new = old.clone();
        new.meta_mut().labels.insert("a".to_owned(), "b".to_owned());
        assert_eq!(update(new, &old).unwrap().meta().generation, 1);
        let scaled = set_scale(&old, 7).unwrap();
        assert_eq!(scaled.meta().generation, 2);
        assert_eq!(deployment(scaled).spec.replicas, Some(7));
        assert!(set_scale(&old, -1).unwrap_err().to_string().contains("greater than or equal to 0"));
    }

    #[test]
    fn status_update_ignores_spec() {
        let old = stored();
        let mut new = deployment(old.clone());
        new.spec.replicas = Some(9);
        new.status.observed_generation = 5;
        let updated = deployment(update_status(new.into(), &old).unwrap());
        assert_eq!((updated.spec.replicas, updated.status.observed_generation), (Some(3), 5));
    }
}
