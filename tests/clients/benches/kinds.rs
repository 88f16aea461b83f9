//! Measures discovery, lists, watches and memory with 1,000 custom kinds and 50,000 objects, and compares writes with
//! those of a built-in kind. Absolute figures depend on the machine; compare the two columns.
//!
//! `cargo build --release --workspace && cargo bench --workspace --bench kinds`

#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a benchmark panics on failure and prints its results"
)]

use std::time::{Duration, Instant};

use futures_util::StreamExt;
use http::Request;
use http_body_util::BodyExt;
use kube::client::Body;
use serde_json::{Value, json};
use squall_client::wait_for;
use squall_tests::Lab;

use squall_client_tests::client_of;
use squall_client_tests::load::{CONCURRENT, Rest, map, median, memory, parts};

const KINDS: usize = 1_000;
/// The number of extra objects of the first kind.
const IN_FIRST: usize = 10_000;
const IN_EACH: usize = 40;
const ROUNDS: usize = 15;
const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const MAPS: &str = "/api/v1/namespaces/default/configmaps";

fn main() {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(measure());
}

async fn measure() {
    let lab = Lab::of(3, 1, 0).await.unwrap();
    let rest = Rest(client_of(&lab, 0).await);
    println!("memory of each apiserver: {:?} MiB", memory(&lab));
    let began = Instant::now();
    rest.create_all((0..KINDS).map(|number| (DEFINITIONS.to_owned(), definition(number)))).await;
    wait_for("the kinds to be served", || async {
        let (paths, _) = rest.get("/apis/example.com/v1").await;
        let found = serde_json::from_slice::<Value>(&paths).unwrap()["resources"].as_array().map_or(0, Vec::len);
        // Discovery lists each kind twice: the resource and its status subresource.
        if found == 2 * KINDS { Ok(()) } else { Err(found) }
    })
    .await
    .unwrap();
    println!("{KINDS} kinds are served after {:.1} s", began.elapsed().as_secs_f64());
    println!("memory of each apiserver: {:?} MiB", memory(&lab));

    Compared(&rest).compare_writes().await;
    let began = Instant::now();
    let first = (0..IN_FIRST).map(|number| (objects_of(0), object(0, &format!("first-{number}"))));
    let others = (0..KINDS * IN_EACH).map(|number| {
        let kind = number % KINDS;
        (objects_of(kind), object(kind, &format!("other-{number}")))
    });
    rest.create_all(first.chain(others)).await;
    let count = IN_FIRST + KINDS * IN_EACH;
    println!("{count} objects are created after {:.1} s", began.elapsed().as_secs_f64());
    println!("memory of each apiserver: {:?} MiB", memory(&lab));
    Compared(&rest).compare_reads().await;
}

fn objects_of(kind: usize) -> String {
    format!("/apis/example.com/v1/namespaces/default/kind{kind}s")
}

fn definition(number: usize) -> Value {
    let text = json!({"type": "string", "maxLength": 200});
    let spec = json!({"type": "object", "required": ["size"], "properties": {
        "size": {"type": "integer", "minimum": 0, "default": 1},
        "parts": {"type": "object", "additionalProperties": text}}});
    json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("kind{number}s.example.com")},
        "spec": {"group": "example.com", "scope": "Namespaced",
            "names": {"plural": format!("kind{number}s"), "kind": format!("Kind{number}")},
            "versions": [{"name": "v1", "served": true, "storage": true, "subresources": {"status": {}},
                "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}}]}})
}

fn object(kind: usize, name: &str) -> Value {
    json!({"apiVersion": "example.com/v1", "kind": format!("Kind{kind}"), "metadata": {"name": name},
        "spec": {"size": 3, "parts": parts()}})
}

fn line(what: &str, custom: f64, built_in: f64, unit: &str) {
    println!(
        "{what:<44} {:>14} {:>14} {:>8.2}",
        format!("{custom:.2} {unit}"),
        format!("{built_in:.2} {unit}"),
        custom / built_in
    );
}

/// Compares custom kinds with ConfigMaps.
struct Compared<'a>(&'a Rest);

impl Compared<'_> {
    /// Alternately creates custom objects and ConfigMaps of the same size.
    async fn compare_writes(&self) {
        println!("{:<44} {:>14} {:>14} {:>8}", "", "custom", "config map", "ratio");
        let (mut custom, mut built_in) = (Vec::new(), Vec::new());
        for number in 0..500 {
            let began = Instant::now();
            self.0.create(&objects_of(1), &object(1, &format!("single-{number}"))).await;
            custom.push(began.elapsed());
            let began = Instant::now();
            self.0.create(MAPS, &map(&format!("single-{number}"))).await;
            built_in.push(began.elapsed());
        }
        line("a create of 2 KiB, one client, median", median(custom), median(built_in), "ms");
        let (mut custom, mut built_in) = (Duration::ZERO, Duration::ZERO);
        let (rounds, each) = (10, 1_000);
        for round in 0..rounds {
            let began = Instant::now();
            let name = |number: usize| format!("many-{round}-{number}");
            self.0.create_all((0..each).map(|number| (objects_of(1), object(1, &name(number))))).await;
            custom += began.elapsed();
            let began = Instant::now();
            self.0.create_all((0..each).map(|number| (MAPS.to_owned(), map(&name(number))))).await;
            built_in += began.elapsed();
        }
        let per_second = |time: Duration| (rounds * each) as f64 / time.as_secs_f64() / 1e3;
        line(&format!("creates, {CONCURRENT} clients"), per_second(custom), per_second(built_in), "k/s");
    }

    async fn compare_reads(&self) {
        for (what, path) in [
            ("discovery of the group", "/apis/example.com/v1".to_owned()),
            ("OpenAPI of the group", "/openapi/v3/apis/example.com/v1".to_owned()),
            ("OpenAPI v2 of everything", "/openapi/v2".to_owned()),
            ("a list of 40 objects", objects_of(2)),
        ] {
            let mut times = Vec::new();
            let mut bytes = 0;
            for _ in 0..ROUNDS {
                let (body, time) = self.0.get(&path).await;
                bytes = body.len();
                times.push(Duration::from_secs_f64(time / 1e3));
            }
            println!("{what}: {:.2} ms, {} KiB", median(times), bytes >> 10);
        }
        let (mut custom, mut built_in) = (Vec::new(), Vec::new());
        for _ in 0..ROUNDS {
            custom.push(Duration::from_secs_f64(self.0.get(&objects_of(0)).await.1 / 1e3));
            built_in.push(Duration::from_secs_f64(self.0.get(MAPS).await.1 / 1e3));
        }
        line(&format!("a list of {IN_FIRST} objects"), median(custom), median(built_in), "ms");
        line("write to watch event", self.told(true).await, self.told(false).await, "ms");
    }

    /// Returns the median time from a write to its watch event, in milliseconds.
    async fn told(&self, custom: bool) -> f64 {
        let path = if custom { objects_of(3) } else { MAPS.to_owned() };
        let watch = Request::get(format!("{path}?watch=true&labelSelector=told")).body(Body::empty()).unwrap();
        let mut events = self.0.0.send(watch).await.unwrap().into_body().into_data_stream();
        let mut times = Vec::new();
        for number in 0..200 {
            let name = format!("told-{number}");
            let mut object = if custom { object(3, &name) } else { map(&name) };
            object["metadata"]["labels"] = json!({"told": "yes"});
            let began = Instant::now();
            let told = async {
                let event = events.next().await.unwrap().unwrap();
                assert!(event.windows(name.len()).any(|part| part == name.as_bytes()));
                began.elapsed()
            };
            times.push(tokio::join!(self.0.create(&path, &object), told).1);
        }
        median(times)
    }
}
