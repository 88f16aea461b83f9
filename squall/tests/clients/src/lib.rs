//! Shared code of the tests that use `kube`, a third-party client. These tests are in a separate crate because `kube`
//! enables extra features in Squall's dependencies. Squall's binaries must be tested with only the features that they
//! ship with.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Client, Config};
use squall_tests::Lab;

/// Returns a client of the apiserver with the given index; `kube` supports only one address.
pub async fn client_for(lab: &Lab, index: usize) -> Client {
    let kubeconfig = Kubeconfig::read_from(lab.cluster.kubeconfig()).unwrap();
    let mut config = Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await.unwrap();
    config.cluster_url = lab.cluster.apiserver_url(index).parse().unwrap();
    Client::try_from(config).unwrap()
}
