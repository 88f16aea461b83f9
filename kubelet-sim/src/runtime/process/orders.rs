//! Builds the launch spec of a real container (command, environment and files), and creates the directories that it
//! mounts.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, Read, Seek, SeekFrom};
use std::net::SocketAddr;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use squall_process::carried::{carrier, is_forbidden};
use squall_proto::squall::cri::v1 as cri;

use super::Wanted;
use super::confinement::Confinement;
use crate::catalogue::{Image, Installed, SEARCH_PATH};
use crate::keeper::open_volume;
use crate::keeper::wire::{FileAccess, Launch, Place, Root, Volume};
use crate::runtime::farewell::LONGEST;
use crate::volumes::bundle::{ACCOUNT, Bundle, Filled, place};
use crate::volumes::places::of_account;

/// The name of the termination message file in the container's private directory.
const MESSAGE: &str = "termination-log";
/// The size of `/dev/shm` (as in containerd), and the default and maximum size of a memory-backed volume.
const SHARED_MEMORY: u64 = 64 << 20;
const IN_MEMORY: u64 = 256 << 20;
const MOST_IN_MEMORY: u64 = 1 << 30;

/// The plan for starting a container.
pub struct Orders {
    /// The launch spec of the main process.
    pub launch: Launch,
    /// The container's private directory.
    pub own: PathBuf,
    /// The directories on disk that the container may write to.
    pub written: Vec<PathBuf>,
}

impl Orders {
    /// Prepares the files of a container and builds its launch spec.
    pub fn of(wanted: &Wanted, settings: &cri::Process, confinement: &Confinement) -> io::Result<Self> {
        let Wanted { request, program, project, places, .. } = wanted;
        let is_in_room = *confinement == Confinement::Namespaces;
        if program.root.is_some() && !is_in_room {
            return Err(io::Error::other("an image with a `root` needs namespaces"));
        }
        let bundle = match Bundle::read(&places.bundle(&request.pod_uid, &request.name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Bundle::default(),
            read => read?,
        };
        let own = std::path::absolute(places.own(&request.pod_uid, &wanted.id))?;
        fs::create_dir_all(&own).and_then(|()| fs::write(own.join(MESSAGE), ""))?;
        let volumes = volumes(wanted, &bundle, &own)?;
        let is_written = |volume: &&Volume| !volume.is_read_only && (volume.memory.is_none() || !is_in_room);
        let mounted_path = |volume: &Volume| match confinement {
            Confinement::Namespaces | Confinement::Landlock { .. } => resolve_links(volume).map(|real| real.folder),
            Confinement::Unconfined => Ok(volume.folder.join(&volume.inside)),
        };
        let mut written = volumes.iter().filter(is_written).map(mounted_path).collect::<io::Result<Vec<_>>>()?;
        written.sort();
        written.dedup_by(|inner, outer| inner.starts_with(outer));
        let asked = Some(PathBuf::from(&bundle.working_folder)).filter(|folder| folder.is_absolute());
        let mut told = told(wanted, settings, confinement);
        let (place, folder) = if is_in_room {
            let texts = [
                ("/etc/hosts", wanted.network.pod().hosts_file(&settings.host_name)),
                ("/etc/hostname", format!("{}\n", settings.host_name)),
                ("/etc/resolv.conf", settings.resolver.clone()),
            ];
            let root = Root {
                base: program.root.clone(),
                given: program.files.clone(),
                hidden: project.hidden.clone(),
                volumes,
                texts: texts.map(|(path, text)| (path.to_owned(), text)).into(),
                is_read_only: bundle.is_read_only,
                user: (settings.user, settings.group),
            };
            (Place::New(root), asked.or_else(|| program.workdir.clone()).unwrap_or_else(|| "/".into()))
        } else {
            let (root, temporary) = (own.join("root"), own.join("tmp"));
            fs::create_dir_all(&temporary)?;
            let directories = [("HOME", &root), ("POD_ROOT", &root), ("TMPDIR", &temporary)];
            told.extend(directories.map(|(name, path)| (name.to_owned(), path.display().to_string())));
            // Do not make the whole private directory writable: the program could replace its termination message with
            // a link, which the runtime would follow.
            let writable = vec![root.clone(), temporary];
            written.extend(writable.clone());
            let place = if *confinement == Confinement::Unconfined {
                link(&root, volumes)?;
                Place::Plain
            } else {
                link(&root, volumes.iter().map(resolve_links).collect::<io::Result<_>>()?)?;
                let readable = program.files.iter().cloned().chain(project.readable_directory().map(Path::to_owned));
                let hidden = project.hidden.clone();
                Place::Landlock(FileAccess { readable: readable.collect(), hidden, writable, volumes })
            };
            (place, program.workdir.clone().unwrap_or(root))
        };
        told.extend(program.env.clone());
        told.extend(request.environment.iter().map(|variable| (variable.name.clone(), variable.value.clone())));
        let (words, environment) = (words(program, request), told.into_iter().collect());
        Ok(Self { launch: Launch { words, environment, folder, is_terminal: settings.tty, place }, own, written })
    }
}

/// Returns the command line. As in Kubernetes, `command` replaces the entry point and its arguments, and `args`
/// replaces the arguments. A command with the same file name as the program refers to the program, whatever its path in
/// the real image.
fn words(program: &Installed, request: &cri::StartContainerRequest) -> Vec<String> {
    let Some((first, rest)) = request.command.split_first() else {
        return [&program.command[..], if request.args.is_empty() { &program.args } else { &request.args }].concat();
    };
    let is_meant = |own: &&String| program.root.is_none() && Path::new(own).file_name() == Path::new(first).file_name();
    let first = program.command.first().filter(is_meant).unwrap_or(first);
    [std::slice::from_ref(first), rest, &request.args].concat()
}

/// Returns the default environment variables, which the image and the pod may override.
fn told(wanted: &Wanted, settings: &cri::Process, confinement: &Confinement) -> BTreeMap<String, String> {
    let is_in_room = *confinement == Confinement::Namespaces;
    let declared = wanted.request.ports.first().and_then(|port| u16::try_from(*port).ok());
    let address = SocketAddr::new(wanted.network.pod().address, declared.unwrap_or(Image::USUAL_PORT));
    let port = carrier(address).filter(|_| !is_in_room && is_forbidden(address)).unwrap_or(address).port();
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

/// Returns the mounts of a container: the standard ones, followed by its own volumes, which may hide them.
fn volumes(wanted: &Wanted, bundle: &Bundle, own: &Path) -> io::Result<Vec<Volume>> {
    let (places, uid) = (&wanted.places, &wanted.request.pod_uid);
    let whole = |folder: PathBuf, at: &str| Volume { folder, at: place(at), ..Volume::default() };
    let mut all = vec![Volume { memory: Some(SHARED_MEMORY), ..whole(places.pod(uid).join("shm"), "/dev/shm") }];
    let message = Volume { inside: MESSAGE.to_owned(), ..whole(own.to_owned(), &wanted.request.message_path) };
    let account = Volume { is_read_only: true, ..whole(places.path(&of_account(uid)), ACCOUNT) };
    all.extend([message, account].into_iter().filter(|volume| !volume.at.is_empty() && volume.folder.exists()));
    for mount in &bundle.mounts {
        // A small volume is also kept in memory, so its size limit can be enforced.
        let memory = match (mount.is_in_memory && mount.filled == Filled::Containers, mount.bytes) {
            (true, bytes) => Some(bytes.map_or(IN_MEMORY, |bytes| bytes.min(MOST_IN_MEMORY))),
            (false, bytes) => bytes.filter(|bytes| *bytes <= IN_MEMORY),
        };
        let (inside, is_file, is_read_only) = (mount.inside.clone(), mount.is_file, mount.is_read_only);
        all.push(Volume { inside, is_file, is_read_only, memory, ..whole(places.path(&mount.folder), &mount.at) });
    }
    for volume in &mut all {
        volume.folder = std::path::absolute(&volume.folder)?;
        if !volume.folder.exists() {
            fs::create_dir_all(&volume.folder)?;
            fs::set_permissions(&volume.folder, Permissions::from_mode(0o777))?;
        }
    }
    Ok(all)
}

/// Returns a volume with the real path of its mounted part, so that a `subPath` that is a link stays inside the volume.
fn resolve_links(volume: &Volume) -> io::Result<Volume> {
    let part = open_volume(volume)
        .map_err(|error| io::Error::other(format!("opening the volume at {}: {error}", volume.at)))?;
    let path = fs::read_link(format!("/proc/self/fd/{}", part.as_raw_fd()))?;
    Ok(Volume { folder: path, inside: String::new(), ..volume.clone() })
}

/// Creates a directory with symbolic links at the paths where a container would mount its volumes.
fn link(root: &Path, mut volumes: Vec<Volume>) -> io::Result<()> {
    fs::create_dir_all(root.join("run")).and_then(|()| fs::create_dir_all(root.join("var")))?;
    symlink("../run", root.join("var/run"))?;
    // Link the deepest volumes first. An outer volume is then skipped, because its path already exists.
    volumes.sort_by_key(|volume| std::cmp::Reverse(volume.at.len()));
    for volume in volumes {
        let at = root.join(volume.at.trim_start_matches('/'));
        // Joining an empty path would add a slash, which the path of a file must not have.
        let from = if volume.inside.is_empty() { volume.folder } else { volume.folder.join(&volume.inside) };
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

/// Reads the end of the termination message in a container's private directory.
pub fn message(own: &Path) -> io::Result<String> {
    let (mut file, mut bytes) = (File::open(own.join(MESSAGE))?, Vec::new());
    let longest = u64::try_from(LONGEST).unwrap_or(u64::MAX);
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(longest)))?;
    file.take(longest).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_and_args_replace_what_they_do_in_kubernetes() {
        let split = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let program = Installed { command: split("/home/me/web serve"), args: split("-v"), ..Installed::default() };
        for (command, args, expected) in [
            ("", "", "/home/me/web serve -v"),
            ("", "-q", "/home/me/web serve -q"),
            ("sh -c", "", "sh -c"),
            ("sh -c", "true", "sh -c true"),
            ("/app/web migrate", "-q", "/home/me/web migrate -q"),
        ] {
            let request =
                cri::StartContainerRequest { command: split(command), args: split(args), ..Default::default() };
            assert_eq!(words(&program, &request).join(" "), expected);
        }
    }
}
