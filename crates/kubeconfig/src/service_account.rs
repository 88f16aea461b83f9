//! In-cluster configuration: the credentials that Kubernetes mounts into a pod.

use std::path::Path;

use squall_client::files;

use crate::{Overrides, Target};

const DIRECTORY: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// The service account of the pod in which this process runs.
pub struct ServiceAccount {
    server: String,
}

impl ServiceAccount {
    /// Returns `None` outside a pod, and in a pod without a token.
    #[must_use]
    pub fn find() -> Option<Self> {
        let host = variable("KUBERNETES_SERVICE_HOST")?;
        let port = variable("KUBERNETES_SERVICE_PORT")?;
        let host = if host.contains(':') { format!("[{host}]") } else { host };
        Path::new(DIRECTORY).join("token").is_file().then(|| Self { server: format!("https://{host}:{port}") })
    }

    /// Returns the namespace of the pod.
    #[must_use]
    pub fn namespace(&self) -> Option<String> {
        let mounted = || Some(files::text(format!("{DIRECTORY}/namespace")).ok()?.trim().to_owned());
        variable("POD_NAMESPACE").or_else(mounted).filter(|namespace| !namespace.is_empty())
    }

    /// Returns the pod's own cluster, with the service account as the user.
    #[must_use]
    pub fn target(&self, overrides: &Overrides) -> Target {
        let mut target = Target::default();
        target.cluster.server = Some(self.server.clone());
        target.cluster.certificate_authority = Some(format!("{DIRECTORY}/ca.crt"));
        target.user.token_file = Some(format!("{DIRECTORY}/token"));
        overrides.apply(&mut target);
        target
    }
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}
