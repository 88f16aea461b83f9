//! Tests of what the model infers from manifests. Most cases are in the directory `tables`.

use std::time::Duration;

use serde_json::{Value, json};

use super::*;
use crate::fixtures::{GOOD, model};

#[test]
fn tables_pass() {
    table::run(concat!(env!("CARGO_MANIFEST_DIR"), "/src/tables"), |case, tool, name| observe(&case.model(tool), name));
}

fn observe(model: &Model, name: &str) -> Value {
    match name {
        "problems" => model.problems.iter().map(|it| format!("{:?} {}", it.kind, it.location)).collect(),
        "workloads" => model.workloads.len().into(),
        "skipped" => model.skipped.len().into(),
        "skip-reason" => json!(model.skipped[0].reason),
        "roles" => model.workloads.iter().map(|it| format!("{:?}", it.role)).collect(),
        _ => observe_workload(&model.workloads[0], name),
    }
}

fn observe_workload(workload: &Workload, name: &str) -> Value {
    let (chain, entry, edge) = (&workload.chain, workload.entry.as_ref(), workload.edge.as_ref());
    let seconds = |time: Option<Duration>| time.map(|time| time.as_secs());
    match name {
        "kind" => workload.object.kind_name().into(),
        "role" => format!("{:?}", workload.role).into(),
        "has-users" => entry.is_some().into(),
        "has-peers" => workload.has_peers.into(),
        "shares-selector" => workload.shares_selector.into(),
        "entry" => json!(entry.map(|it| format!("{}:{}{}", it.host, it.port.port, it.path))),
        "container-port" => json!(entry.unwrap().container_port),
        "main-container" => json!(workload.container().name),
        "running-containers" => workload.running_containers().count().into(),
        "dependencies" => json!(workload.dependencies),
        "leader-election" => json!(workload.settings.leader_election),
        "shutdown" => {
            json!(workload.shutdown().map(|it| (format!("{:?}", it.behavior), it.delay.as_secs(), seconds(it.timeout))))
        }
        "behavior" => format!("{:?}", workload.shutdown().unwrap().behavior).into(),
        "app-behavior" => format!("{:?}", workload.app_shutdown().unwrap().behavior).into(),
        "path" => chain.path.iter().map(|it| format!("{} {:?}", it.name, it.role).to_lowercase()).collect(),
        "members" => chain.members().count().into(),
        "path-is-guessed" => chain.is_guessed.into(),
        "doubtful" => json!(chain.doubtful),
        "second-reachable-port" => json!(chain.path[1].reachable_port),
        "mesh" => json!(chain.mesh.as_ref().map(|mesh| json!({"servesFor": seconds(mesh.serves_for)}))),
        "disk" => format!("{:?}", workload.placement.disks[0].kind).into(),
        "edge" => json!(edge.map(|edge| (edge.profile.name, if edge.is_assumed { "assumed" } else { "known" }))),
        "edge-has-assumption" => edge.unwrap().assumption().is_some().into(),
        "edge-is-broken" => edge.unwrap().is_broken.into(),
        "needed-hook" => workload.needed_hook().as_secs().into(),
        _ if name.starts_with('/') => json!(workload.object.json.pointer(name)),
        _ => panic!("no result is named {name}"),
    }
}

#[test]
fn workloads_of_an_oversized_target_are_listed_as_skipped() {
    let many: Vec<String> = (0..=MAX_WORKLOADS)
        .map(|index| GOOD.split("---").next().unwrap().replace("web", &format!("web{index}")))
        .collect();
    let model = model(&many.join("---\n"));
    assert_eq!((model.workloads.len(), model.skipped.len()), (0, MAX_WORKLOADS + 1));
}

#[test]
fn long_value_names_a_dependency() {
    let fields = format!("env: [{{name: CONFIG, value: '{}db:5432'}}]", "long ".repeat(1_000));
    let text = fixtures::edited(&[["ports: [{containerPort: 8080}]", &fields], ["+", fixtures::DATABASE]]);
    assert_eq!(model(&text).workloads[0].dependencies, [1]);
}
