//! The main process of a simulated container. It runs the container's command, then its server, and exits as its image
//! describes.

use std::sync::Arc;

use squall_sim_shell::environment::Environment;
use squall_sim_shell::hosted::HostedProgram;
use squall_sim_shell::shell::{self, RunResult};
use squall_sim_shell::streams::Streams;
use squall_sim_shell::value::Provenance;
use tokio::sync::{Semaphore, watch};

use super::http_server::HttpServer;
use super::program::{Command, Program};
use crate::catalog::Image;
use crate::runtime::control::{Control, Exit};
use crate::runtime::freezer::Freezer;
use crate::runtime::log::Log;
use crate::runtime::network::Network;
use crate::runtime::usage::Meter;

/// A simulated container that is ready to run.
pub struct Container {
    /// The program to run.
    pub program: Program,
    /// The environment that the program runs in.
    pub environment: Environment,
    pub network: Arc<Network>,
    pub freezer: Freezer,
    pub image: Arc<Image>,
    pub meter: Arc<Meter>,
    /// The container log.
    pub log: Arc<Log>,
    /// Limits the number of listening ports, with one permit per port.
    pub listeners: Arc<Semaphore>,
}

/// Runs a container until it exits.
pub async fn run(container: Container, mut control: watch::Receiver<Control>) -> Exit {
    let Container { program, environment, network, freezer, image, meter, log, listeners } = container;
    let server = match program {
        Program::Server(server) => server,
        Program::Pause => {
            log.write("Paused".to_owned());
            drop(control.wait_for(|signal| *signal == Control::Terminate).await);
            return Exit::from_code(0);
        }
        Program::Terminal => {
            let leave_code = |signal: &Control| if let Control::Leave(code) = signal { Some(*code) } else { None };
            // As PID 1, a shell ignores SIGTERM.
            let signal = control.wait_for(|signal| leave_code(signal).is_some()).await.map(|signal| *signal);
            return Exit::from_code(signal.ok().and_then(|signal| leave_code(&signal)).unwrap_or(0));
        }
        // Box the future to keep the task small, because most containers are servers and never need it.
        Program::Command(command, server) => {
            match Box::pin(run_command(&command, &environment, &image, &log, &mut control)).await {
                Some(exit) => return exit,
                None => match server {
                    Some(server) => server,
                    None => {
                        drop(control.wait_for(|signal| *signal == Control::Terminate).await);
                        return Exit::from_code(0);
                    }
                },
            }
        }
    };
    server.site.create_files(&environment.files);
    let http_server = Arc::new(HttpServer::new(environment, network, freezer, image.clone(), meter, &server, log));
    let scheduled_exit = async {
        match image.exit_after {
            Some(after) => tokio::time::sleep(after).await,
            None => std::future::pending().await,
        }
    };
    let exited = async {
        tokio::select! {
            () = scheduled_exit => return Exit::from_code(image.exit_code),
            code = http_server.requested_exit() => return Exit::from_code(code),
            _ = control.wait_for(|signal| *signal == Control::Terminate) => {}
        }
        http_server.shut_down().await;
        Exit::from_code(0)
    };
    tokio::select! {
        exit = exited => exit,
        exit = http_server.clone().serve(&server.ports, &listeners) => exit,
    }
}

/// Runs the program that the host of a simulation has supplied.
pub async fn run_hosted(program: Arc<dyn HostedProgram>, mut control: watch::Receiver<Control>) -> Exit {
    let stop = async move { drop(control.wait_for(|signal| *signal == Control::Terminate).await) };
    Exit::from_code(program.run(Box::pin(stop)).await)
}

/// Runs the command of a container. Returns the container's exit, or `None` if the container continues as a server.
async fn run_command(
    command: &Command,
    environment: &Environment,
    image: &Image,
    log: &Arc<Log>,
    control: &mut watch::Receiver<Control>,
) -> Option<Exit> {
    // PID 1 ignores SIGTERM unless it has installed a handler.
    let terminated = async {
        drop(control.wait_for(|signal| *signal == Control::Terminate).await);
        if !command.traps {
            std::future::pending::<()>().await;
        }
    };
    // Honor the image's `exitAfter` even if the command is still waiting for a Service that never comes up.
    let scheduled_exit = async {
        match image.exit_after.filter(|_| environment.runs_once) {
            Some(after) => tokio::time::sleep(after).await,
            None => std::future::pending().await,
        }
    };
    let result = tokio::select! {
        () = scheduled_exit => return Some(Exit::from_code(image.exit_code)),
        result = shell::run(&command.args, environment, Streams::to_log(log.clone())) => result,
        () = terminated => return Some(Exit::from_code(0)),
    };
    match result {
        // `Assumed` means that the command is not simulated. Treat such a command as a server, unless the container is
        // expected to run to completion. If the image has `exitAfter`, keep running as a server in any case, so that
        // the container exits after that time.
        RunResult::Exited(outcome) if outcome.provenance == Provenance::Assumed => {
            let ends = environment.runs_once && image.exit_after.is_none();
            ends.then_some(Exit::from_code(outcome.code))
        }
        RunResult::Exited(outcome) => Some(Exit::from_code(outcome.code)),
        RunResult::Serves => None,
    }
}
