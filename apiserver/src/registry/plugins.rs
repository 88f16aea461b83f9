//! Runs the built-in admission plugins that judge a valid object, and looks up what they need. Their decisions are pure
//! functions in `admission`. The plugins that change an object are in `classes` and `accounts`.

use squall_api::core::v1::Pod;
use squall_api::kinds::SchemaDefinedObject;
use squall_api::pod_security::{Policy, template_path};
use squall_api::{Error, Kind, Object};
use squall_server::identity::Caller;

use super::classes::STORAGE;
use super::{Registry, decode_stored, list_schema_defined};
use crate::admission::{certificates, expansion, field_support, pod_security};
use crate::authorization::{Action, Target};
use crate::keys;
use crate::request::Subresource;

const CONTROLLER_MANAGER: &str = "system:kube-controller-manager";

impl Registry {
    /// Rejects a write that a plugin forbids, and otherwise returns the warnings. `old` is `None` for a new object.
    pub(super) fn run_plugins(
        &self,
        subresource: &Subresource,
        caller: &Caller,
        old: Option<&Object>,
        new: &Object,
    ) -> Result<Vec<String>, Error> {
        match (old, new) {
            (Some(Object::Kept(old)), Object::Kept(new)) => {
                self.check_schema_defined(subresource, caller, Some(old), new)?;
            }
            (None, Object::Kept(new)) => self.check_schema_defined(subresource, caller, None, new)?,
            _ => {}
        }
        if !matches!(subresource, Subresource::Whole | Subresource::EphemeralContainers) {
            return Ok(Vec::new());
        }
        let mut warnings = match new.kind() {
            Kind::Namespace => self.check_namespace_policy(old, new)?,
            kind if kind == Kind::Pod || template_path(kind).is_some() => {
                pod_security::admit(self.pod_security_policy(&new.meta().namespace)?, old, new)?.into_iter().collect()
            }
            _ => Vec::new(),
        };
        // Nobody expects pods to run on a bare apiserver, and controllers only copy what a user was warned about.
        if !self.is_bare && caller.user() != CONTROLLER_MANAGER {
            warnings.extend(field_support::warning(old, new));
        }
        Ok(warnings)
    }

    fn check_schema_defined(
        &self,
        subresource: &Subresource,
        caller: &Caller,
        old: Option<&SchemaDefinedObject>,
        new: &SchemaDefinedObject,
    ) -> Result<(), Error> {
        let forbidden = |detail: &str| Error::forbidden(Kind::Kept(new.kind()), &new.metadata.name, detail);
        match (new.kind().name(), old) {
            ("PersistentVolumeClaim", Some(old)) if expansion::grows(old, new) => {
                let classes = list_schema_defined(&self.member().view().state(), STORAGE, "")?;
                expansion::check_class(old, &classes).map_err(forbidden)
            }
            ("CertificateSigningRequest", _) => {
                let is_allowed = |verb: &str, name: &str| {
                    let group = "certificates.k8s.io";
                    let target = Target::Resource { group, resource: "signers", subresource: "", namespace: "", name };
                    self.allow_reason(caller, &Action { verb, target }).is_some()
                };
                certificates::admit(subresource, old, new, is_allowed).map_err(|detail| forbidden(&detail))
            }
            _ => Ok(()),
        }
    }

    fn pod_security_policy(&self, namespace: &str) -> Result<Policy, Error> {
        let state = self.member().view().state();
        // Objects outlive a namespace whose finalizers were removed by force, and must stay updatable.
        let Some(entry) = state.get(&keys::object(Kind::Namespace, "", namespace)) else {
            return Ok(Policy::default());
        };
        Ok(Policy::from_labels(&decode_stored(Kind::Namespace, entry)?.meta().labels))
    }

    fn check_namespace_policy(&self, old: Option<&Object>, new: &Object) -> Result<Vec<String>, Error> {
        let Some(standard) = pod_security::admit_namespace(old.map(Object::meta), new.meta())? else {
            return Ok(Vec::new());
        };
        let state = self.member().view().state();
        let prefix = keys::collection(Kind::Pod, &new.meta().name);
        let mut pods = Vec::new();
        for (_, entry) in state.range(&prefix).take(pod_security::MAX_CHECKED_PODS) {
            pods.extend(Pod::try_from(decode_stored(Kind::Pod, entry)?));
        }
        let total = state.range(&prefix).count();
        Ok(pod_security::check_existing_pods(&new.meta().name, standard, &pods, total))
    }
}
