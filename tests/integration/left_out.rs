//! Shows the suites that `cargo test` leaves out as ignored tests. They need optimized binaries or other tools.

use std::process::Command;

use squall_tests::walkthrough::in_repository;

/// Defines an ignored test for each suite. With `--ignored`, the test runs that suite.
macro_rules! suites {
    ($($name:ident: $reason:literal,)*) => {$(
        #[test]
        #[ignore = $reason]
        fn $name() {
            let status = Command::new(in_repository("check")).args(["suites", stringify!($name)]).status().unwrap();
            assert!(status.success());
        }
    )*};
}

suites! {
    clients: "run ./check suites clients",
    clusters: "run ./check suites clusters",
    decoders: "run ./check suites decoders",
    deploys: "run ./check suites deploys",
    earlier_releases: "run ./check suites earlier_releases",
    interfaces: "run ./check suites interfaces",
    lab: "run ./check suites lab",
    manifests: "run ./check suites manifests",
    rollouts: "run ./check suites rollouts",
    rules: "run ./check suites rules",
    scenarios: "run ./check suites scenarios",
    simulation: "run ./check suites simulation",
    slow_simulations: "run ./check suites slow_simulations",
    xtask: "run ./check suites xtask",
}
