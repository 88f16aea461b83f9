//! Programs that use the names of earlier releases still compile and behave the same.

#![expect(deprecated, reason = "these tests use the deprecated aliases")]

use squall_cluster::{CROWD, end_all_in, end_orphans_of};

#[test]
fn old_constant_names_the_multi_node_kubelet() {
    assert_eq!(CROWD.to_string(), "crowd-0");
}

#[test]
fn old_stop_functions_find_no_members_in_an_empty_directory() {
    let dir = tempfile::tempdir().unwrap();
    assert_eq!(end_all_in(dir.path()).unwrap(), 0);
    assert_eq!(end_orphans_of(dir.path()).unwrap(), 0);
}
