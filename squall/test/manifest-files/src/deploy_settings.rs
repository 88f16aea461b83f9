//! Reads a deploy tool's settings from an Argo CD or Flux object.

use serde_json::Value;

use crate::deploy_tool::{DeployTool, Settings};
use crate::target::Document;

impl DeployTool {
    /// Returns how an Argo CD `Application` is synced.
    pub fn of_application(application: &Document) -> Self {
        let spec = &application.json["spec"];
        let has = |option: &str| list(&spec["syncPolicy"]["syncOptions"]).any(|it| it == option);
        let ignored = || list(&spec["ignoreDifferences"]).filter(|_| has("RespectIgnoreDifferences=true"));
        let names_replicas = |rule: &Value| {
            let mut names = rule.as_object().into_iter().flat_map(|it| it.values()).flat_map(list);
            names
                .any(|name| ["/spec/replicas", ".spec.replicas", "kube-controller-manager"].iter().any(|it| name == it))
        };
        Self::ARGOCD.switched([
            (Settings::PRUNE, spec["syncPolicy"]["automated"]["prune"] == true),
            (Settings::PRUNE_LAST, has("PruneLast=true")),
            (Settings::SPARE, has("Prune=false") || has("Prune=confirm")),
            (Settings::SERVER_SIDE, has("ServerSideApply=true")),
            (Settings::REPLACE, has("Replace=true")),
            (Settings::KEEP_REPLICAS, ignored().any(names_replicas)),
            (Settings::KEEP_SECRETS, ignored().any(|rule| rule["kind"] == "Secret")),
        ])
    }

    /// Returns how a Flux `HelmRelease` is upgraded.
    pub fn of_helm_release(release: &Document) -> Self {
        let upgrade = &release.json["spec"]["upgrade"];
        let is_server_side = match upgrade["serverSideApply"].as_str() {
            Some("enabled") => true,
            Some("disabled") => false,
            // A beta API implies an older Flux, which uses Helm 3. Helm 3 has no server-side apply.
            Some(_) | None => {
                release.json["spec"]["install"]["serverSideApply"] != false
                    && !release.text("/apiVersion").contains("beta")
            }
        };
        Self::FLUX_HELM.switched([
            (Settings::SERVER_SIDE, is_server_side),
            (Settings::TAKE_OBJECTS, upgrade["disableTakeOwnership"] != true),
            (Settings::WAIT, upgrade["disableWait"] != true),
            (Settings::NO_HOOKS, upgrade["disableHooks"] == true),
            (Settings::CREATE_DEFINITIONS, upgrade["crds"] == "Create" || upgrade["crds"] == "CreateReplace"),
            (Settings::UPDATE_DEFINITIONS, upgrade["crds"] == "CreateReplace"),
        ])
    }

    /// Returns how a Flux `Kustomization` is applied.
    pub fn of_kustomization(kustomization: &Document) -> Self {
        let spec = &kustomization.json["spec"];
        Self::FLUX.switched([(Settings::PRUNE, spec["prune"] == true), (Settings::FORCE, spec["force"] == true)])
    }

    fn switched(mut self, switches: impl IntoIterator<Item = (Settings, bool)>) -> Self {
        switches.into_iter().for_each(|(setting, is_on)| self.settings.set(setting, is_on));
        self
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
