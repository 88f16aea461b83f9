//! Reads single fields of documents that are not deployed as they are.

use base64::prelude::{BASE64_STANDARD, Engine};
use squall_api::labels::Labels;
use squall_manifest_files::target::Document;
use squall_workload::content::json::string_map;

/// Returns the labels that Argo CD sets when it creates the namespace of an `Application`.
pub fn namespace_labels_of_application(application: &Document) -> Labels {
    string_map(&application.json, "/spec/syncPolicy/managedNamespaceMetadata/labels")
}

/// Returns each value of a Secret in both forms: as plain text and in base64.
pub fn secret_forms(secret: &Document) -> impl Iterator<Item = String> {
    let values = |field| secret.json[field].as_object().into_iter().flatten().filter_map(|(_, value)| value.as_str());
    let decode = |text: &str| String::from_utf8(BASE64_STANDARD.decode(text.replace('\n', "")).ok()?).ok();
    let written = values("data").chain(values("stringData")).map(str::to_owned);
    written
        .chain(values("data").filter_map(decode))
        .chain(values("stringData").map(|text| BASE64_STANDARD.encode(text)))
}
