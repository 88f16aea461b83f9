//! The keys that the store benchmarks read and write. Each key is a ConfigMap.

use squall_api::core::v1::ConfigMap;

/// The namespace of the keys.
pub const NAMESPACE: &str = "default";

/// Returns the ConfigMap for the key with this number.
pub fn object(number: usize, value: &str) -> ConfigMap {
    let mut map = ConfigMap::default();
    map.metadata.name = format!("key-{number:08}");
    NAMESPACE.clone_into(&mut map.metadata.namespace);
    map.data.insert("value".to_owned(), value.to_owned());
    map
}
