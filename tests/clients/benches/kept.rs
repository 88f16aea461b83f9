//! Measures apiserver memory and write latency for 100,000 objects of schema-defined kinds, compared with ConfigMaps of
//! the same number and size. Each kind gets its own cluster.
//!
//! `cargo build --release --workspace && cargo bench --workspace --bench kept`

#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a benchmark panics on failure and prints its results"
)]

use std::time::Instant;

use serde_json::{Value, json};
use squall_client_tests::client_of;
use squall_client_tests::load::{Rest, map, median, memory, parts};
use squall_tests::Lab;

const COUNT: usize = 100_000;
/// The number of sequential writes by a single client.
const SINGLE: usize = 500;

fn main() {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(async {
        println!("{:<24} {:>8} {:>14} {:>12} {:>24}", "", "bytes", "one client", "64 clients", "MiB of each apiserver");
        measure("config maps", "/api/v1/namespaces/default/configmaps", map).await;
        measure("claims", "/api/v1/namespaces/default/persistentvolumeclaims", claim).await;
        measure("ingresses", "/apis/networking.k8s.io/v1/namespaces/default/ingresses", ingress).await;
    });
}

/// Pads an object with annotations to the size of the reference ConfigMap.
fn filled(mut object: Value, name: &str) -> Value {
    let mut notes = parts();
    notes["part-0"] = "".into();
    object["metadata"] = json!({"name": name, "annotations": notes});
    let missing = map(name).to_string().len().saturating_sub(object.to_string().len());
    object["metadata"]["annotations"]["part-0"] = "x".repeat(missing).into();
    object
}

fn claim(name: &str) -> Value {
    let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    filled(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": spec}), name)
}

fn ingress(name: &str) -> Value {
    let backend = json!({"service": {"name": "web", "port": {"number": 80}}});
    let spec = json!({"rules": [{"host": "example.com", "http": {"paths": [
        {"path": "/", "pathType": "Prefix", "backend": backend}]}}]});
    filled(json!({"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "spec": spec}), name)
}

async fn measure(kind: &str, path: &str, object: fn(&str) -> Value) {
    let lab = Lab::of(3, 1, 0).await.unwrap();
    let rest = Rest(client_of(&lab, 0).await);
    let before = memory(&lab);
    let mut times = Vec::new();
    for number in 0..SINGLE {
        let object = object(&format!("single-{number}"));
        let began = Instant::now();
        rest.create(path, &object).await;
        times.push(began.elapsed());
    }
    let began = Instant::now();
    rest.create_all((0..COUNT).map(|number| (path.to_owned(), object(&format!("many-{number}"))))).await;
    let seconds = began.elapsed().as_secs_f64();
    let after = memory(&lab);
    let added: Vec<String> = (0..3).map(|index| format!("+{:.0}", after[index] - before[index])).collect();
    println!(
        "{kind:<24} {:>8} {:>11.2} ms {:>10.0}/s {:>24}",
        object("many-00000").to_string().len(),
        median(times),
        COUNT as f64 / seconds,
        added.join(", ")
    );
}
