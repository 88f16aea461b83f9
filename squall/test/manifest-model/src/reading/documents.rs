//! Reads single fields of documents that are not deployed as they are.

use squall_api::labels::Labels;
use squall_manifest_files::target::Document;
use squall_workload::content::json::string_map;

/// Returns the labels that Argo CD sets when it creates the namespace of an `Application`.
pub fn namespace_labels_of_application(application: &Document) -> Labels {
    string_map(&application.json, "/spec/syncPolicy/managedNamespaceMetadata/labels")
}
