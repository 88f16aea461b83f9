//! The entry point for commands: a connection to one cluster.

use std::sync::Arc;
use std::time::Duration;

use squall_api::Error;
use squall_client::{Client, ClusterEntry, Connect};
use squall_kubeconfig::{Connection, Secrets, Target, Warnings, is_connection_error};
use tonic::transport::{Certificate, ClientTlsConfig, Identity};
use url::{Position, Url};

use crate::bridge::Bridge;
use crate::login::Prompts;
use crate::transport::{JSON, Transport};

struct RestConnection {
    target: Target,
    url: Url,
    transport: Arc<Transport>,
    warnings: Warnings,
}

/// Checks the target's settings, but sends nothing. `timeout` limits each wait for the server. A login has no such limit.
pub fn connect(target: &Target, timeout: Option<Duration>, warnings: Warnings) -> anyhow::Result<Arc<dyn Connection>> {
    let transport = Arc::new(Transport::new(target.clone(), timeout)?);
    Ok(Arc::new(RestConnection { target: target.clone(), url: target.url()?, transport, warnings }))
}

#[tonic::async_trait]
impl Connection for RestConnection {
    fn server(&self) -> &str {
        self.url.as_str().trim_end_matches('/')
    }

    async fn log_in(&self) -> Result<(), Error> {
        let renewals = match self.warnings {
            Warnings::Print(_) => Prompts::Allowed,
            Warnings::FullScreen => Prompts::Forbidden,
        };
        self.transport.log_in(renewals).await
    }

    fn client(&self, secrets: Secrets) -> Result<Client, squall_client::Error> {
        // The address is only a label, because the client talks to the in-process `Bridge`.
        let label = format!("http://{}", &self.url[Position::BeforeHost..Position::AfterPort]);
        let bridge = Bridge::new(self.transport.clone(), secrets, self.warnings);
        // The transport enforces the time limits.
        Ok(Client::connect(&[label], bridge.into_connector())?.persistent())
    }

    async fn version(&self) -> Result<String, Error> {
        let version = self.transport.read("/version", JSON).await?;
        Ok(version["gitVersion"].as_str().unwrap_or_default().to_owned())
    }

    async fn squall_client(&self) -> anyhow::Result<Option<Client>> {
        let Ok(entry) = self.target.to_squall_kubeconfig()?.current() else { return Ok(None) };
        match self.version().await {
            Ok(version) if version.contains("+squall") => self.grpc_client(&entry).map(Some),
            Err(error) if is_connection_error(&error) => Err(error.into()),
            // Every user may read the version of a Squall cluster, so a refusal means that this is not Squall.
            Ok(_) | Err(_) => Ok(None),
        }
    }
}

impl RestConnection {
    fn grpc_client(&self, entry: &ClusterEntry) -> anyhow::Result<Client> {
        if entry.certificate.is_empty() {
            return Ok(Client::new(entry)?);
        }
        // `Client::new` expects a fixed name in the server's certificate, but this certificate names the server's
        // address.
        let name = self.target.cluster.tls_server_name.as_deref().or(self.url.host_str());
        let tls = ClientTlsConfig::new()
            .ca_certificate(Certificate::from_pem(&entry.ca))
            .identity(Identity::from_pem(&entry.certificate, &entry.key))
            .domain_name(name.unwrap_or_default());
        let connect: Connect = Arc::new(move |endpoint| {
            Ok(squall_server::grpc::channel(endpoint.tls_config(tls.clone())?, squall_server::grpc::connect_tcp))
        });
        Ok(Client::connect(&entry.endpoints, connect)?)
    }
}
