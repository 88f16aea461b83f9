//! Builds the launch spec of a real container, for the confinement that is in force.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use squall_proto::squall::cri::v1 as cri;
use squall_sandbox::wire::{Base, FileAccess, Identity, Isolation, Launch, Root, UserMapping, Volume};
use squall_sim_shell::network::PodNetwork;
use squall_sim_shell::volumes::bundle::Bundle;

use super::confinement::Confinement;
use super::invocation::{Invocation, default_variables};
use super::supervisor::Supervisor;
use super::{ProcessSpec, Program, mounts};
use crate::catalog::{LinkedFiles, StopSignal};
use crate::runtime::limits::cgroup_limits;

/// The plan for starting a container.
pub struct LaunchPlan {
    /// The launch spec of the main process.
    pub launch: Launch,
    /// The container's private directory.
    pub private_dir: PathBuf,
    /// The directories on disk that the container may write to.
    pub writable: Vec<Volume>,
    pub stop_signal: StopSignal,
    /// Messages about behavior that differs from Kubernetes.
    pub warnings: Vec<String>,
}

/// The part of a plan that depends on the confinement.
struct Placement {
    isolation: Isolation,
    /// The working directory, if the container's own cannot be used.
    dir: Option<PathBuf>,
    /// Further default environment variables.
    variables: BTreeMap<String, String>,
    writable: Vec<Volume>,
    warning: Option<String>,
}

impl LaunchPlan {
    /// Prepares the files of a container and builds its launch spec.
    pub fn prepare(
        spec: &ProcessSpec,
        settings: &cri::Process,
        bundle: &Bundle,
        supervisor: &Supervisor,
    ) -> io::Result<Self> {
        let Invocation { args, variables, dir, account, stop_signal, mut warnings } =
            Invocation::new(spec, settings, bundle, supervisor)?;
        let confinement = &supervisor.confinement;
        let private_dir = mounts::create_private_dir(spec)?;
        let placement = match confinement {
            Confinement::Namespaces => in_container(spec, settings, bundle, account.identity, &private_dir)?,
            Confinement::Landlock { .. } | Confinement::Unconfined => on_host(spec, bundle, confinement, &private_dir)?,
        };
        if matches!(spec.program, Program::Host(_)) {
            warnings.push(confinement.describe());
        }
        warnings.extend(placement.warning);
        let mut environment = default_variables(spec, settings, confinement);
        environment.insert("HOME".to_owned(), account.home);
        environment.extend(placement.variables.into_iter().chain(variables));
        let launch = Launch {
            args,
            environment: environment.into_iter().collect(),
            dir: placement.dir.unwrap_or(dir),
            is_terminal: settings.tty,
            has_input: spec.request.stdin,
            isolation: placement.isolation,
        };
        Ok(Self { launch, private_dir, writable: placement.writable, stop_signal, warnings })
    }
}

fn in_container(
    spec: &ProcessSpec,
    settings: &cri::Process,
    bundle: &Bundle,
    identity: Identity,
    private_dir: &Path,
) -> io::Result<Placement> {
    let texts = [
        ("/etc/hosts", spec.network.pod().hosts_file(&settings.host_name)),
        ("/etc/hostname", format!("{}\n", settings.host_name)),
        ("/etc/resolv.conf", settings.resolver.clone()),
    ];
    let resources = cgroup_limits(spec.request.resources.unwrap_or_default());
    let limits_dir = private_dir.join(mounts::LIMITS_DIR);
    squall_sandbox::write_limits(&limits_dir, resources)?;
    let mut root = Root {
        volumes: mounts::volumes(spec, bundle, private_dir)?,
        texts: texts.map(|(path, text)| (path.to_owned(), text)).into(),
        is_read_only: bundle.is_read_only,
        resources,
        limits_dir: Some(limits_dir),
        ..Root::default()
    };
    let mut warning = None;
    match &spec.program {
        Program::Host(program) => {
            let files = LinkedFiles::find(&program.files, &spec.project);
            warning = files.warning();
            root.base = program.root.clone().map_or(Base::Host, Base::Directory);
            root.host_paths = files.readable;
            root.hidden.clone_from(&spec.project.hidden);
        }
        Program::Image(real) => {
            root.base = Base::Image(real.image.root().to_owned());
            root.image_volumes = mounts::image_volumes(&real.image.config().volumes, &root.volumes, private_dir)?;
            if identity.mapping == UserMapping::Range {
                let owners = real.owners()?;
                root.owners.clone_from(&owners.files);
                warning.clone_from(&owners.warning);
            }
        }
    }
    let all = root.volumes.iter().chain(&root.image_volumes);
    // Leave out the termination message: it is a single file, whose size is limited.
    let is_on_disk = |volume: &&Volume| volume.memory.is_none() && volume.dir != private_dir;
    let writable = all.filter(is_on_disk).filter(|volume| !volume.is_read_only).cloned().collect();
    let isolation = Isolation::NewContainer(Box::new(root), identity);
    Ok(Placement { isolation, dir: None, variables: BTreeMap::new(), writable, warning })
}

fn on_host(
    spec: &ProcessSpec,
    bundle: &Bundle,
    confinement: &Confinement,
    private_dir: &Path,
) -> io::Result<Placement> {
    let program = match &spec.program {
        Program::Host(program) if program.root.is_none() => program,
        Program::Host(_) | Program::Image(_) => {
            return Err(io::Error::other("an image with a `root` needs namespaces"));
        }
    };
    let volumes = mounts::volumes(spec, bundle, private_dir)?;
    let root = private_dir.join("root");
    let temporary = private_dir.join("tmp");
    fs::create_dir_all(&temporary)?;
    let directories = [("HOME", &root), ("POD_ROOT", &root), ("TMPDIR", &temporary)];
    let variables = directories.map(|(name, path)| (name.to_owned(), path.display().to_string())).into();
    // Do not make the whole private directory writable: the program could replace its termination message file
    // with a symbolic link, which the runtime would follow.
    let own_dirs = vec![root.clone(), temporary];
    let mut writable: Vec<Volume> = volumes.iter().filter(|volume| !volume.is_read_only).cloned().collect();
    writable.extend(own_dirs.iter().map(|dir| Volume { dir: dir.clone(), ..Volume::default() }));
    let (isolation, warning) = if *confinement == Confinement::Unconfined {
        mounts::link_volumes(&root, volumes)?;
        (Isolation::Plain, None)
    } else {
        mounts::link_volumes(&root, volumes.iter().map(mounts::resolve_links).collect::<io::Result<_>>()?)?;
        let listed = program.files.iter().cloned().chain(spec.project.readable_directory().map(Path::to_owned));
        let files = LinkedFiles::find(&listed.collect::<Vec<_>>(), &spec.project);
        let warning = files.warning();
        let hidden = spec.project.hidden.clone();
        (Isolation::Landlock(FileAccess { readable: files.readable, hidden, writable: own_dirs, volumes }), warning)
    };
    Ok(Placement { isolation, dir: Some(program.workdir.clone().unwrap_or(root)), variables, writable, warning })
}
