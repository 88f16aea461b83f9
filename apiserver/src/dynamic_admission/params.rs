//! Resolves policy parameters: objects of any kind that a binding refers to.

use squall_api::Kind;
use squall_api::cel::Value;
use squall_api::labels::Selector;

use super::Admission;
use super::policy::{Binding, ParamKind, ParamRef, Policy};
use crate::keys;
use crate::registry::decode_stored;
use crate::request::Served;

impl Admission<'_> {
    /// Returns the parameter objects of a binding, or a single null if there are no parameters. The error is a message
    /// for the client.
    pub(super) fn params(&self, policy: &Policy, binding: &Binding) -> Result<Vec<Value>, String> {
        let (Some(kind), Some(of)) = (&policy.param_kind, &binding.params) else { return Ok(vec![Value::Null]) };
        let Some(served) = self.kind_of(kind) else {
            let ParamKind { api_version, kind } = kind;
            return Err(format!("failed to configure policy: unknown paramKind {api_version}, Kind={kind}"));
        };
        let found = self.chosen_params(&served, of)?;
        if found.is_empty() && of.parameter_not_found_action != "Allow" {
            return Err("failed to configure binding: no params found for policy binding with `Deny` \
                        parameterNotFoundAction"
                .to_owned());
        }
        Ok(found)
    }

    fn kind_of(&self, wanted: &ParamKind) -> Option<Served> {
        let built_in = Kind::of_manifest(&wanted.api_version, &wanted.kind).map(Served::from);
        built_in.or_else(|| {
            let definitions = self.registry.definitions();
            let mut versions = definitions.iter().flat_map(|definition| definition.served());
            let found = versions.find(|version| {
                let info = version.kind().info();
                info.kind == wanted.kind && info.api_version() == wanted.api_version
            });
            found.cloned().map(Served::from)
        })
    }

    fn chosen_params(&self, served: &Served, of: &ParamRef) -> Result<Vec<Value>, String> {
        let is_namespaced = served.kind.info().is_namespaced();
        let own = &self.request.resource.namespace;
        let namespace = match of.namespace.as_str() {
            _ if !is_namespaced => "",
            "" => own,
            namespace => namespace,
        };
        if is_namespaced && namespace.is_empty() {
            return Err("failed to configure binding: cannot use namespaced paramRef in policy binding that matches \
                        cluster-scoped resources"
                .to_owned());
        }
        let state = self.registry.member().view().state();
        let read = |entry| decode_stored(served, entry).map_err(|error| error.to_string());
        let Some(selector) = Selector::from_label_selector(of.selector.as_ref()) else {
            let named = state.get(&keys::object(served.kind, namespace, &of.name)).map(read).transpose()?;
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
