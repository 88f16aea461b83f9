//! Simulated containers: how they start, and how commands run in them.
//!
//! - `program` chooses what a container runs.
//! - `app` is the container's main process. `http_server` is the server of an image, and `site` computes its responses.
//! - `agnhost` and `reviews` imitate agnhost, the test image of Kubernetes.
//! - `command` runs scripts and interactive shells with [`squall_sim_shell`], and `terminal` edits their input lines.

mod agnhost;
mod app;
pub mod command;
mod http_server;
mod program;
mod reviews;
mod site;
mod terminal;
#[cfg(test)]
mod tests;

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use squall_server::ports;
use squall_sim_shell::environment::{Environment, PredefinedCommands, lazy_variables};
use squall_sim_shell::files::{Files, ImageContents};
use squall_sim_shell::hosted::{self, HostedProgram, Launch};
use squall_sim_shell::network::PodNetwork;
use squall_sim_shell::value::readable;
use squall_sim_shell::volumes::paths::DataPaths;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::time::Instant;

use super::control::{Control, Exit};
use super::freezer::Freezer;
use super::limits::cgroup_limits;
use super::log::Log;
use super::network::Network;
use super::usage::Meter;
use crate::catalog::{Image, ProgramKind};
use crate::service_links::ServiceLinks;
use command::{Command, follow};
use program::{Program, ReadFile, Selection};
use site::Site;

/// The warning about an unsimulated command that is expected to run to completion.
const NOT_SIMULATED: &str = "is not simulated: it does nothing, and ends at once with exit code 0";

/// A simulated container.
#[derive(Clone)]
pub struct Simulated {
    /// The environment of the container's programs.
    pub environment: Environment,
    network: Arc<Network>,
    pub freezer: Freezer,
    pub image: Arc<Image>,
    /// Tracks the container's resource usage.
    pub meter: Arc<Meter>,
    /// Whether the main process is an interactive shell.
    is_interactive: bool,
    /// The program that the host of a simulation runs in place of the image.
    pub hosted: Option<Arc<dyn HostedProgram>>,
}

impl Simulated {
    /// Creates a container. Also returns its program, and warnings about behavior that differs from the pod spec.
    pub fn new(
        mut request: cri::StartContainerRequest,
        links: ServiceLinks,
        id: &str,
        image: Image,
        network: Network,
        paths: DataPaths,
        second: Duration,
    ) -> (Self, Program, Vec<String>) {
        // A container with a port is a server, regardless of its restart policy.
        request.runs_once &= request.ports.is_empty();
        let contents =
            if image.nature == ProgramKind::Server { ImageContents::Application } else { ImageContents::SystemFiles };
        let files = Files::new(paths, &request.pod_uid, &request.name, id, contents);
        files.set_missing(&image.missing_files);
        show_limits(&files, request.resources.unwrap_or_default());
        let read = |path: &str| files.text(path);
        let chosen = match hosted::is_installed() {
            true => Selection { program: Program::Pause, ignored: None },
            false => program::choose(&image, &request, &read),
        };
        let warnings = warnings(&chosen, &image, &request, network.pod().address, &read);
        let declared = request.ports.first().and_then(|port| u16::try_from(*port).ok());
        let fallback_port =
            (image.port.is_none() && !hosted::is_installed()).then(|| declared.unwrap_or(Image::DEFAULT_PORT));
        if matches!(&chosen.program, Program::Server(server) if server.site == Site::Image) {
            // A real server could write any file, so the container may have files that the simulation does not know
            // about. This does not apply to agnhost, whose behavior is fully simulated.
            files.mark_unknown_writes();
        }
        let image = Arc::new(image);
        let meter = Arc::new(Meter::new(second, Instant::now()));
        let network = Arc::new(network.with_fallback_port(fallback_port));
        let environment = Environment {
            image: image.clone(),
            network: network.clone(),
            second,
            variables: lazy_variables(move || links.with(request.environment)),
            files,
            started_at: Instant::now(),
            runs_once: request.runs_once,
        };
        let launch = Launch {
            image: request.image,
            command: request.command,
            args: request.args,
            environment: environment.clone(),
        };
        (
            Self {
                environment,
                network,
                freezer: Freezer::default(),
                image,
                meter,
                hosted: hosted::launch(launch),
                is_interactive: chosen.program == Program::Terminal,
            },
            chosen.program,
            warnings,
        )
    }

    /// Returns the main process of the container.
    pub fn run(
        &self,
        program: Program,
        log: Arc<Log>,
        listeners: Arc<Semaphore>,
        control: watch::Receiver<Control>,
    ) -> BoxFuture<'static, Exit> {
        let Self { environment, network, freezer, image, meter, hosted, .. } = self.clone();
        if let Some(hosted) = hosted {
            return app::run_hosted(hosted, control).boxed();
        }
        let container =
            app::Container { program, environment, network, freezer: freezer.clone(), image, meter, log, listeners };
        async move { freezer.run(pin!(app::run(container, control))).await }.boxed()
    }

    /// Runs a command, or attaches to the container's process. Returns the exit code.
    pub async fn exec(
        self,
        request: cri::ExecRequest,
        stdin: mpsc::Receiver<Bytes>,
        output: &mpsc::Sender<Chunk>,
        log: Arc<Log>,
        control: watch::Sender<Control>,
    ) -> i32 {
        if let Some(hosted) = &self.hosted {
            return hosted.exec(&request.command).await;
        }
        let attaches_to_shell = self.is_interactive && request.stdin && request.command.is_empty();
        let args = if attaches_to_shell { vec!["sh".to_owned()] } else { request.command };
        if args.is_empty() {
            return follow(output, stdin, log, request.tty).await;
        }
        let command = Command { args, stdin: request.stdin.then_some(stdin), tty: request.tty, output: output.clone() };
        let code = command.run(&self.environment).await;
        if !attaches_to_shell {
            return code;
        }
        control.send_replace(Control::Leave(code));
        // As in Kubernetes, the exit code belongs to the container, and the attach itself succeeds.
        0
    }

    /// Changes the limits that the container's commands see.
    pub fn resize(&self, resources: cri::Resources) {
        show_limits(&self.environment.files, resources);
    }

    /// Returns the termination message, and removes the container's private files.
    pub fn take_message(&self, path: &str) -> String {
        let written = self.environment.files.seen_from("/").read(path).map(|value| readable(&value.text).into_owned());
        self.environment.files.clear();
        written.unwrap_or_default()
    }
}

fn show_limits(files: &Files, resources: cri::Resources) {
    files.set_limits(move || squall_sandbox::limit_files(cgroup_limits(resources)));
}

impl PredefinedCommands for Image {
    fn result(&self, command: &str, age: Duration) -> Option<(i32, &str)> {
        self.exec(command, age)
    }
}

/// Returns warnings about behavior that differs from the pod spec.
fn warnings(
    chosen: &Selection,
    image: &Image,
    request: &cri::StartContainerRequest,
    ip: IpAddr,
    read: ReadFile<'_>,
) -> Vec<String> {
    let ignored = chosen.ignored.as_ref().map(|command| match chosen.program {
        Program::Command(..) if request.runs_once && !program::is_server(command) => {
            format!("The command {command:?} {NOT_SIMULATED}")
        }
        _ => format!("The command {command:?} has no effect: simulated containers run as their image does"),
    });
    let hooks = request.hooks.iter().filter_map(|hook| program::unsimulated(&hook.command, image, read));
    let hooks = hooks.map(|command| format!("The command {command:?} of a hook {NOT_SIMULATED}"));
    let ports = match &chosen.program {
        Program::Server(server) | Program::Command(_, Some(server)) => server.ports.as_slice(),
        _ => &[],
    };
    ignored
        .into_iter()
        .chain(hooks)
        .chain(port_warnings(ip, ports, "this container listens on another one, which its log names"))
        .collect()
}

/// Returns a warning for each port that the container cannot bind as declared. `if_taken` describes the consequence of
/// a port that something else has bound at the pod's address.
pub fn port_warnings(ip: IpAddr, declared: &[u16], if_taken: &str) -> impl Iterator<Item = String> {
    declared.iter().filter_map(move |port| {
        let address = SocketAddr::new(ip, *port);
        // The socket never listens, so the port is free again immediately.
        match ports::bind(address).and_then(|socket| socket.local_addr()) {
            Ok(bound) => ports::notice(address, bound),
            Err(error) => (error.kind() == ErrorKind::AddrInUse).then(|| format!("Port {port} is taken: {if_taken}")),
        }
    })
}
