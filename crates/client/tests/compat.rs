//! Programs that use the names of earlier releases still compile and behave the same.

#![expect(deprecated, reason = "these tests use the deprecated aliases")]

use squall_api::Kind;
use squall_client::{FOLDER, PATIENCE, ResourceRef, WAIT_TIMEOUT};

#[test]
fn old_constants_keep_their_values() {
    assert_eq!(FOLDER, ".squall");
    assert_eq!(PATIENCE, WAIT_TIMEOUT);
}

#[test]
fn old_subresource_method_works() {
    let path = ResourceRef::object(Kind::Pod, "default", "web").part("status").path();
    assert!(path.ends_with("/web/status"), "{path}");
}

#[test]
fn connector_takes_an_optional_link_port() {
    let connect: fn(tonic::transport::ClientTlsConfig, Option<u16>) -> squall_client::Connect = squall_client::over_tls;
    let no_apiservers = squall_client::Client::connect(&[], connect(tonic::transport::ClientTlsConfig::new(), None));
    assert!(no_apiservers.is_err());
}
