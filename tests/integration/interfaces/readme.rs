//! Runs the commands of some guides, and those of the README as an unprivileged user. The suite `demo` runs the README as
//! the current user.

use squall_tests::require;
use squall_tests::walkthrough::{check_page, in_repository};

/// The UID of the user `nobody`, which exists on every machine.
const NOBODY_UID: u32 = 65_534;

#[tokio::test]
async fn readme_output_matches_for_unprivileged_user() {
    if require("root, to switch to another user", rustix::process::geteuid().is_root()) {
        check_page("README.md", Some(NOBODY_UID)).await;
    }
}

#[tokio::test]
async fn cluster_starts_by_hand_from_separate_binaries() {
    check_page("docs/guides/components.md", None).await;
}

#[tokio::test]
async fn grpcurl_and_python_create_and_watch_a_deployment() {
    if require("grpcurl and grpcio-tools", in_repository("target/python-grpc").exists()) {
        check_page("docs/guides/grpc.md", None).await;
    }
}
