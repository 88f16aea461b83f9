//! Finds the file and the line that each object of a built kustomization comes from.

use std::collections::{HashMap, HashSet};

use squall_collections::Order;

use super::file::Kustomization;
use super::select::{Graph, Overlay};
use crate::sources::{paths, template};
use crate::target::Document;

/// The maximum number of visits to kustomizations. A base is visited each time it is included, because its name prefix
/// may differ.
const MAX_INCLUSIONS: usize = 10_000;
/// The maximum length of the name of an object.
const MAX_NAME_BYTES: usize = 253;

/// An object's kind, namespace and name. A key with an empty namespace matches any namespace.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Key<'a> {
    kind: &'a str,
    namespace: &'a str,
    name: String,
}

/// A kustomization with its effective prefix, suffix and namespace. These values also depend on the kustomizations that
/// include it.
struct Inclusion<'a> {
    kustomization: &'a Kustomization,
    prefix: String,
    suffix: String,
    namespace: &'a str,
}

/// Points the `file` and `position` of each built object at the object's definition. If the definition is not found,
/// the kustomization file is used.
pub fn assign(overlay: &Overlay, documents: &mut [Document]) {
    let Some(root) = overlay.graph.get(&overlay.real) else { return };
    let mut by_built_name = HashMap::new();
    let mut by_own_name = HashMap::new();
    for Inclusion { kustomization, prefix, suffix, namespace } in inclusions(&overlay.graph, root) {
        for source in &kustomization.objects {
            let namespace = if namespace.is_empty() { source.namespace_or("") } else { namespace };
            let key = Key { kind: source.kind(), namespace, name: format!("{prefix}{}{suffix}", source.name()) };
            by_built_name.entry(Key { namespace: "", ..key.clone() }).or_insert(source);
            by_built_name.insert(key, source);
            by_own_name.insert(Key { kind: source.kind(), namespace: "", name: source.name().to_owned() }, source);
        }
    }
    let fallback =
        Document { file: paths::display(&root.file), position: template::position_at(1), ..Document::default() };
    for document in documents {
        let key = |namespace, name: &str| Key { kind: document.kind(), namespace, name: name.to_owned() };
        let exact =
            [document.namespace_or(""), ""].into_iter().find_map(|it| by_built_name.get(&key(it, document.name())));
        // Fall back to a part of the name. Generators append a hash to names. Components and transformers may extend
        // names too.
        let partial = || parts(document.name()).into_iter().find_map(|part| by_own_name.get(&key("", part)));
        let source = exact.or_else(partial).copied().unwrap_or(&fallback);
        let file = source.file.clone();
        let position = source.position.clone();
        document.file = file;
        document.position = position;
    }
}

fn inclusions<'a>(graph: &'a Graph, root: &'a Kustomization) -> Vec<Inclusion<'a>> {
    let include = |kustomization: &'a Kustomization, parent: &Inclusion<'a>| Inclusion {
        kustomization,
        prefix: format!("{}{}", parent.prefix, kustomization.text("namePrefix")),
        suffix: format!("{}{}", kustomization.text("nameSuffix"), parent.suffix),
        namespace: if parent.namespace.is_empty() { kustomization.text("namespace") } else { parent.namespace },
    };
    let top = Inclusion { kustomization: root, prefix: String::new(), suffix: String::new(), namespace: "" };
    let mut pending = vec![include(root, &top)];
    let mut all = Vec::new();
    while let Some(next) = pending.pop().filter(|_| all.len() < MAX_INCLUSIONS) {
        let children = next.kustomization.directories.iter().filter_map(|directory| graph.get(&directory.real));
        pending.extend(children.map(|child| include(child, &next)));
        all.push(next);
    }
    all
}

/// Returns every sequence of consecutive dash-separated words in a name, longest first. For example, `a-b` yields
/// `a-b`, `a` and `b`.
fn parts(name: &str) -> Vec<&str> {
    let dashes = || name.match_indices('-').map(|(at, _)| at).take_while(|at| *at < MAX_NAME_BYTES);
    let starts = [0].into_iter().chain(dashes().map(|at| at + 1));
    let runs = starts.flat_map(|start| dashes().chain([name.len()]).filter_map(move |end| name.get(start..end)));
    let mut seen = HashSet::new();
    let mut parts: Vec<&str> = runs.filter(|part| !part.is_empty() && seen.insert(*part)).collect();
    parts.order_by_key(|part| std::cmp::Reverse(part.len()));
    parts
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::sources::tests::Tree;
    use crate::sources::{kustomize, walk};

    #[test]
    fn objects_have_the_file_and_line_of_their_source() {
        let tree = Tree::new(&[
            ("base/kustomization.yaml", "resources: [web.yaml]\nconfigMapGenerator:\n- name: settings\n"),
            ("base/web.yaml", "kind: Service\nmetadata: {name: web}\n---\nkind: Service\nmetadata: {name: test-web}\n"),
            ("prod/kustomization.yaml", "resources: [../base]\nnamePrefix: test-\n"),
        ]);
        let selection = kustomize::select(
            &walk::walk(&tree.request(&["prod"]), &HashSet::new()).unwrap().kustomizations,
            &tree.boundary(),
        );
        for (kind, name, expected) in [
            ("Service", "test-web", "base/web.yaml:2"),
            ("Service", "test-test-web", "base/web.yaml:5"),
            ("ConfigMap", "test-settings-7h8f9", "base/kustomization.yaml:3"),
            ("Secret", "unknown", "prod/kustomization.yaml:1"),
        ] {
            let mut documents =
                [Document { json: json!({"kind": kind, "metadata": {"name": name}}), ..Document::default() }];
            assign(&selection.overlays[0], &mut documents);
            assert_eq!(tree.short(documents[0].location("/metadata/name")), expected);
        }
    }
}
