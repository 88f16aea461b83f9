//! Checks that the apiserver can verify the certificate of each Service that it calls.

use std::collections::BTreeSet;

use squall_manifest_files::target::Document;
use squall_manifest_model::{items, text};
use squall_workload::fact::Premise;

use crate::failure::{Failure, Outcome};
use crate::planning::callbacks::Callback;
use crate::planning::{Rendered, Versions, callbacks};

/// The annotation that makes cert-manager copy the CA of a Certificate to `caBundle`.
const INJECT_FROM: &str = "cert-manager.io/inject-ca-from";
/// The maximum number of webhooks and aggregated APIs to examine.
const MAX_CALLBACKS: usize = 200;

/// Reports each Service whose certificate the apiserver cannot verify.
pub fn find(versions: &Versions<'_>) -> Vec<Failure> {
    let release = &versions.new;
    let custom = release.model.custom.iter().map(|index| release.model.document(*index));
    let certificates =
        Vec::from_iter(custom.filter(|it| [it.group(), it.kind()] == ["cert-manager.io", "Certificate"]));
    let mut seen = BTreeSet::new();
    let failures = callbacks::find(release).into_iter().take(MAX_CALLBACKS).filter_map(|callback| {
        let flaw = flaw(&callback, &certificates, release).filter(|_| seen.insert(callback.host.clone()))?;
        let message = format!("the apiserver cannot verify {}: {flaw}", callback.host);
        let hint = "Give `caBundle` the CA of a certificate with that name, for example through cert-manager.";
        let failure = Failure::new(Outcome::RequestsSucceed, callback.site, callback.host, message, hint);
        Some(failure.resting_on(Premise::only_if("nothing outside the manifests provides the certificate and its CA")))
    });
    failures.collect()
}

fn flaw(callback: &Callback<'_>, certificates: &[&Document], release: &Rendered<'_>) -> Option<String> {
    let Callback { object, config, host, .. } = callback;
    let has_name = |certificate: &Document| {
        items(&certificate.json, "/spec/dnsNames")
            .map(|name| text(name, ""))
            .any(|name| name == host || name.strip_prefix("*.") == host.split_once('.').map(|(_, domain)| domain))
    };
    let annotations = &object.content.metadata.annotations;
    if let Some(source) = annotations.get(INJECT_FROM) {
        let is_source =
            |it: &&&Document| *source == format!("{}/{}", it.namespace_or(&release.model.target.namespace), it.name());
        return match certificates.iter().find(is_source) {
            Some(certificate) if certificate.json["spec"]["isCA"] == true => None,
            Some(certificate) => (!has_name(certificate)).then(|| format!("the Certificate {source} lacks that name")),
            None => certificates
                .first()
                .map(|_| format!("its CA comes from the Certificate {source}, which the manifests lack")),
        };
    }
    let has_ca = !text(config, "/caBundle").is_empty()
        || config["insecureSkipTLSVerify"] == true
        || annotations.keys().any(|key| key.contains("inject"));
    // The server behind the Service may write `caBundle` itself. Assume that it does so only if its certificate does
    // not come from cert-manager.
    let may_be_written = || !certificates.iter().any(|it| has_name(it)) && may_write(release, object.kind_name());
    (!has_ca && !may_be_written()).then(|| "nothing sets its `caBundle`".to_owned())
}

/// Returns whether some pod might have permission to update objects of `kind`. If the manifests have no `ClusterRole`
/// rules, assumes that the permission is granted elsewhere.
fn may_write(release: &Rendered<'_>, kind: &str) -> bool {
    let (model, resource) = (release.model, format!("{}s", kind.to_lowercase()));
    let mut rules = model.objects_of("ClusterRole").flat_map(|role| items(&role.json, "/rules")).peekable();
    rules.peek().is_none()
        || model.objects_of("ClusterRoleBinding").any(|it| it.json["roleRef"]["name"] == "cluster-admin")
        || rules.any(|rule| {
            items(rule, "/resources").any(|it| it == "*" || *it == resource)
                && items(rule, "/verbs").any(|verb| ["*", "patch", "update"].contains(&text(verb, "")))
        })
}
