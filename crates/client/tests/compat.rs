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
