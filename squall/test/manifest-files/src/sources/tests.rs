//! Tests of [`discover`] on directory trees, and the fixtures that the other tests of this module use.

use std::collections::HashSet;
use std::fmt::Display;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::symlink;
use std::path::PathBuf;

use super::{Discovery, Request, Role, walk};
use crate::boundary::Boundary;
use crate::target::{Document, Target};

async fn discover(request: &Request) -> anyhow::Result<Discovery> {
    super::discover(std::slice::from_ref(request), Role::Only).await
}

/// Returns a target with the objects in a text, as if they were in the file `NAME/all.yaml`.
pub fn target(name: &str, text: &str) -> Target {
    let document = |json| Document { json, file: format!("{name}/all.yaml"), ..Document::default() };
    let documents = squall_api::manifest::documents(text).unwrap().into_iter().map(document).collect();
    Target { name: name.to_owned(), namespace: "default".to_owned(), documents, ..Target::default() }
}

/// Parses YAML.
pub fn yaml(text: &str) -> serde_json::Value {
    squall_api::manifest::parse(text).unwrap()
}

/// Files in a temporary directory.
pub struct Tree(tempfile::TempDir);

impl Tree {
    pub fn new(files: &[(&str, &str)]) -> Self {
        let tree = Self(tempfile::tempdir().unwrap());
        for (name, text) in files {
            fs::create_dir_all(tree.path(name).parent().unwrap()).unwrap();
            fs::write(tree.path(name), text).unwrap();
        }
        tree
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn request(&self, paths: &[&str]) -> Request {
        Request {
            paths: paths.iter().map(|path| self.path(path)).collect(),
            boundary: self.boundary(),
            ..Request::default()
        }
    }

    pub fn boundary(&self) -> Boundary {
        Boundary::default().with([self.0.path()])
    }

    /// Removes the temporary directory from the paths in a text.
    pub fn short(&self, text: impl Display) -> String {
        let root = self.0.path().display().to_string();
        text.to_string().replace(&format!("{root}/"), "").replace(&root, ".")
    }

    /// Describes each target as `name: file file`.
    async fn targets(&self, request: &Request) -> Vec<String> {
        let Discovery { targets, .. } = discover(request).await.unwrap();
        let describe = |target: &Target| {
            let mut files: Vec<String> = target.documents.iter().map(|document| self.short(&document.file)).collect();
            files.sort();
            files.dedup();
            format!("{}: {}", self.short(&target.name), files.join(" "))
        };
        targets.iter().map(describe).collect()
    }
}

pub fn deployment(name: &str) -> String {
    deployment_with(name, "")
}

pub fn deployment_with(name: &str, container: &str) -> String {
    format!(
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: {name}}}\nspec:\n  selector: {{matchLabels: {{app: {name}}}}}\n  \
         template:\n    metadata: {{labels: {{app: {name}}}}}\n    spec: {{containers: [{{name: a, image: a, {container}}}]}}\n"
    )
}

pub fn object(kind: &str, name: &str) -> String {
    format!("apiVersion: v1\nkind: {kind}\nmetadata: {{name: {name}}}\n")
}

pub fn service(name: &str) -> String {
    format!("{}spec: {{selector: {{app: {name}}}}}\n", object("Service", name))
}

#[tokio::test]
async fn directories_are_grouped() {
    let web = &deployment("web");
    let api = &deployment("api");
    let web_service = &service("web");
    let settings = &object("ConfigMap", "settings");
    let namespace = &object("Namespace", "shop");
    let configured = &deployment_with("web", "envFrom: [{configMapRef: {name: settings}}]");
    let caller = &deployment_with("web", "env: [{name: API, value: 'http://api'}]");
    let served_api = &format!("{api}---\n{}", service("api"));
    let stateful = web.replace("Deployment", "StatefulSet") + "  serviceName: web\n";
    let bundle = &format!("{web}---\n{web_service}---\n{settings}");
    for (files, expected) in [
        (vec![("a/w.yaml", web), ("b/a.yaml", api)], vec!["a: a/w.yaml", "b: b/a.yaml"]),
        (vec![("a/w.yaml", &stateful), ("b/w.yaml", bundle)], vec!["a: a/w.yaml", "b: b/w.yaml"]),
        (vec![("k/d/w.yaml", web), ("k/s/w.yaml", web_service)], vec!["k: k/d/w.yaml k/s/w.yaml"]),
        (vec![("a/w.yaml", caller), ("b/a.yaml", served_api)], vec![".: a/w.yaml b/a.yaml"]),
        (vec![("k/ns.yaml", namespace), ("k/a/w.yaml", web)], vec!["k: k/a/w.yaml k/ns.yaml"]),
        (
            vec![("deployments/w.yaml", web), ("configmaps/c.yaml", settings)],
            vec![".: configmaps/c.yaml deployments/w.yaml"],
        ),
        (
            vec![("common/c.yaml", settings), ("dev/w.yaml", configured), ("prod/w.yaml", configured)],
            vec!["dev: common/c.yaml dev/w.yaml", "prod: common/c.yaml prod/w.yaml"],
        ),
        (
            vec![
                ("d/dev/w.yaml", web),
                ("d/prod/w.yaml", web),
                ("s/dev/s.yaml", web_service),
                ("s/prod/s.yaml", web_service),
            ],
            vec!["d/dev: d/dev/w.yaml s/dev/s.yaml", "d/prod: d/prod/w.yaml s/prod/s.yaml"],
        ),
        (
            vec![("a/c/c.yaml", settings), ("b/c/c.yaml", settings), ("b/w/w.yaml", configured)],
            vec!["a/c: a/c/c.yaml", "b: b/c/c.yaml b/w/w.yaml"],
        ),
        (vec![("k/copy.yaml", web), ("k/w.yaml", web)], vec!["k: k/copy.yaml k/w.yaml"]),
        (vec![("k/a.yaml", bundle), ("k/ha.yaml", bundle)], vec!["k/a.yaml: k/a.yaml", "k/ha.yaml: k/ha.yaml"]),
    ] {
        let tree = Tree::new(&files.iter().map(|(name, text)| (*name, text.as_str())).collect::<Vec<_>>());
        assert_eq!(tree.targets(&tree.request(&[""])).await, expected);
    }
}

#[tokio::test]
async fn named_files_are_tested_together() {
    let tree = Tree::new(&[("a/w.yaml", &deployment("web")), ("b/a.txt", &deployment("api")), ("values.yaml", "a: b")]);
    for (paths, expected) in [
        (vec!["a/w.yaml", "b/a.txt"], ".: a/w.yaml b/a.txt"),
        (vec!["a", "b/a.txt"], "a: a/w.yaml b/a.txt"),
        (vec!["a", "a/../a/w.yaml"], "a/w.yaml: a/w.yaml"),
        (vec!["values.yaml"], "values.yaml: values.yaml"),
    ] {
        assert_eq!(tree.targets(&tree.request(&paths)).await, [expected]);
    }
    assert!(discover(&tree.request(&["missing"])).await.is_err());
}

#[tokio::test]
async fn ignored_files_are_read_only_if_named() {
    let web = &deployment("web");
    let tree = Tree::new(&[
        (".git/HEAD", ""),
        (".gitignore", "build/*\n*.local.yaml\n"),
        (".k8s/w.yaml", web),
        (".k8s/w.local.yaml", web),
        ("build/w.yaml", web),
        ("node_modules/a/w.yaml", web),
        ("test/data/w.yaml", web),
    ]);
    for (path, expected) in [("", ".k8s: .k8s/w.yaml"), (".k8s", ".k8s: .k8s/w.yaml"), ("build", "build: build/w.yaml")]
    {
        let request = Request { exclude: vec!["test/data".to_owned()], ..tree.request(&[path]) };
        assert_eq!(tree.targets(&request).await, [expected]);
    }
}

#[tokio::test]
async fn symlink_loops_and_pipes_do_not_stop_the_walk() {
    let tree = Tree::new(&[("repo/k8s/w.yaml", &deployment("web")), ("outside/a.yaml", &deployment("api"))]);
    symlink("..", tree.path("repo/k8s/loop")).unwrap();
    symlink("k8s", tree.path("repo/alias")).unwrap();
    symlink("self.yaml", tree.path("repo/self.yaml")).unwrap();
    symlink("../outside", tree.path("repo/linked")).unwrap();
    assert!(std::process::Command::new("mkfifo").arg(tree.path("repo/pipe.yaml")).status().unwrap().success());
    let expected = ["repo/k8s: repo/k8s/w.yaml", "repo/linked: repo/linked/a.yaml"];
    assert_eq!(tree.targets(&tree.request(&["repo"])).await, expected);
}

#[tokio::test]
async fn invalid_document_does_not_hide_the_others() {
    let tree = Tree::new(&[
        ("w.yaml", &format!("{}---\na: b: c\n", object("ConfigMap", "a"))),
        ("package.json", "{}"),
        ("fixed.yaml", &format!("# Written by \"squall test --fixed\".\n{}", deployment("web"))),
        ("template.yaml", &deployment("'{{ name }}'")),
    ]);
    let utf16: Vec<u8> =
        format!("\u{feff}{}", object("Secret", "a")).encode_utf16().flat_map(u16::to_le_bytes).collect();
    fs::write(tree.path("utf16.yaml"), utf16).unwrap();
    let found = discover(&tree.request(&[""])).await.unwrap();
    let fixed = crate::files::FileUse::NoEffect("`squall test --fixed` wrote it");
    assert_eq!(
        [found.files.of(&tree.path("fixed.yaml")), found.files.of(&tree.path("package.json"))],
        [Some(fixed), None]
    );
    assert_eq!(found.skipped.iter().map(|it| tree.short(&it.location)).collect::<Vec<_>>(), ["template.yaml:2"]);
    assert_eq!(found.targets[0].documents.len(), 2);
    assert_eq!(found.targets[0].errors.iter().map(|it| tree.short(&it.location)).collect::<Vec<_>>(), ["w.yaml:5"]);
}

#[test]
fn only_a_chart_at_the_root_of_a_repository_is_walked() {
    let files = ["Chart.yaml", "values.yaml", "templates/a.yaml", "charts/sub/Chart.yaml", "deploy/a.yaml"];
    let tree = Tree::new(&files.map(|name| (name, "")));
    for expected in [vec![], vec!["deploy/a.yaml"]] {
        let found = walk::walk(&tree.request(&[""]), &HashSet::new()).unwrap();
        assert_eq!(found.charts.len(), 1);
        assert_eq!(found.files.iter().map(|file| tree.short(file.path.display())).collect::<Vec<_>>(), expected);
        fs::create_dir_all(tree.path(".git")).unwrap();
    }
}

#[tokio::test]
async fn loopback_url_is_read() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/web.yaml", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
        write!(stream, "HTTP/1.0 200 OK\r\n\r\n{}", deployment("web")).unwrap();
    });
    let found = discover(&Request { paths: vec![PathBuf::from(&url)], ..Request::default() }).await.unwrap();
    assert_eq!(found.targets[0].documents[0].file, url);
}
