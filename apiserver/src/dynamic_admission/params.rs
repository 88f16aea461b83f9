//! Resolves policy parameters: objects of any kind that a binding refers to.

use squall_api::Kind;
use squall_api::cel::Value;
use squall_api::labels::Selector;
use squall_objects::admission::{Binding, ParamKind, ParamRef, Policy};

use super::Admission;
use crate::keys;
use crate::registry::decode_stored;
use crate::request::ServedKind;

impl Admission<'_> {
    /// Returns the parameter objects of a binding, or a single null if there are no parameters. The error is a message
    /// for the client.
    pub(super) fn params(&self, policy: &Policy, binding: &Binding) -> Result<Vec<Value>, String> {
        let (Some(kind), Some(param_ref)) = (&policy.param_kind, &binding.params) else { return Ok(vec![Value::Null]) };
        let Some(served) = self.resolve_param_kind(kind) else {
            let ParamKind { api_version, kind } = kind;
            return Err(format!("failed to configure policy: unknown paramKind {api_version}, Kind={kind}"));
        };
        let found = self.select_params(&served, param_ref)?;
        if found.is_empty() && param_ref.parameter_not_found_action != "Allow" {
            return Err("failed to configure binding: no params found for policy binding with `Deny` \
                        parameterNotFoundAction"
                .to_owned());
        }
        Ok(found)
    }

    fn resolve_param_kind(&self, param_kind: &ParamKind) -> Option<ServedKind> {
        let built_in = Kind::of_manifest(&param_kind.api_version, &param_kind.kind).map(ServedKind::from);
        built_in.or_else(|| {
            let definitions = self.registry.definitions();
            let mut versions = definitions.iter().flat_map(|definition| definition.served());
            let found = versions.find(|version| {
                let info = version.kind().info();
                info.kind == param_kind.kind && info.api_version() == param_kind.api_version
            });
            found.cloned().map(ServedKind::from)
        })
    }

    fn select_params(&self, served: &ServedKind, param_ref: &ParamRef) -> Result<Vec<Value>, String> {
        let is_namespaced = served.kind.info().is_namespaced();
        let request_namespace = &self.request.resource.namespace;
        let namespace = match param_ref.namespace.as_str() {
            _ if !is_namespaced => "",
            "" => request_namespace,
            namespace => namespace,
        };
        if is_namespaced && namespace.is_empty() {
            return Err("failed to configure binding: cannot use namespaced paramRef in policy binding that matches \
                        cluster-scoped resources"
                .to_owned());
        }
        let state = self.registry.member().view().state();
        let read = |entry| decode_stored(served, entry).map_err(|error| error.to_string());
        let Some(selector) = Selector::from_label_selector(param_ref.selector.as_ref()) else {
            let named = state.get(&keys::object(served.kind, namespace, &param_ref.name)).map(read).transpose()?;
            return Ok(named.iter().map(|object| Value::from(&object.to_json())).collect());
        };
        let mut found = Vec::new();
        for (_, entry) in state.range(&keys::collection(served.kind, namespace)) {
            let object = read(entry)?;
            if selector.matches(&object.meta().labels) {
                found.push(Value::from(&object.to_json()));
            }
        }
        Ok(found)
    }
}
