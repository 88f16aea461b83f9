//! Builds the launch spec of a real container (command, environment and files), and creates the directories that it
//! mounts.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, Read, Seek, SeekFrom};
use std::net::SocketAddr;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use squall_proto::squall::cri::v1 as cri;
use squall_sandbox::open_volume;
use squall_sandbox::wire::{FileAccess, Isolation, Launch, Root, Volume};
use squall_server::privileged_ports::{fallback, is_forbidden};
use squall_sim_shell::network::PodNetwork;
use squall_sim_shell::volumes::bundle::{Bundle, FilledBy, SERVICE_ACCOUNT_DIR, canonical_mount_path};
use squall_sim_shell::volumes::paths::service_account_dir;

use super::ProcessSpec;
use super::confinement::Confinement;
use crate::catalog::{Image, ResolvedProcess, SEARCH_PATH};
use crate::runtime::termination_message::MAX_MESSAGE_BYTES;

/// The name of the termination message file in the container's private directory.
const MESSAGE_FILE: &str = "termination-log";
/// The size of `/dev/shm`, as in containerd. The next two constants are the default and the maximum size of a
/// memory-backed volume.
const SHM_BYTES: u64 = 64 << 20;
const DEFAULT_TMPFS_BYTES: u64 = 256 << 20;
const MAX_TMPFS_BYTES: u64 = 1 << 30;

/// The plan for starting a container.
pub struct LaunchPlan {
    /// The launch spec of the main process.
    pub launch: Launch,
    /// The container's private directory.
    pub private_dir: PathBuf,
    /// The directories on disk that the container may write to.
    pub writable_dirs: Vec<PathBuf>,
}

impl LaunchPlan {
    /// Prepares the files of a container and builds its launch spec.
    pub fn prepare(spec: &ProcessSpec, settings: &cri::Process, confinement: &Confinement) -> io::Result<Self> {
        let ProcessSpec { request, program, project, paths, .. } = spec;
        let has_namespaces = *confinement == Confinement::Namespaces;
        if program.root.is_some() && !has_namespaces {
            return Err(io::Error::other("an image with a `root` needs namespaces"));
        }
        let bundle = match Bundle::read(&paths.bundle(&request.pod_uid, &request.name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Bundle::default(),
            read => read?,
        };
        let private_dir = std::path::absolute(paths.private_dir(&request.pod_uid, &spec.id))?;
        fs::create_dir_all(&private_dir).and_then(|()| fs::write(private_dir.join(MESSAGE_FILE), ""))?;
        let volumes = volumes(spec, &bundle, &private_dir)?;
        let is_writable = |volume: &&Volume| !volume.is_read_only && (volume.memory.is_none() || !has_namespaces);
        let mounted_path = |volume: &Volume| match confinement {
            Confinement::Namespaces | Confinement::Landlock { .. } => resolve_links(volume).map(|real| real.dir),
            Confinement::Unconfined => Ok(volume.dir.join(&volume.sub_path)),
        };
        let mut writable_dirs = volumes.iter().filter(is_writable).map(mounted_path).collect::<io::Result<Vec<_>>>()?;
        writable_dirs.sort();
        writable_dirs.dedup_by(|inner, outer| inner.starts_with(outer));
        let working_dir = Some(PathBuf::from(&bundle.working_dir)).filter(|dir| dir.is_absolute());
        let mut variables = default_variables(spec, settings, confinement);
        let (isolation, dir) = if has_namespaces {
            let texts = [
                ("/etc/hosts", spec.network.pod().hosts_file(&settings.host_name)),
                ("/etc/hostname", format!("{}\n", settings.host_name)),
                ("/etc/resolv.conf", settings.resolver.clone()),
            ];
            let root = Root {
                base: program.root.clone(),
                host_paths: program.files.clone(),
                hidden: project.hidden.clone(),
                volumes,
                texts: texts.map(|(path, text)| (path.to_owned(), text)).into(),
                is_read_only: bundle.is_read_only,
                user: (settings.user, settings.group),
            };
            (
                Isolation::NewContainer(root),
                working_dir.or_else(|| program.workdir.clone()).unwrap_or_else(|| "/".into()),
            )
        } else {
            let root = private_dir.join("root");
            let temporary = private_dir.join("tmp");
            fs::create_dir_all(&temporary)?;
            let directories = [("HOME", &root), ("POD_ROOT", &root), ("TMPDIR", &temporary)];
            variables.extend(directories.map(|(name, path)| (name.to_owned(), path.display().to_string())));
            // Do not make the whole private directory writable: the program could replace its termination message file
            // with a symbolic link, which the runtime would follow.
            let writable = vec![root.clone(), temporary];
            writable_dirs.extend(writable.clone());
            let isolation = if *confinement == Confinement::Unconfined {
                link_volumes(&root, volumes)?;
                Isolation::Plain
            } else {
                link_volumes(&root, volumes.iter().map(resolve_links).collect::<io::Result<_>>()?)?;
                let readable = program.files.iter().cloned().chain(project.readable_directory().map(Path::to_owned));
                let hidden = project.hidden.clone();
                Isolation::Landlock(FileAccess { readable: readable.collect(), hidden, writable, volumes })
            };
            (isolation, program.workdir.clone().unwrap_or(root))
        };
        variables.extend(program.env.clone());
        variables.extend(request.environment.iter().map(|variable| (variable.name.clone(), variable.value.clone())));
        let args = command_line(program, request);
        let environment = variables.into_iter().collect();
        Ok(Self {
            launch: Launch { args, environment, dir, is_terminal: settings.tty, isolation },
            private_dir,
            writable_dirs,
        })
    }
}

/// Returns the command line. As in Kubernetes, `command` replaces the entry point and its arguments, and `args`
/// replaces only the arguments.
///
/// A `command` with the same file name as the host program runs that program. For example, `/app/web` in a manifest
/// runs `/home/me/web`.
fn command_line(program: &ResolvedProcess, request: &cri::StartContainerRequest) -> Vec<String> {
    let Some((first, rest)) = request.command.split_first() else {
        return [&program.command[..], if request.args.is_empty() { &program.args } else { &request.args }].concat();
    };
    let has_same_name = |entry_point: &&String| {
        program.root.is_none() && Path::new(entry_point).file_name() == Path::new(first).file_name()
    };
    let first = program.command.first().filter(has_same_name).unwrap_or(first);
    [std::slice::from_ref(first), rest, &request.args].concat()
}

/// Returns the default environment variables, which the image and the pod may override.
fn default_variables(
    spec: &ProcessSpec,
    settings: &cri::Process,
    confinement: &Confinement,
) -> BTreeMap<String, String> {
    let has_namespaces = *confinement == Confinement::Namespaces;
    let declared = spec.request.ports.first().and_then(|port| u16::try_from(*port).ok());
    let address = SocketAddr::new(spec.network.pod().address, declared.unwrap_or(Image::DEFAULT_PORT));
    let port = fallback(address).filter(|_| !has_namespaces && is_forbidden(address)).unwrap_or(address).port();
    let path = std::env::var("PATH").ok().filter(|_| *confinement == Confinement::Unconfined);
    let all = [
        ("PATH", path.unwrap_or_else(|| SEARCH_PATH.to_owned())),
        ("HOME", if settings.user == 0 { "/root" } else { "/" }.to_owned()),
        ("HOSTNAME", settings.host_name.clone()),
        ("POD_IP", address.ip().to_string()),
        ("PORT", port.to_string()),
    ];
    let terminal = settings.tty.then(|| ("TERM", "xterm".to_owned()));
    all.into_iter().chain(terminal).map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Returns the mounts of a container: the standard mounts, followed by the container's volumes. A volume may be mounted
/// over a standard mount.
fn volumes(spec: &ProcessSpec, bundle: &Bundle, private_dir: &Path) -> io::Result<Vec<Volume>> {
    let paths = &spec.paths;
    let uid = &spec.request.pod_uid;
    let volume_at = |dir: PathBuf, at: &str| Volume { dir, mount_path: canonical_mount_path(at), ..Volume::default() };
    let mut all = vec![Volume { memory: Some(SHM_BYTES), ..volume_at(paths.pod(uid).join("shm"), "/dev/shm") }];
    let message =
        Volume { sub_path: MESSAGE_FILE.to_owned(), ..volume_at(private_dir.to_owned(), &spec.request.message_path) };
    let account =
        Volume { is_read_only: true, ..volume_at(paths.path(&service_account_dir(uid)), SERVICE_ACCOUNT_DIR) };
    all.extend([message, account].into_iter().filter(|volume| !volume.mount_path.is_empty() && volume.dir.exists()));
    for mount in &bundle.mounts {
        // A volume with a small size limit is kept in memory even if it does not ask for that, because tmpfs can
        // enforce the limit.
        let memory = match (mount.is_in_memory && mount.filled_by == FilledBy::Containers, mount.bytes) {
            (true, bytes) => Some(bytes.map_or(DEFAULT_TMPFS_BYTES, |bytes| bytes.min(MAX_TMPFS_BYTES))),
            (false, bytes) => bytes.filter(|bytes| *bytes <= DEFAULT_TMPFS_BYTES),
        };
        let sub_path = mount.sub_path.clone();
        let is_file = mount.is_file;
        let is_read_only = mount.is_read_only;
        all.push(Volume { sub_path, is_file, is_read_only, memory, ..volume_at(paths.path(&mount.dir), &mount.at) });
    }
    for volume in &mut all {
        volume.dir = std::path::absolute(&volume.dir)?;
        if !volume.dir.exists() {
            fs::create_dir_all(&volume.dir)?;
            fs::set_permissions(&volume.dir, Permissions::from_mode(0o777))?;
        }
    }
    Ok(all)
}

/// Returns a copy of `volume` whose `dir` is the real path of the mounted file or directory. A `subPath` that is a
/// symbolic link is resolved within the volume, so it cannot escape.
fn resolve_links(volume: &Volume) -> io::Result<Volume> {
    let part = open_volume(volume)
        .map_err(|error| io::Error::other(format!("opening the volume at {}: {error}", volume.mount_path)))?;
    let path = fs::read_link(format!("/proc/self/fd/{}", part.as_raw_fd()))?;
    Ok(Volume { dir: path, sub_path: String::new(), ..volume.clone() })
}

/// Creates a directory with symbolic links at the paths where a container would mount its volumes.
fn link_volumes(root: &Path, mut volumes: Vec<Volume>) -> io::Result<()> {
    fs::create_dir_all(root.join("run")).and_then(|()| fs::create_dir_all(root.join("var")))?;
    symlink("../run", root.join("var/run"))?;
    // Link the deepest volumes first. An outer volume is then skipped, because its path already exists.
    volumes.sort_by_key(|volume| std::cmp::Reverse(volume.mount_path.len()));
    for volume in volumes {
        let at = root.join(volume.mount_path.trim_start_matches('/'));
        // Joining an empty path would add a trailing slash, which is invalid if the volume is a single file.
        let from = if volume.sub_path.is_empty() { volume.dir } else { volume.dir.join(&volume.sub_path) };
        if !at.exists() {
            [at.parent(), Some(from.as_path()).filter(|from| !from.exists())]
                .into_iter()
                .flatten()
                .try_for_each(fs::create_dir_all)?;
            symlink(from, at)?;
        }
    }
    Ok(())
}

/// Reads the termination message from a container's private directory. Only the end of a long message is returned.
pub fn read_termination_message(private_dir: &Path) -> io::Result<String> {
    let mut file = File::open(private_dir.join(MESSAGE_FILE))?;
    let mut bytes = Vec::new();
    let max_bytes = u64::try_from(MAX_MESSAGE_BYTES).unwrap_or(u64::MAX);
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(max_bytes)))?;
    file.take(max_bytes).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_and_args_override_entry_point() {
        let split = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let program =
            ResolvedProcess { command: split("/home/me/web serve"), args: split("-v"), ..ResolvedProcess::default() };
        for (command, args, expected) in [
            ("", "", "/home/me/web serve -v"),
            ("", "-q", "/home/me/web serve -q"),
            ("sh -c", "", "sh -c"),
            ("sh -c", "true", "sh -c true"),
            ("/app/web migrate", "-q", "/home/me/web migrate -q"),
        ] {
            let request =
                cri::StartContainerRequest { command: split(command), args: split(args), ..Default::default() };
            assert_eq!(command_line(&program, &request).join(" "), expected);
        }
    }
}
