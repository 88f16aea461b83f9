//! Combines a container's spec with its image into what is executed: the command line, environment, working directory,
//! user and stop signal.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use rustix::thread::CapabilitySet;
use squall_collections::CollectMap;
use squall_proto::squall::cri::v1 as cri;
use squall_sandbox::AvailableIds;
use squall_sandbox::wire::{Identity, UserMapping};
use squall_server::ports;
use squall_sim_shell::network::PodNetwork;
use squall_sim_shell::volumes::bundle::Bundle;

use super::account::Account;
use super::confinement::Confinement;
use super::supervisor::Supervisor;
use super::{ProcessSpec, Program, service_user};
use crate::catalog::{Image, ResolvedProcess, SEARCH_PATH, StopSignal};

/// How the main process of a container is executed.
pub struct Invocation {
    pub args: Vec<String>,
    /// The environment variables of the image and the container.
    pub variables: BTreeMap<String, String>,
    /// The working directory in a container.
    pub dir: PathBuf,
    pub account: Account,
    pub stop_signal: StopSignal,
    /// Messages about behavior that differs from Kubernetes.
    pub warnings: Vec<String>,
}

impl Invocation {
    pub fn new(
        spec: &ProcessSpec,
        process: &cri::Process,
        bundle: &Bundle,
        supervisor: &Supervisor,
    ) -> io::Result<Self> {
        let settings = bundle.real.clone().unwrap_or_default();
        let (defaults, account, image_signal) = match &spec.program {
            Program::Host(program) => {
                (*program.clone(), Account::of_process(process, &settings, &supervisor.ids), None)
            }
            Program::Image(real) => {
                let account = Account::of_image(&real.image, &settings, &supervisor.ids).map_err(io::Error::other)?;
                (image_defaults(&real.image), account, real.image.config().stop_signal.as_ref())
            }
        };
        let args = command_line(&defaults, &spec.request);
        if args.is_empty() {
            return Err(io::Error::other("no command specified: neither the image nor the container has one"));
        }
        let mut variables = defaults.env;
        variables
            .extend(spec.request.environment.iter().map(|variable| (variable.name.clone(), variable.value.clone())));
        let own_dir = Some(PathBuf::from(&bundle.working_dir)).filter(|dir| dir.is_absolute());
        let dir = own_dir.or(defaults.workdir).unwrap_or_else(|| "/".into());
        let mut invocation =
            Self { args, variables, dir, account, stop_signal: defaults.stop_signal, warnings: Vec::new() };
        if let Some(name) = image_signal {
            invocation.set_stop_signal(name);
        }
        if let Program::Image(real) = &spec.program {
            invocation.check_file_capabilities(&real.image)?;
        }
        if let (AvailableIds::Single { reason }, Confinement::Namespaces) = (&supervisor.ids, &supervisor.confinement) {
            invocation.adapt_to_single_user(&spec.program, reason);
        }
        Ok(invocation)
    }

    fn set_stop_signal(&mut self, name: &str) {
        match StopSignal::parse(name) {
            Some(signal) => self.stop_signal = signal,
            None => self
                .warnings
                .push(format!("Squall cannot send the stop signal {name:?}, and sends {} instead", self.stop_signal)),
        }
    }

    fn search_path(&self) -> Option<&str> {
        self.variables.get("PATH").map(String::as_str)
    }

    /// Fails as Linux does if the program has file capabilities that the container lacks. The cached file has none.
    fn check_file_capabilities(&self, image: &squall_image::Image) -> io::Result<()> {
        let found = self.args.first().map(|program| image.find_program(program, self.search_path(), self.dir.to_str()));
        // The program may be in a volume. If it is missing, executing it reports that.
        let Some(Ok(Some(path))) = found else { return Ok(()) };
        let capabilities = image.file_metadata(&path).map_err(io::Error::other)?.and_then(|file| file.capabilities);
        let required = capabilities.filter(|found| found.effective).map_or(0, |found| found.permitted);
        match CapabilitySet::from_bits_retain(required & !self.account.identity.capabilities).iter_names().next() {
            None => Ok(()),
            Some((name, _)) => Err(io::Error::other(format!(
                "exec {}: operation not permitted: the file has the capability {name}; add it to \
                 securityContext.capabilities.add",
                path.display()
            ))),
        }
    }

    fn adapt_to_single_user(&mut self, program: &Program, reason: &str) {
        let Identity { mapping, capabilities, .. } = self.account.identity;
        let may_switch = mapping == UserMapping::SingleAsRoot
            && CapabilitySet::from_bits_retain(capabilities).contains(CapabilitySet::SETUID);
        let mut effect = String::new();
        if may_switch
            && let Program::Image(real) = program
            && let Some(user) = service_user::find(&real.image, &self.args, self.search_path(), self.dir.to_str())
        {
            effect = format!(" It starts as {}, to whom its entry script would switch.", user.name.unwrap_or_default());
            (self.account.identity.user, self.account.identity.group) = (user.uid, user.gid);
            self.account.home = user.home.unwrap_or_else(|| "/".to_owned());
        }
        self.warnings.push(format!(
            "The container has only one user, because {reason}.{effect} That user owns all files, so wrong permissions \
             do not show, and switching users has no effect. \"squall doctor\" shows the remedy"
        ));
    }
}

fn image_defaults(image: &squall_image::Image) -> ResolvedProcess {
    let config = image.config();
    ResolvedProcess {
        // `ENTRYPOINT [""]` clears the entry point of a base image.
        command: if config.entrypoint == [""] { Vec::new() } else { config.entrypoint.clone() },
        args: config.cmd.clone(),
        env: config.env.iter().cloned().collect(),
        workdir: config.working_dir.as_ref().map(|dir| Path::new("/").join(dir)),
        root: Some(image.root().to_owned()),
        ..ResolvedProcess::default()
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
pub fn default_variables(
    spec: &ProcessSpec,
    settings: &cri::Process,
    confinement: &Confinement,
) -> BTreeMap<String, String> {
    let has_namespaces = *confinement == Confinement::Namespaces;
    let declared = spec.request.ports.first().and_then(|port| u16::try_from(*port).ok());
    let address = SocketAddr::new(spec.network.pod().address, declared.unwrap_or(Image::DEFAULT_PORT));
    let port = if has_namespaces { address.port() } else { ports::choose(address).port() };
    let path = std::env::var("PATH").ok().filter(|_| *confinement == Confinement::Unconfined);
    let all = [("PATH", path.unwrap_or_else(|| SEARCH_PATH.to_owned())), ("HOSTNAME", settings.host_name.clone())];
    // A real image gets only what Kubernetes would give it.
    let listen_at = [("POD_IP", address.ip().to_string()), ("PORT", port.to_string())];
    let listen_at = listen_at.into_iter().filter(|_| matches!(spec.program, Program::Host(_)));
    let terminal = settings.tty.then(|| ("TERM", "xterm".to_owned()));
    all.into_iter().chain(listen_at).chain(terminal).map(|(name, value)| (name.to_owned(), value)).collect_map()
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
