//! The files of a client's programs: a copy of the working directory, and a home directory with only a kubeconfig.
//! `kubelet-sim client` confines a program to them.

use std::fs;
use std::net::{SocketAddr, TcpListener};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use squall_client::{ClusterEntry, Kubeconfig};
use squall_cluster::{Cluster, refuse_other_clusters, write_private};
use squall_server::flags::{ClientAccess, ClientFlags};

use super::arm_state::ArmState;

/// The limits for the working directory, which every run copies.
const MAX_BYTES: u64 = 512 << 20;
const MAX_FILES: usize = 50_000;

/// The directory of all workspaces, within that of the cluster.
pub const WORKSPACES: &str = "clients";

/// The files that the programs of one arm share.
pub struct Workspace {
    /// In a branched run, this path is relative, so that each copy of a checkpoint finds its own files.
    base: PathBuf,
    /// The user's working directory.
    dir: PathBuf,
    /// The address in the kubeconfig.
    listen: SocketAddr,
    server: SocketAddr,
    access: ClientAccess,
}

impl Workspace {
    pub fn create(cluster: &Cluster, state: &ArmState) -> anyhow::Result<Self> {
        let options = &state.runner.client_options;
        let (base, dir) = (cluster.dir().join(WORKSPACES).join(&state.name), state.runner.dir.canonicalize()?);
        let home = base.join("home");
        fs::create_dir_all(home.join(".kube")).with_context(|| format!("creating {}", home.display()))?;
        copy_directory(options.files.as_ref().unwrap_or(&dir), &base.canonicalize()?.join("files"))?;
        let admin = Kubeconfig::read(&cluster.client_kubeconfig(state.slot)?)?;
        // The kubeconfig of a simulation names only the first apiserver, and a program cannot move on to another one.
        let server: SocketAddr = match cluster.balancer(state.slot).filter(|_| squall_platform::is_simulated()) {
            Some(balancer) => balancer,
            None => admin.server()?.trim_start_matches("https://").parse()?,
        };
        let endpoints = vec![format!("https://{server}")];
        let entry = ClusterEntry { endpoints, namespace: state.namespace.clone(), ..admin.current()? };
        write_private(&home.join(ClientFlags::KUBECONFIG), Kubeconfig::of(&entry).to_text().as_bytes())?;
        Ok(Self { base, dir, listen: server, server, access: options.access.clone() })
    }

    /// Returns a copy for another arm.
    pub fn copy(&self, cluster: &Cluster, state: &ArmState) -> anyhow::Result<Self> {
        let base = cluster.dir().join(WORKSPACES).join(&state.name);
        copy_except(&self.base, &base, |_| false)?;
        Ok(Self { base, dir: self.dir.clone(), access: self.access.clone(), ..*self })
    }

    /// Returns the flags that run a program.
    pub fn prepare(&mut self, args: &[String]) -> anyhow::Result<ClientFlags> {
        let kubeconfig = self.kubeconfig()?;
        if self.access.sandbox.no_sandbox {
            refuse_other_clusters(args, &self.dir)?;
        }
        if !self.access.sandbox.isolates_network() {
            // On the machine's own network, each program needs a free port. The certificate is valid for any.
            let listen = TcpListener::bind((self.server.ip(), 0))?.local_addr()?;
            let text = squall_server::files::utf8(&kubeconfig)?.replace(&self.listen.to_string(), &listen.to_string());
            write_private(&kubeconfig, text.as_bytes())?;
            self.listen = listen;
        }
        let base = self.base.canonicalize()?;
        Ok(ClientFlags {
            dir: self.dir.clone(),
            copy: base.join("files"),
            home: base.join("home"),
            listen: self.listen,
            server: self.server,
            bridge: None,
            access: self.access.clone(),
            args: args.to_vec(),
        })
    }

    /// Returns the path of the kubeconfig. Fails if that no longer leads to this cluster.
    pub fn kubeconfig(&self) -> anyhow::Result<PathBuf> {
        let path = self.base.canonicalize()?.join("home").join(ClientFlags::KUBECONFIG);
        // The program may have left a FIFO here, or a link anywhere on the way.
        let is_plain = path.canonicalize().is_ok_and(|resolved| resolved == path && path.is_file());
        let kubeconfig = is_plain.then(|| Kubeconfig::read(&path).ok());
        let server = kubeconfig.as_ref().and_then(|read| read.as_ref()?.server().ok()).unwrap_or("no server");
        ensure!(
            server == format!("https://{}", self.listen),
            "the program has changed its kubeconfig, which now names {server}; make it use the current context"
        );
        Ok(path)
    }
}

/// Copies files, links and directories. Leaves out the user's home directory, local clusters, caches with a
/// `CACHEDIR.TAG`, and any directory that contains `to`. If `from` is the home directory, leaves out its hidden entries.
pub fn copy_directory(from: &Path, to: &Path) -> anyhow::Result<()> {
    let home = std::env::home_dir().and_then(|home| home.canonicalize().ok());
    copy_except(from, to, |path| {
        let is_hidden = path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
        home.as_deref() == Some(path)
            || (is_hidden && home.as_deref() == path.parent())
            || path.ends_with(".squall")
            || to.starts_with(path)
            || path.join("CACHEDIR.TAG").exists()
    })
}

/// Copies links, directories, and files with their modification times.
pub fn copy_except(from: &Path, to: &Path, is_left_out: impl Fn(&Path) -> bool) -> anyhow::Result<()> {
    let (mut pending, mut files, mut bytes) = (vec![(from.to_owned(), to.to_owned())], 0, 0);
    while let Some((source, target)) = pending.pop() {
        let mut copy = || -> anyhow::Result<()> {
            let metadata = source.symlink_metadata()?;
            (files, bytes) = (files + 1, bytes + metadata.len());
            if metadata.is_dir() {
                fs::create_dir(&target)?;
                for entry in source.read_dir()? {
                    let entry = entry?;
                    pending
                        .extend((!is_left_out(&entry.path())).then(|| (entry.path(), target.join(entry.file_name()))));
                }
            } else if metadata.is_symlink() {
                symlink(source.read_link()?, &target)?;
            } else if metadata.is_file() && bytes <= MAX_BYTES {
                fs::copy(&source, &target)?;
                fs::File::open(&target)?.set_modified(metadata.modified()?)?;
            }
            Ok(())
        };
        copy().with_context(|| format!("copying {}", source.display()))?;
        ensure!(
            files <= MAX_FILES && bytes <= MAX_BYTES,
            "{} is too large to copy for each run: the limits are {MAX_FILES} files and {} MiB; start in a smaller \
             directory, and name what else the program reads with --allow-path",
            from.display(),
            MAX_BYTES >> 20
        );
    }
    Ok(())
}
