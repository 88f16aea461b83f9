//! The `authorizer` variable, which lets CEL expressions check permissions.

use std::sync::Arc;

use squall_api::cel::{AccessCheck, Authorizer, Value};
use squall_server::identity::Caller;

use super::Admission;
use crate::authorization::{Action, SERVICE_ACCOUNT_PREFIX, Target, service_account_groups};

impl Admission<'_> {
    /// Returns the variables that let expressions check the permissions of the caller or of a service account.
    pub(super) fn authorizer_variables(&self) -> [(&'static str, Value); 2] {
        let registry = self.registry.clone();
        let caller = self.request.options.caller.clone();
        let authorizer: Authorizer = Arc::new(move |check| {
            let target = match &check.path {
                Some(path) => Target::Path(path),
                None => Target::Resource {
                    group: &check.group,
                    resource: &check.resource,
                    subresource: &check.subresource,
                    namespace: &check.namespace,
                    name: &check.name,
                },
            };
            let action = Action { verb: &check.verb, target };
            let Some((namespace, name)) = &check.service_account else {
                return registry.allow_reason(&caller, &action);
            };
            let user = format!("{SERVICE_ACCOUNT_PREFIX}{namespace}:{name}");
            registry.allow_reason(&Caller::reviewed(&user, &service_account_groups(namespace)), &action)
        });
        let resource = self.request.resource;
        let info = resource.kind.info();
        let check = AccessCheck {
            group: info.group.to_owned(),
            resource: info.plural.to_owned(),
            subresource: self.request.subresource().to_owned(),
            namespace: resource.namespace.clone(),
            name: resource.name.clone(),
            ..AccessCheck::default()
        };
        Value::authorizer(&authorizer, check)
    }
}
