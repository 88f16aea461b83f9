//! Deprecated names of public items, which keep programs for earlier releases compiling.
//!
//! Each submodule holds the old names of the public module with the same name, which re-exports them.

use std::path::{Path, PathBuf};
use std::time::Duration;

use squall_api::kinds::Meta;
use squall_api::{Kind, Object};

use crate::{Error, Shown};

pub mod root {
    use super::*;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `RequestGate`")]
    pub type Passage = crate::RequestGate;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `IdleRenewal`")]
    pub type Rest = crate::IdleRenewal;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `DIR`")]
    pub const FOLDER: &str = crate::DIR;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `ExecPlugin`")]
    pub type Login = crate::ExecPlugin;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `ExternalCluster`")]
    pub type OtherCluster = crate::ExternalCluster;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `nearest_dir`")]
    pub fn nearest_folder(here: &Path) -> Option<PathBuf> {
        crate::nearest_dir(here)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `RequestBody`")]
    pub use crate::RequestBody as Sent;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `WAIT_TIMEOUT`")]
    pub const PATIENCE: Duration = crate::WAIT_TIMEOUT;
}

impl<K: Meta + TryFrom<Object, Error = Kind> + Send + Sync> crate::Cache<K> {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `insert_for_test`")]
    pub fn show(&self, object: K, revision: u64) {
        self.insert_for_test(object, revision);
    }
}

impl crate::Client {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `with_first_endpoint`")]
    pub fn beginning_with(&self, place: usize) -> Self {
        self.with_first_endpoint(place)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `based_on`")]
    pub fn shown(&self, shown: Shown) -> Self {
        self.based_on(shown)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `with_request_gate`")]
    pub fn passing(&self, passage: crate::RequestGate) -> Self {
        self.with_request_gate(passage)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `with_write_batching`")]
    pub fn writing_together(&self) -> Self {
        self.with_write_batching()
    }
}

impl crate::Elector {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `with_idle_renewal`")]
    pub fn resting(self, rest: Option<crate::IdleRenewal>) -> Self {
        self.with_idle_renewal(rest)
    }
}

impl crate::Kubeconfig {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `external_cluster`")]
    pub fn other_cluster(&self) -> Result<Option<crate::ExternalCluster>, Error> {
        self.external_cluster()
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `with_server`")]
    pub fn behind(self, server: &str) -> Self {
        self.with_server(server)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `with_tls_server_name`")]
    pub fn expecting(self, name: &str) -> Self {
        self.with_tls_server_name(name)
    }
}

impl crate::ResourceRef {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `subresource`")]
    pub fn part(self, subresource: &'static str) -> Self {
        self.subresource(subresource)
    }
}
