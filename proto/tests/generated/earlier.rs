//! Checks that this release understands the RPCs, messages and fields that earlier releases sent or stored, as listed
//! in `tests/data/fixtures/releases`. With `SQUALL_RELEASE=NAME`, the test writes the list for this release.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use prost_reflect::{Cardinality, DescriptorPool, FieldDescriptor, Kind, MethodDescriptor};

use super::{SQUALL_FILES, import_path, load};

const RELEASES_DIR: &str = "../tests/data/fixtures/releases";
/// The packages whose messages are stored or are used by external programs. The other packages are used only between
/// processes of the same release.
const STABLE_PACKAGES: [&str; 4] = ["squall.admin.", "squall.api.", "squall.journal.", "squall.raft."];

/// Formats a field as `3=name:string`, with a `*` if it is repeated.
fn field(field: &FieldDescriptor) -> String {
    let kind = match field.kind() {
        Kind::Message(_) => "message".to_owned(),
        Kind::Enum(_) => "enum".to_owned(),
        scalar => format!("{scalar:?}"),
    };
    let star = if field.cardinality() == Cardinality::Repeated { "*" } else { "" };
    format!("{}={}:{kind}{star}", field.number(), field.name())
}

fn call(method: &MethodDescriptor) -> Vec<String> {
    let streamed = |is_stream: bool| is_stream.then(|| "stream".to_owned());
    let input = method.input().name().to_owned();
    let output = method.output().name().to_owned();
    let tokens = streamed(method.is_client_streaming()).into_iter().chain([input]);
    tokens.chain(streamed(method.is_server_streaming())).chain([output]).collect()
}

/// Returns each message with its fields, and each RPC with its messages.
fn api_surface(pool: &DescriptorPool) -> BTreeMap<String, BTreeSet<String>> {
    let messages = pool
        .all_messages()
        .map(|message| (message.full_name().to_owned(), message.fields().map(|f| field(&f)).collect()));
    let calls = pool.services().flat_map(|service| {
        let service_name = service.full_name().to_owned();
        service
            .methods()
            .map(move |method| (format!("{service_name}/{}", method.name()), call(&method).into_iter().collect()))
            .collect::<Vec<_>>()
    });
    messages.chain(calls).collect()
}

#[test]
fn messages_of_earlier_releases_are_supported() {
    let current = api_surface(&load(SQUALL_FILES.map(import_path).iter()).unwrap());
    if let Ok(release) = std::env::var("SQUALL_RELEASE") {
        let own = current.iter().filter(|(name, _)| STABLE_PACKAGES.iter().any(|package| name.starts_with(package)));
        let lines =
            own.map(|(name, parts)| format!("{name}: {}", Vec::from_iter(parts.iter().map(String::as_str)).join(" ")));
        let text: String = lines.map(|line| line.trim_end().to_owned() + "\n").collect();
        std::fs::write(Path::new(RELEASES_DIR).join(release + ".messages"), text).unwrap();
    }
    let mut releases = 0;
    for release in std::fs::read_dir(RELEASES_DIR).unwrap().map(|entry| entry.unwrap().path()) {
        if release.extension().is_none_or(|extension| extension != "messages") {
            continue;
        }
        releases += 1;
        let release = release.display();
        for line in std::fs::read_to_string(release.to_string()).unwrap().lines() {
            let (name, parts) = line.split_once(':').unwrap();
            let known = current.get(name).unwrap_or_else(|| panic!("{release} had {name}"));
            let missing: Vec<&str> = parts.split_whitespace().filter(|part| !known.contains(*part)).collect();
            assert!(missing.is_empty(), "in {release}, {name} had {missing:?}; it has {known:?}");
        }
    }
    assert!(releases >= 2, "the release lists are missing");
}
