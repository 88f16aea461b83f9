//! Generates the Rust code for `proto/`: the prost types, and a static description of every message (`schema`) that
//! drives JSON, strict validation and patches. The code is checked in under `src/generated`, so that building Squall
//! does not require the generator. This test checks that it is up to date, and `UPDATE_EXPECT=1` regenerates it.

#![expect(clippy::expect_used, clippy::panic, reason = "tests may panic")]

mod earlier;
mod rules;
mod schema;

use std::collections::BTreeMap;
use std::path::Path;

use prost::Message;
use prost_reflect::{DescriptorPool, FileDescriptor};
use rules::{Options, Rules, extension};
use schema::Schema;

type Error = Box<dyn std::error::Error>;

/// The `.proto` files with Kubernetes' messages. Each is named after its package, except `time`.
const KUBERNETES_FILES: [&str; 15] = [
    "apiextensions.v1",
    "apps.v1",
    "authentication.v1",
    "authorization.v1",
    "autoscaling.v1",
    "coordination.v1",
    "core.v1",
    "discovery.v1",
    "intstr",
    "meta.v1",
    "policy.v1",
    "rbac.v1",
    "resource",
    "runtime",
    "time",
];
/// The directory of the schema-defined kinds, with one file per kind. The apiserver handles these kinds from their
/// schema, so only those that Squall's controllers use get Rust types.
const SCHEMA_DEFINED_DIR: &str = "squall_proto/kept/";
const SQUALL_FILES: [&str; 8] =
    ["admin.v1", "api.v1", "cri.v1", "faults.v1", "journal.v1", "node.v1", "openapi.v2", "raft.v1"];

/// Large fields that most pods do not set. Boxing them shrinks a container to a quarter of its size, which makes moves
/// cheaper.
const BOXED_FIELDS: [&str; 8] = [
    "Container.lifecycle",
    "Container.liveness_probe",
    "Container.readiness_probe",
    "Container.startup_probe",
    "Container.security_context",
    "PodSpec.security_context",
    "PodSpec.affinity",
    "PodSpec.dns_config",
];

/// Returns the path by which a file is imported. Python derives module names from it, so it has no dots, and its first
/// directory is the name of no other Python package.
fn import_path(name: &str) -> String {
    format!("squall_proto/{}.proto", name.replace('.', "_"))
}

/// Writes what other gRPC tools need: the descriptors for reflection, and a table of the source files.
fn embed_definitions(pool: &DescriptorPool, out: &Path) -> Result<(), Error> {
    let mut descriptors = prost_types::FileDescriptorSet::default();
    let mut sources = String::from("&[\n");
    for file in pool.file_descriptor_protos() {
        descriptors.file.push(prost_types::FileDescriptorProto { source_code_info: None, ..file.clone() });
        if !file.name().starts_with("google/") {
            sources += &format!("    (\"{0}\", include_str!(\"../../proto/{0}\")),\n", file.name());
        }
    }
    std::fs::write(out.join("descriptors.binpb"), descriptors.encode_to_vec())?;
    Ok(std::fs::write(out.join("sources.rs"), sources + "]\n")?)
}

/// Writes the code into a directory.
fn generate(out: &Path) -> Result<(), Error> {
    let kubernetes = KUBERNETES_FILES.map(|name| import_path(&format!("kubernetes/{name}")));
    let own = SQUALL_FILES.map(import_path);
    let schema_defined = schema_defined_files()?;
    let pool = load(kubernetes.iter().chain(&schema_defined).chain(&own))?;
    embed_definitions(&pool, out)?;

    let mut config = prost_build::Config::new();
    config.btree_map(["."]).bytes([".squall", ".google"]).out_dir(out).include_file("modules.rs");
    for field in BOXED_FIELDS {
        config.boxed(format!(".core.v1.{field}"));
    }
    let mut schema = Schema::default();
    for message in pool.all_messages().filter(|message| !message.is_map_entry()) {
        if is_schema_defined(message.parent_file().name()) {
            schema.add(&message);
            schema.add_kind(&message);
            if is_typed(&message.parent_file()) {
                schema.add_type(&message);
            }
        } else if KUBERNETES_FILES.contains(&message.package_name()) {
            schema.add(&message);
            schema.add_type(&message);
        }
    }
    // Skip prost's `Debug` for these types, because `described.rs` implements it to print JSON.
    config.skip_debug(schema.typed().map(|name| format!(".{name}")));
    std::fs::write(out.join("described.rs"), schema.described()?)?;
    std::fs::write(out.join("schema.rs"), schema.finish()?)?;

    let mut files = prost_types::FileDescriptorSet::decode(pool.encode_to_vec().as_slice())?;
    let has_types =
        |name: &str| !is_schema_defined(name) || pool.get_file_by_name(name).is_some_and(|file| is_typed(&file));
    files.file.retain(|file| file.package() != "squall.options" && has_types(file.name()));
    for file in &mut files.file {
        prepare(file, &pool)?;
    }
    tonic_prost_build::configure()
        .compile_well_known_types(false)
        .out_dir(out)
        .compile_fds_with_config(files, config)?;
    for (file, method) in OPTIONAL_METHODS {
        let code = std::fs::read_to_string(out.join(file))?;
        let code = with_default_body(&code, method).ok_or_else(|| format!("{file} has no method {method}"))?;
        std::fs::write(out.join(file), code)?;
    }
    Ok(())
}

/// The RPCs that are newer than their service. Their methods have a default body, so that existing implementations of
/// the service still compile. tonic's option for default bodies would also change the types of the streaming methods.
const OPTIONAL_METHODS: [(&str, &str); 5] = [
    ("squall.cri.v1.rs", "resize_container"),
    ("squall.cri.v1.rs", "sync_ports"),
    ("squall.faults.v1.rs", "inject_pod_fault"),
    ("squall.faults.v1.rs", "list_pod_faults"),
    ("squall.faults.v1.rs", "sync_links"),
];

/// Gives a method of a generated server trait a body that responds with `UNIMPLEMENTED`.
fn with_default_body(code: &str, method: &str) -> Option<String> {
    const BODY: &str = r#" {
            drop(request);
            Err(tonic::Status::unimplemented("the server does not implement this method"))
        }"#;
    let (before, rest) = code.split_at(code.find(&format!("  async fn {method}("))?);
    Some(before.to_owned() + &rest.replacen(';', BODY, 1))
}

/// Returns the files of a directory with their contents.
fn files(dir: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let text = |path| std::fs::read(path).unwrap_or_default();
    entries.map(|entry| (entry.file_name().to_string_lossy().into_owned(), text(entry.path()))).collect()
}

#[test]
fn generated_code_is_up_to_date() {
    let dir = tempfile::tempdir().unwrap();
    generate(dir.path()).unwrap();
    let new = files(dir.path());
    let checked_in = Path::new("src/generated");
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        std::fs::remove_dir_all(checked_in).unwrap_or_default();
        std::fs::create_dir_all(checked_in).unwrap();
        for (name, text) in &new {
            std::fs::write(checked_in.join(name), text).unwrap();
        }
    }
    let old = files(checked_in);
    assert_eq!(new.keys().collect::<Vec<_>>(), old.keys().collect::<Vec<_>>());
    for (name, text) in new {
        assert!(
            old[&name] == text,
            "{name} is out of date: UPDATE_EXPECT=1 cargo test -p squall-proto --test generated"
        );
    }
}

/// Reads the files with their custom options, which the plain `protox::compile` drops.
fn load<'a>(files: impl Iterator<Item = &'a String>) -> Result<DescriptorPool, Error> {
    let mut compiler = protox::Compiler::new(["proto"])?;
    compiler.include_imports(true).include_source_info(true);
    for file in files {
        compiler.open_file(file)?;
    }
    Ok(DescriptorPool::decode(compiler.encode_file_descriptor_set().as_slice())?)
}

/// Lists the files of the schema-defined kinds, sorted by name.
fn schema_defined_files() -> Result<Vec<String>, Error> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(format!("proto/{SCHEMA_DEFINED_DIR}"))? {
        files.push(format!("{SCHEMA_DEFINED_DIR}{}", entry?.file_name().to_string_lossy()));
    }
    files.sort_unstable();
    Ok(files)
}

fn is_schema_defined(file: &str) -> bool {
    file.starts_with(SCHEMA_DEFINED_DIR)
}

/// Returns whether the messages in the file of a schema-defined kind have Rust types.
fn is_typed(file: &FileDescriptor) -> bool {
    file.messages().any(|message| Options(extension(message.options(), "squall.options.kind")).flag("typed"))
}

/// Converts a camelCase field name to snake_case. prost's own conversion would turn `podIPs` into `pod_i_ps`.
fn rust_name(name: &str) -> String {
    let name = name.replace("IPs", "Ips").replace("CIDRs", "Cidrs").replace("URLs", "Urls");
    let mut snake = String::new();
    let chars: Vec<char> = name.chars().collect();
    for (i, c) in chars.iter().enumerate() {
        let after_lower = i > 0 && !chars[i - 1].is_uppercase();
        let before_lower = i > 0 && chars.get(i + 1).is_some_and(|next| next.is_lowercase());
        if c.is_uppercase() && (after_lower || before_lower) && !snake.ends_with('_') {
            snake.push('_');
        }
        snake.push(c.to_ascii_lowercase());
    }
    snake
}

/// Rewrites the descriptors of the Kubernetes messages for prost: sets Rust names, and marks plain values as
/// `required`, so that they do not become `Option`s.
fn prepare(file: &mut prost_types::FileDescriptorProto, pool: &DescriptorPool) -> Result<(), Error> {
    // In proto3, scalars are plain values already.
    let is_kubernetes = KUBERNETES_FILES.contains(&file.package()) || is_schema_defined(file.name());
    if !is_kubernetes || file.syntax() == "proto3" {
        return Ok(());
    }
    let package = file.package().to_owned();
    for message in &mut file.message_type {
        let full_name = format!("{package}.{}", message.name());
        let descriptor = pool.get_message_by_name(&full_name).ok_or("a message without a descriptor")?;
        for field in &mut message.field {
            let described = descriptor.get_field_by_name(field.name()).ok_or("a field without a descriptor")?;
            if !Rules::of(&described).pointer && !described.is_list() && !described.is_map() {
                field.set_label(prost_types::field_descriptor_proto::Label::Required);
            }
            field.name = Some(rust_name(field.name()));
        }
    }
    Ok(())
}
