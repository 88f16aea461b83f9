//! Finds the namespace in which to look for a kind, and fetches single objects.

use squall_api::{Kind, Object};
use squall_client::{Client, ResourceRef};

use crate::context::Context;

/// The namespaces that a command searches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Namespaces {
    /// The namespace of the context.
    Current,
    /// All namespaces.
    All,
}

impl Namespaces {
    /// Converts the value of `--all-namespaces`.
    pub const fn of(all_namespaces: bool) -> Self {
        if all_namespaces { Self::All } else { Self::Current }
    }
}

/// Returns the namespace in which to look for `kind`. The result is empty if the kind is cluster-scoped, or if all
/// namespaces are searched.
pub fn namespace_of(kind: Kind, context: &Context, namespaces: Namespaces) -> String {
    match namespaces {
        Namespaces::Current if kind.info().is_namespaced() => context.namespace.clone(),
        Namespaces::Current | Namespaces::All => String::new(),
    }
}

/// Fetches one object.
pub async fn get(client: &Client, kind: Kind, namespace: &str, name: &str) -> Result<Object, squall_client::Error> {
    let any = client.get(&ResourceRef::object(kind, namespace, name), "").await?;
    Ok(Object::from_any(&any)?)
}
