//! Decides whether a file looks like a manifest, or like any tool's template of a manifest. The file is not parsed.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use squall_api::{Kind, encoding};

use super::template::top_level_value;
use super::workload;

/// The number of bytes that are read to judge a file.
const SAMPLE_BYTES: u64 = 64 << 10;
/// The extensions of documentation, programs and media. Such files may quote a manifest, but are not one.
const OTHER_EXTENSIONS: &str = "adoc asciidoc htm html ipynb log markdown md mdx org rst tex bash bat bats c cc cpp cs css \
    dart diff ex go groovy h hpp java js jsx kt lock lua map mjs patch php proto ps1 py rb rego rs scala scss sh snap sql \
    swift ts tsx vue zsh a class gif gz ico jar jpeg jpg o pdf png pyc so svg tgz ttf wasm webp woff woff2 zip";
/// The extensions of languages that generate manifests.
const GENERATOR_EXTENSIONS: [&str; 6] = ["cue", "dhall", "jsonnet", "k", "libsonnet", "pkl"];

/// The API groups that tools use for their configuration files. Such files are not applied to a cluster.
/// [`is_tool_version`] also accepts every group that ends in `.config.k8s.io`.
const TOOL_GROUPS: [&str; 17] = [
    "builtin",
    "skaffold",
    "kind.x-k8s.io",
    "kind.sigs.k8s.io",
    "kubeadm.k8s.io",
    "audit.k8s.io",
    "apiserver.k8s.io",
    "kops.k8s.io",
    "eksctl.io",
    "k3d.io",
    "ctlptl.dev",
    "kpt.dev",
    "kuttl.dev",
    "backstage.io",
    "chainsaw.kyverno.io",
    "cli.kyverno.io",
    "deploy.cloud.google.com",
];

/// Returns whether a file has the extension of YAML or JSON.
pub fn has_manifest_extension(path: &Path) -> bool {
    path.extension().is_some_and(|extension| ["yaml", "yml", "json"].iter().any(|known| extension == *known))
}

/// Returns whether a file could be a manifest or a template of one, judging only by its name.
pub fn may_be_manifest(path: &Path) -> bool {
    let is_other = |extension: &std::ffi::OsStr| {
        OTHER_EXTENSIONS.split_whitespace().any(|other| extension.eq_ignore_ascii_case(other))
    };
    !path.extension().is_some_and(is_other)
}

/// Returns the start of a text file; empty for a file that cannot be read.
pub fn sample(path: &Path) -> String {
    let mut bytes = Vec::new();
    // Opening a pipe could block forever.
    if !path.is_file() || File::open(path).and_then(|file| file.take(SAMPLE_BYTES).read_to_end(&mut bytes)).is_err() {
        return String::new();
    }
    encoding::text(&bytes).unwrap_or_else(|_| String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns whether a file is a manifest or generates manifests, in whatever syntax.
pub fn describes_objects(path: &Path, text: &str) -> bool {
    let is_script = text.starts_with("#!/");
    may_be_manifest(path) && !is_script && (resembles_manifest(text) || generates_workloads(path, text))
}

/// Returns whether another tool generates workloads from a file. Examples are a helmfile, a Jsonnet program, and an
/// Ansible playbook with an embedded Deployment.
pub fn generates_workloads(path: &Path, text: &str) -> bool {
    let is_generator = path.extension().is_some_and(|it| GENERATOR_EXTENSIONS.iter().any(|known| it == *known));
    let is_workload_line = |line: &str| {
        let mut words = line.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        words.next() == Some("kind") && words.next().is_some_and(workload::is_workload_kind)
    };
    let calls_constructor = || {
        ["deployment", "statefulset", "daemonset"].iter().any(|kind| text.to_lowercase().contains(&format!("{kind}.")))
    };
    is_helmfile_text(text)
        || (text.contains("apiVersion") && text.contains("containers") && text.lines().any(is_workload_line))
        || (is_generator && (text.contains("apiVersion") || calls_constructor()))
}

/// Returns whether `text` is a helmfile, which lists releases or other helmfiles.
pub fn is_helmfile_text(text: &str) -> bool {
    let has = |key: &str| text.lines().any(|line| line.starts_with(key));
    has("helmfiles:") || (has("releases:") && (text.contains("chart:") || has("bases:")))
}

/// Returns whether a text has the top-level keys of an object, such as `kind`. The text need not be valid YAML.
pub fn resembles_manifest(text: &str) -> bool {
    if text.trim_start().strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with('"')) {
        let first_key = text.split('"').nth(1).unwrap_or_default();
        return ["apiVersion", "kind"].contains(&first_key) && text.contains("\"metadata\"");
    }
    let value = |key: &str| text.lines().find_map(|line| top_level_value(line, key));
    let has_metadata = text.lines().any(|line| line.starts_with("metadata:"));
    match (value("apiVersion"), value("kind")) {
        (Some(version), Some(_)) => !is_tool_version(version),
        (Some(version), None) => has_metadata && !is_tool_version(version),
        (None, Some(kind)) => has_metadata && is_built_in_kind(kind),
        (None, None) => false,
    }
}

/// Returns whether an `apiVersion` marks the configuration file of a tool, such as Skaffold.
pub fn is_tool_version(api_version: &str) -> bool {
    let group = api_version.split('/').next().unwrap_or_default();
    TOOL_GROUPS.contains(&group) || group.ends_with(".config.k8s.io")
}

/// Returns whether Kubernetes has a kind of this name.
pub fn is_built_in_kind(kind: &str) -> bool {
    Kind::ALL.iter().any(|known| known.info().kind == kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn templates_of_any_tool_describe_objects() {
        const WEB: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: @NAME@\nspec: {containers: []}\n";
        let nested = format!("tasks:\n- definition:\n    {}", WEB.replace('\n', "\n    "));
        for (name, text, expected) in [
            ("web.tpl", WEB, true),
            ("web.yaml.j2", WEB, true),
            ("web.YAML", WEB, true),
            ("web", WEB, true),
            ("playbook.yaml", &nested, true),
            ("main.jsonnet", "local k = import 'k.libsonnet';\n{ web: k.apps.v1.deployment.new('web') }", true),
            ("helmfile.yaml.gotmpl", "releases:\n- name: web\n  chart: ./web\n", true),
            ("README.md", WEB, false),
            ("deploy", &format!("#!/bin/sh\nkubectl apply -f - <<END\n{WEB}END\n"), false),
            ("dashboard.jsonnet", "{ title: 'Deployments' }", false),
            ("values.yaml", "kind: Deployment\nreplicas: 3\n", false),
            ("nginx.conf.tpl", "server { listen 80; }", false),
        ] {
            assert_eq!(describes_objects(Path::new(name), text), expected, "{name}");
        }
    }
}
