//! Reads the `ConfigMap`s and Secrets that a container's environment refers to. The container cannot start while a
//! required one is missing.

use std::collections::BTreeSet;

use squall_api::config_source::{ConfigSource, config_sources};
use squall_api::core::v1::{ConfigMap, Container, LocalObjectReference, Pod, Secret};
use squall_client::{Api, Client, Error};
use squall_collections::CollectMap;

use crate::environment::EnvSources;
use crate::lifecycle::StartError;

/// Reads the objects that a container's environment variables refer to. Missing objects are skipped, as they may be
/// optional.
pub async fn contents(client: &Client, namespace: &str, container: &Container) -> Result<EnvSources, StartError> {
    let mut contents = EnvSources::default();
    let sources = || container.env.iter().filter_map(|variable| variable.value_from.as_ref());
    let maps = names(
        sources().filter_map(|source| Some(&source.config_map_key_ref.as_ref()?.local_object_reference)),
        container.env_from.iter().filter_map(|source| Some(&source.config_map_ref.as_ref()?.local_object_reference)),
    );
    let secrets = names(
        sources().filter_map(|source| Some(&source.secret_key_ref.as_ref()?.local_object_reference)),
        container.env_from.iter().filter_map(|source| Some(&source.secret_ref.as_ref()?.local_object_reference)),
    );
    for name in maps {
        if let Some(map) = none_if_not_found(Api::<ConfigMap>::new(client.clone(), namespace).get(name).await)? {
            contents.config_maps.insert(name.clone(), map.data);
        }
    }
    for name in secrets {
        if let Some(secret) = none_if_not_found(Api::<Secret>::new(client.clone(), namespace).get(name).await)? {
            let text = |(key, bytes): (String, Vec<u8>)| (key, String::from_utf8_lossy(&bytes).into_owned());
            contents.secrets.insert(name.clone(), secret.data.into_iter().map(text).collect_map());
        }
    }
    Ok(contents)
}

fn names<'a>(
    key_refs: impl Iterator<Item = &'a LocalObjectReference>,
    env_from_refs: impl Iterator<Item = &'a LocalObjectReference>,
) -> BTreeSet<&'a String> {
    key_refs.chain(env_from_refs).map(|reference| &reference.name).collect()
}

fn none_if_not_found<T>(response: Result<T, Error>) -> Result<Option<T>, StartError> {
    match response {
        Ok(object) => Ok(Some(object)),
        Err(error) if error.is_not_found() => Ok(None),
        Err(error) => Err(StartError::Config(error.to_string())),
    }
}

/// Checks that the container's environment variables do not require a missing object or key.
pub async fn check(client: &Client, pod: &Pod, container: &Container) -> Result<(), StartError> {
    let sources = config_sources(pod, container);
    for source in sources.iter().filter(|source| !source.is_optional && source.volume.is_empty()) {
        look_up(client, &pod.metadata.namespace, source).await.map_err(StartError::Config)?;
    }
    Ok(())
}

async fn look_up(client: &Client, namespace: &str, source: &ConfigSource<'_>) -> Result<(), String> {
    let ConfigSource { name, key, .. } = source;
    let kind = if source.is_secret { "Secret" } else { "ConfigMap" };
    let keys: Result<BTreeSet<String>, _> = if source.is_secret {
        let response = Api::<Secret>::new(client.clone(), namespace).get(name).await;
        response.map(|secret| secret.data.into_keys().collect())
    } else {
        let response = Api::<ConfigMap>::new(client.clone(), namespace).get(name).await;
        response.map(|map| map.data.into_keys().chain(map.binary_data.into_keys()).collect())
    };
    match keys {
        Ok(keys) if key.is_empty() || keys.contains(*key) => Ok(()),
        Ok(_) => Err(format!("couldn't find key {key} in {kind} {namespace}/{name}")),
        Err(error) if error.is_not_found() => Err(format!("{} {name:?} not found", kind.to_lowercase())),
        Err(error) => Err(error.to_string()),
    }
}
