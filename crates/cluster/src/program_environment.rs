//! Keeps a user's program, such as a controller, away from the user's other clusters.
//!
//! The program keeps the user's files, so that it can be built as it starts. It loses every default that leads to a
//! cluster: the home directory, and the variables that name a server or a kubeconfig. It therefore finds its own
//! cluster, and these checks are the only protection if the user has turned off the isolation of its network.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use anyhow::{Context, bail};
use squall_api::manifest;
use squall_client::files;

/// The prefixes of the variables from which client libraries, kubectl, Helm, Terraform and Ansible take a cluster. One of
/// them, `KUBERNETES_SERVICE_HOST`, enables the service account of the pod in which Squall runs.
const CLUSTER_PREFIXES: [&str; 5] = ["KUBERNETES_", "KUBECONFIG", "KUBE_", "HELM_KUBE", "K8S_AUTH_"];
/// The flags with which controllers and Helm take the address of an apiserver. Only kubectl's `--server` is known to mean
/// the same.
const SERVER_FLAGS: [&str; 3] = ["--master", "-master", "--kube-apiserver"];
/// Like the home directory, the directory in this variable has the logins of tools.
const CONFIG_HOME: &str = "XDG_CONFIG_HOME";
/// The variables that lead toolchains to their packages and caches, with their defaults in the home directory.
const TOOLCHAIN_DIRECTORIES: [(&str, &str); 9] = [
    ("XDG_CACHE_HOME", ".cache"),
    ("XDG_DATA_HOME", ".local/share"),
    ("CARGO_HOME", ".cargo"),
    ("RUSTUP_HOME", ".rustup"),
    ("GOPATH", "go"),
    ("PYTHONUSERBASE", ".local"),
    ("npm_config_cache", ".npm"),
    ("NUGET_PACKAGES", ".nuget/packages"),
    ("ASDF_DATA_DIR", ".asdf"),
];
/// A larger file is not examined, because it is hardly a kubeconfig.
const MAX_KUBECONFIG_BYTES: u64 = 4 << 20;

/// Environment variables by name.
pub type Variables = BTreeMap<OsString, OsString>;

/// Checks a program's command line. `dir` is the program's working directory.
///
/// # Errors
/// Fails if a word names a kubeconfig file, or a flag names an apiserver.
pub fn refuse_other_clusters(words: &[String], dir: &Path) -> anyhow::Result<()> {
    // A word may be a flag with its value, a list of paths, or the script of a shell.
    let is_separator = |letter: char| letter.is_whitespace() || "=:,;'\"".contains(letter);
    let tokens = Vec::from_iter(words.iter().flat_map(|word| word.split(is_separator)).filter(|it| !it.is_empty()));
    let has_kubectl = tokens.iter().any(|token| Path::new(token).ends_with("kubectl"));
    let is_server_flag = |flag| SERVER_FLAGS.contains(&flag) || (has_kubectl && matches!(flag, "--server" | "-s"));
    if let Some([flag, _]) = tokens.array_windows().find(|[flag, url]| is_server_flag(*flag) && url.starts_with("http"))
    {
        bail!("{flag} names another cluster, which the program must not reach; omit the flag");
    }
    let mut paths = words.iter().flat_map(|word| {
        let value = word.split_once('=').map_or(word.as_str(), |(_, value)| value);
        [word.as_str(), value].into_iter().chain(word.split(is_separator))
    });
    match paths.find(|path| is_kubeconfig(&dir.join(path))) {
        Some(path) => bail!(
            "{path} is the kubeconfig of another cluster, which the program must not reach; pass '$KUBECONFIG' in \
             single quotes instead"
        ),
        None => Ok(()),
    }
}

/// Creates a home directory that has only `kubeconfig`, and returns what a program with that home inherits.
pub fn prepare(home: &Path, kubeconfig: &Path) -> anyhow::Result<Variables> {
    let link = home.join(".kube/config");
    // A program that is restarted keeps its home. If the old link stays, creating the new one reports that.
    fs::remove_file(&link).ok();
    let created = fs::create_dir_all(home.join(".kube")).and_then(|()| symlink(kubeconfig, &link));
    created.with_context(|| format!("creating {}", link.display()))?;
    let mut variables = inherited(std::env::vars_os().collect(), std::env::home_dir().as_deref());
    variables.insert("HOME".into(), home.into());
    Ok(variables)
}

/// Removes the variables that lead to a cluster, and adds those that replace the user's home for toolchains.
fn inherited(mut variables: Variables, user_home: Option<&Path>) -> Variables {
    let config_home = variables.remove(&OsString::from(CONFIG_HOME));
    variables.retain(|name, value| {
        !CLUSTER_PREFIXES.iter().any(|prefix| name.as_encoded_bytes().starts_with(prefix.as_bytes()))
            && !std::env::split_paths(value).any(|path| is_kubeconfig(&path))
    });
    let Some(user_home) = user_home else { return variables };
    let go_file = config_home.map_or_else(|| user_home.join(".config"), Into::into).join("go/env");
    // A variable would override what `go env -w` has written to this file.
    let go_settings = files::text(variables.entry("GOENV".into()).or_insert(go_file.into())).unwrap_or_default();
    for (name, default) in TOOLCHAIN_DIRECTORIES {
        if !go_settings.lines().any(|line| line.split('=').next() == Some(name)) {
            variables.entry(name.into()).or_insert_with(|| user_home.join(default).into());
        }
    }
    variables
}

fn is_kubeconfig(path: &Path) -> bool {
    let is_small_file = path.metadata().is_ok_and(|it| it.is_file() && it.len() <= MAX_KUBECONFIG_BYTES);
    let text = is_small_file.then(|| files::text(path).ok()).flatten().filter(|text| text.contains("clusters"));
    let config = text.and_then(|text| manifest::parse(&text).ok());
    config.is_some_and(|config| config["clusters"][0]["cluster"]["server"].is_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    const KUBECONFIG: &str = "clusters: [{name: prod, cluster: {server: 'https://127.0.0.1:1'}}]";

    #[test]
    fn kubeconfig_is_refused_in_any_place_of_a_word() {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in [("prod", KUBECONFIG), ("my prod", KUBECONFIG), ("settings", "clusters: [a]")] {
            fs::write(dir.path().join(name), text).unwrap();
        }
        let is_refused = |word: &str| refuse_other_clusters(&[word.to_owned()], dir.path()).is_err();
        let absolute = format!("-kubeconfig={}/prod", dir.path().display());
        for word in ["prod", &absolute, "--config=my prod", "KUBECONFIG=a:prod", "exec ./run --kubeconfig 'prod'"] {
            assert!(is_refused(word), "{word}");
        }
        for word in ["", ".", "settings", "--kubeconfig=$KUBECONFIG", "/dev/zero", "/bin/sh", "production"] {
            assert!(!is_refused(word), "{word}");
        }
    }

    #[test]
    fn flag_with_an_apiserver_is_refused() {
        for (line, is_refused) in [
            ("./manager --master=http://127.0.0.1:1", true),
            ("helm list --kube-apiserver https://127.0.0.1:1", true),
            ("/bin/kubectl --server https://127.0.0.1:1 get pods", true),
            ("kubectl -s http://127.0.0.1:1 get pods", true),
            ("./manager --server http://127.0.0.1:1 --master db-0", false),
        ] {
            let words = Vec::from_iter(line.split(' ').map(str::to_owned));
            assert_eq!(refuse_other_clusters(&words, Path::new("/")).is_err(), is_refused, "{line}");
        }
    }

    #[test]
    fn program_inherits_toolchains_but_no_cluster() {
        let home = tempfile::tempdir().unwrap();
        let path = |name: &str| home.path().join(name).display().to_string();
        fs::write(path("prod"), KUBECONFIG).unwrap();
        let removed = ["KUBERNETES_SERVICE_HOST", "KUBERNETES_MASTER", "HELM_KUBEAPISERVER", "KUBE_HOST", CONFIG_HOME];
        let kept = ["PATH", "KUBEBUILDER_ASSETS", "CARGO_HOME"];
        let given = removed.iter().chain(&kept).map(|name| (name.into(), path("given").into()));
        let given: Variables = given.chain([("MY_CLUSTER".into(), path("prod").into())]).collect();
        let value = |name: &str| inherited(given.clone(), Some(home.path())).remove(&OsString::from(name));
        for name in removed.into_iter().chain(["MY_CLUSTER"]) {
            assert_eq!(value(name), None, "{name}");
        }
        for name in kept {
            assert_eq!(value(name), Some(path("given").into()), "{name}");
        }
        assert_eq!(value("GOPATH"), Some(path("go").into()));
        fs::create_dir_all(path("given/go")).unwrap();
        fs::write(path("given/go/env"), "GOPATH=/elsewhere\n").unwrap();
        assert_eq!((value("GOPATH"), value("GOENV")), (None, Some(path("given/go/env").into())));
    }
}
