//! Builds the import graph of a crate from its source text, for rules that no linter enforces.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// A module path such as `["store", "view"]`; empty for the crate root.
type Module = Vec<String>;

/// The imports between the files of one crate.
pub struct Graph {
    uses: BTreeMap<PathBuf, BTreeSet<PathBuf>>,
}

/// Returns all Rust source files under `dir`, excluding build output.
#[must_use]
pub fn sources(dir: &Path) -> Vec<PathBuf> {
    files_with_extension(dir, "rs")
}

/// Returns all files under `dir` that have this extension, excluding build output and hidden directories.
#[must_use]
pub fn files_with_extension(dir: &Path, extension: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut dirs = vec![dir.to_owned()];
    while let Some(dir) = dirs.pop() {
        for entry in std::fs::read_dir(&dir).into_iter().flatten().flatten() {
            let path = entry.path();
            let name = entry.file_name().to_string_lossy().into_owned();
            if path.is_dir() && name != "target" && !name.starts_with('.') {
                dirs.push(path);
            } else if path.extension().is_some_and(|found| found == extension) {
                found.push(path);
            }
        }
    }
    found.sort();
    found
}

/// Returns the text of a file without comments and test code. Test code extends from `#[cfg(test)]` to the semicolon or
/// closing brace that ends the item.
#[must_use]
pub fn production_code(file: &Path) -> String {
    let text = std::fs::read_to_string(file).unwrap_or_default();
    let mut lines = text.lines().map(|line| line.split("//").next().unwrap_or_default());
    let mut code_lines = Vec::new();
    while let Some(line) = lines.next() {
        if line.trim() != "#[cfg(test)]" {
            code_lines.push(line);
            continue;
        }
        let end = format!("{}}}", &line[..line.len() - line.trim_start().len()]);
        let is_end = |line: &str, is_first: bool| (is_first && line.ends_with([';', '}'])) || line == end;
        let mut is_first = true;
        for line in lines.by_ref() {
            if is_end(line.trim_end(), is_first) {
                break;
            }
            // Skip any further attributes before the item.
            is_first = is_first && line.trim_start().starts_with('#');
        }
    }
    code_lines.join("\n")
}

fn module_of(file: &Path, source: &Path) -> Module {
    let relative = file.strip_prefix(source).unwrap_or(file).with_extension("");
    let mut module: Module = relative.iter().map(|part| part.to_string_lossy().into_owned()).collect();
    if module.last().is_some_and(|last| ["mod", "lib", "main"].contains(&last.as_str())) {
        module.pop();
    }
    module
}

/// Expands a use tree into paths: `a::{b, c::d}` becomes `a::b` and `a::c::d`.
fn expand_use_tree(prefix: &str, tree: &str, paths: &mut Vec<String>) {
    let tree = tree.trim();
    let Some(open) = tree.find('{') else {
        let path = tree.split(" as ").next().unwrap_or_default().trim();
        if !path.is_empty() {
            paths.push(format!("{prefix}{path}"));
        }
        return;
    };
    let head = &tree[..open];
    let body = tree[open + 1..].trim_end().trim_end_matches('}');
    let mut depth = 0;
    let mut start = 0;
    for (index, character) in body.char_indices().chain([(body.len(), ',')]) {
        match character {
            '{' => depth += 1,
            '}' => depth -= 1,
            ',' if depth == 0 => {
                expand_use_tree(&format!("{prefix}{head}"), &body[start..index], paths);
                start = index + 1;
            }
            _ => {}
        }
    }
}

/// Returns every crate-local path that `code` refers to, in `use` statements or inline.
fn paths(code: &str, children: &BTreeSet<String>) -> Vec<String> {
    let mut paths = Vec::new();
    for statement in code.split("use ").skip(1) {
        let Some((tree, _)) = statement.split_once(';') else { continue };
        let first = tree.split("::").next().unwrap_or_default().trim();
        if ["crate", "super", "self"].contains(&first) {
            expand_use_tree("", tree, &mut paths);
        } else if children.contains(first) {
            expand_use_tree("self::", tree, &mut paths);
        }
    }
    // A visibility such as `pub(in crate::a)` imports nothing.
    for part in code.replace("pub(in crate::", "pub(in ").split("crate::").skip(1) {
        let end = part
            .find(|character: char| !character.is_alphanumeric() && !"_:".contains(character))
            .unwrap_or(part.len());
        // `crate::{a, b}` and `crate::a::{b, c}` are use trees, which were handled above.
        if end > 0 && !part[end..].starts_with('{') {
            paths.push(format!("crate::{}", &part[..end]));
        }
    }
    paths
}

/// Returns the identifiers in the statements of `code` that re-export items of other workspace crates.
fn reexported_names(code: &str) -> BTreeSet<String> {
    let trees = code.split("pub use squall_").skip(1).filter_map(|statement| statement.split(';').next());
    trees
        .flat_map(|tree| tree.split(|character: char| !character.is_alphanumeric() && character != '_'))
        .map(str::to_owned)
        .collect()
}

impl Graph {
    /// Builds the graph of the crate whose sources are in the directory `source`.
    #[must_use]
    pub fn read(source: &Path) -> Self {
        let files: BTreeMap<Module, PathBuf> =
            sources(source).into_iter().map(|file| (module_of(&file, source), file)).collect();
        // `crate::name` refers to another crate, not to `lib.rs`, if `lib.rs` re-exports `name` from that crate.
        let mut foreign = reexported_names(&production_code(&source.join("lib.rs")));
        foreign.retain(|name| !files.contains_key(std::slice::from_ref(name)));
        let is_local = |path: &String| {
            let first = path.strip_prefix("crate::").and_then(|rest| rest.split("::").next());
            first.is_none_or(|name| !foreign.contains(name))
        };
        let mut uses = BTreeMap::new();
        for (module, file) in &files {
            let is_child = |other: &&Module| other.len() == module.len() + 1 && other.starts_with(module);
            let children = files.keys().filter(is_child).filter_map(|child| child.last().cloned()).collect();
            let used = paths(&production_code(file), &children)
                .into_iter()
                .filter(is_local)
                .map(|path| resolve(&path, module, &files));
            uses.insert(file.clone(), used.filter(|used| used != file).collect());
        }
        Self { uses }
    }

    /// Returns whether `from` imports `to`, directly or transitively.
    fn reaches(&self, from: &Path, to: &Path) -> bool {
        let mut seen = BTreeSet::new();
        let mut next = vec![from];
        while let Some(file) = next.pop() {
            for used in self.uses.get(file).into_iter().flatten() {
                if used == to {
                    return true;
                }
                if seen.insert(used) {
                    next.push(used);
                }
            }
        }
        false
    }

    /// Describes each import between two directories that is part of a cycle.
    #[must_use]
    pub fn cycles(&self) -> Vec<String> {
        self.imports_in_cycles(|file, used| used.parent() != file.parent())
    }

    /// Describes each import that is part of a cycle, even within a directory.
    #[must_use]
    pub fn cycles_between_files(&self) -> Vec<String> {
        self.imports_in_cycles(|_, _| true)
    }

    fn imports_in_cycles(&self, counts: impl Fn(&Path, &Path) -> bool) -> Vec<String> {
        let mut found = Vec::new();
        for (file, uses) in &self.uses {
            for used in uses.iter().filter(|used| counts(file, used) && self.reaches(used, file)) {
                found.push(format!("{} uses {}, which forms an import cycle", file.display(), used.display()));
            }
        }
        found
    }
}

/// Returns the file that `path` refers to when used in `module`.
fn resolve(path: &str, module: &Module, files: &BTreeMap<Module, PathBuf>) -> PathBuf {
    let mut parts = path.split("::");
    let mut current: Module = Vec::new();
    let mut remaining: Vec<&str> = Vec::new();
    match parts.next() {
        Some("crate") => remaining.extend(parts),
        Some("self") => {
            current.clone_from(module);
            remaining.extend(parts);
        }
        Some("super") => {
            current.clone_from(module);
            current.pop();
            let mut parts = parts.peekable();
            while parts.next_if(|part| *part == "super").is_some() {
                current.pop();
            }
            remaining.extend(parts);
        }
        _ => {}
    }
    for part in remaining {
        let next: Module = current.iter().cloned().chain([part.to_owned()]).collect();
        if !files.contains_key(&next) {
            break;
        }
        current = next;
    }
    files.get(&current).cloned().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(dir: &Path, file: &str, text: &str) {
        let path = dir.join(file);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    #[test]
    fn reexports_of_other_crates_are_not_imports_of_the_root() {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), "lib.rs", "mod a;\npub use a::A;\npub use squall_names as names;\npub struct Root;\n");
        write(dir.path(), "a/mod.rs", "use crate::names::is_label;\n");
        assert_eq!(Graph::read(dir.path()).cycles(), [""; 0]);
        write(dir.path(), "a/mod.rs", "use crate::{Root, names};\n");
        assert_eq!(Graph::read(dir.path()).cycles().len(), 2);
    }

    #[test]
    fn cycles_are_reported_between_directories_only() {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), "lib.rs", "mod a;\nmod b;\n");
        write(dir.path(), "a/mod.rs", "mod one;\nmod two;\nuse one::One;\n");
        write(dir.path(), "a/one.rs", "use super::two::{Two, Other};\n");
        write(dir.path(), "a/two.rs", "use super::one::One;\n// use crate::b::B;\n");
        write(dir.path(), "b/mod.rs", "use crate::a::one::One;\n");
        assert_eq!(Graph::read(dir.path()).cycles(), [""; 0]);
        assert_eq!(Graph::read(dir.path()).cycles_between_files().len(), 2);
        write(dir.path(), "a/two.rs", "pub(in crate::b) fn f() {}\n");
        assert_eq!(Graph::read(dir.path()).cycles(), [""; 0]);
        write(dir.path(), "a/two.rs", "fn f() { crate::b::g() }\n");
        assert_eq!(Graph::read(dir.path()).cycles().len(), 2);
        // Imports in test code are ignored, but imports after the test code count.
        let test = "#[cfg(test)]\nmod tests {\n    use crate::b::B;\n}\n";
        write(dir.path(), "a/two.rs", test);
        assert_eq!(Graph::read(dir.path()).cycles(), [""; 0]);
        write(dir.path(), "a/two.rs", &format!("#[cfg(test)]\nmod other;\n{test}use crate::b::B;\n"));
        assert_eq!(Graph::read(dir.path()).cycles().len(), 2);
    }
}
