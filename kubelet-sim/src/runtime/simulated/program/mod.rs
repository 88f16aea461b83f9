//! Chooses what a simulated container runs: the server of its image, or the command that its pod specifies.

mod agnhost;

use squall_api::names::image::NameParts;
use squall_proto::squall::cri::v1 as cri;
use squall_sim_shell::shell::{is_shell, names_shell, survey, unwrap_command};
use squall_sim_shell::tools::{self, waits};

use super::site::Site;
use crate::catalog::{Image, ProgramKind};

/// Images that are not in the catalog but whose entry point is simulated, such as `curlimages/curl`.
const ENTRY_POINTS: [&str; 7] = ["curl", "dockerize", "k8s-wait-for", "kubectl", "wait-for", "wait-for-it", "wait4x"];

/// The program of a container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Program {
    /// A server.
    Server(Server),
    /// A command, and the server that it may start.
    Command(Command, Option<Server>),
    /// An interactive shell that waits for input.
    Terminal,
    /// A process that does nothing until it is stopped.
    Pause,
}

/// A command.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Command {
    /// The command name and arguments. An empty command exits immediately.
    pub args: Vec<String>,
    /// Whether the command handles SIGTERM and exits.
    pub traps: bool,
}

/// A simulated server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Server {
    /// The ports to listen on.
    pub ports: Vec<u16>,
    /// The site that produces the responses.
    pub site: Site,
    /// The TLS certificate, if the server has one.
    pub identity: Option<TlsIdentity>,
}

/// The files of a certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsIdentity {
    /// The path of the certificate.
    pub certificate: String,
    /// The path of the private key.
    pub key: String,
}

/// The chosen program, and the part of its command that has no effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Selection {
    /// The program.
    pub program: Program,
    /// A command, or part of one, that is not simulated.
    pub ignored: Option<String>,
}

/// Returns the content of a file, if it is known.
pub type ReadFile<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Chooses the program of a container. As in Kubernetes, `command` replaces the image's entry point and `args` replaces
/// its arguments.
#[must_use]
pub fn choose(image: &Image, request: &cri::StartContainerRequest, read: ReadFile<'_>) -> Selection {
    let chosen = |program| Selection { program, ignored: None };
    let line = command_line(image, request);
    // A shell image such as busybox runs a shell if no command is given.
    let is_terminal = is_shell(&line) || (line.is_empty() && image.nature == ProgramKind::Shell);
    if request.stdin && is_terminal {
        return chosen(Program::Terminal);
    }
    if !line.is_empty() {
        return program_for_command(&line, image, request, read);
    }
    match image.nature {
        ProgramKind::Agnhost => {
            agnhost::choose(agnhost::NAMES[0], &request.args, &request.environment, request.runs_once)
        }
        // A shell without a terminal reads end-of-file and exits.
        ProgramKind::Shell => chosen(Program::Command(Command::default(), None)),
        ProgramKind::Pause => chosen(Program::Pause),
        ProgramKind::Server if request.runs_once && !image.is_server() => {
            let line = std::iter::once(&image.name).chain(&request.args).map(String::as_str).collect::<Vec<_>>();
            Selection { program: Program::Command(Command::default(), None), ignored: Some(line.join(" ")) }
        }
        ProgramKind::Server => chosen(Program::Server(server(image, request))),
    }
}

/// Returns the command line of a container, or an empty one if the image's default applies.
fn command_line(image: &Image, request: &cri::StartContainerRequest) -> Vec<String> {
    let args = &request.args;
    if !request.command.is_empty() {
        return request.command.iter().chain(args).cloned().collect();
    }
    if image.nature == ProgramKind::Shell || !image.entrypoint.is_empty() {
        return image.entrypoint.iter().chain(args).cloned().collect();
    }
    let Some(first) = args.first().filter(|_| request.runs_once && image.nature == ProgramKind::Server) else {
        return Vec::new();
    };
    // The entry point of most images runs its arguments as a command.
    if names_shell(first) || tools::simulates(args) || waits::parse_wait(args).is_some() {
        return args.clone();
    }
    let repository = NameParts::split(&image.name).base_name();
    let entry_point = ENTRY_POINTS.iter().find(|name| **name == repository && !image.is_server());
    entry_point.map_or_else(Vec::new, |name| std::iter::once((*name).to_owned()).chain(args.iter().cloned()).collect())
}

fn program_for_command(
    line: &[String],
    image: &Image,
    request: &cri::StartContainerRequest,
    read: ReadFile<'_>,
) -> Selection {
    if let Some((name, args)) = line.split_first()
        && image.nature == ProgramKind::Agnhost
        && agnhost::NAMES.contains(&name.as_str())
    {
        return agnhost::choose(name, args, &request.environment, request.runs_once);
    }
    let survey = survey(line, &|command| image.describes(command), read);
    let may_serve = (survey.unsimulated.is_some() || survey.is_dynamic) && image.nature != ProgramKind::Pause;
    let command = Command { args: line.to_vec(), traps: survey.traps };
    let program = Program::Command(command, may_serve.then(|| server(image, request)));
    Selection { program, ignored: survey.unsimulated }
}

/// Returns whether a command, in the form of [`Selection::ignored`], runs a server.
#[must_use]
pub fn is_server(command: &str) -> bool {
    let args: Vec<&str> = command.split(' ').collect();
    tools::is_server(unwrap_command(&args).unwrap_or(&args))
}

/// Returns the first part of a command that is neither simulated nor described by its image.
#[must_use]
pub fn unsimulated(line: &[String], image: &Image, read: ReadFile<'_>) -> Option<String> {
    survey(line, &|command| image.describes(command), read).unsimulated
}

/// Returns the server of an image. It listens on the image's port, or otherwise on the ports that the pod declares.
fn server(image: &Image, request: &cri::StartContainerRequest) -> Server {
    let declared: Vec<u16> = request.ports.iter().filter_map(|port| u16::try_from(*port).ok()).collect();
    let ports = match image.port {
        Some(port) => vec![port],
        None if declared.is_empty() => vec![Image::DEFAULT_PORT],
        None => declared,
    };
    Server { ports, site: Site::Image, identity: None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::Catalog;

    fn chosen(image: &str, command: &[&str], args: &[&str], ports: &[u32]) -> Selection {
        choose_with(image, command, args, cri::StartContainerRequest { ports: ports.to_vec(), ..Default::default() })
    }

    fn choose_with(image: &str, command: &[&str], args: &[&str], request: cri::StartContainerRequest) -> Selection {
        let image = Catalog::load(None).unwrap().find(image).unwrap();
        let strings = |strings: &[&str]| strings.iter().map(|word| (*word).to_owned()).collect();
        let request = cri::StartContainerRequest { command: strings(command), args: strings(args), ..request };
        choose(&image, &request, &|_| None)
    }

    fn ports(chosen: &Selection) -> Vec<u16> {
        match &chosen.program {
            Program::Server(server) | Program::Command(_, Some(server)) => server.ports.clone(),
            _ => Vec::new(),
        }
    }

    #[test]
    fn server_uses_image_port_then_declared_ports() {
        assert_eq!(ports(&chosen("luksa/kubia:v1", &[], &[], &[80, 443])), [8080]);
        assert_eq!(ports(&chosen("nginx:1.27", &[], &[], &[])), [80]);
        assert_eq!(ports(&chosen("example.com/mine:7", &[], &[], &[3000, 9090])), [3000, 9090]);
        assert_eq!(ports(&chosen("example.com/mine:7", &[], &[], &[])), [8080]);
        assert_eq!(chosen("registry.k8s.io/pause:3.10.2", &[], &[], &[80]).program, Program::Pause);
    }

    #[test]
    fn known_command_replaces_entry_point() {
        let sleep = chosen("luksa/kubia:v1", &["sleep", "5"], &[], &[]);
        assert!(matches!(sleep.program, Program::Command(_, None)) && sleep.ignored.is_none());
        let args = chosen("busybox:1.36", &[], &["sh", "-c", "exit 3"], &[]);
        assert!(matches!(args.program, Program::Command(_, None)) && args.ignored.is_none());
        let own = chosen("luksa/kubia:v1", &["node", "app.js"], &[], &[]);
        assert_eq!((ports(&own).as_slice(), own.ignored.as_deref()), ([8080].as_slice(), Some("node app.js")));
        let both = chosen("luksa/kubia:v1", &["sh", "-c", "echo hi; exec node app.js"], &[], &[]);
        assert_eq!((ports(&both).as_slice(), both.ignored.as_deref()), ([8080].as_slice(), Some("exec node app.js")));
        assert_eq!(
            chosen("luksa/kubia:v1", &[], &["--verbose"], &[]).ignored,
            None,
            "the server accepts its own arguments"
        );
    }

    #[test]
    fn unknown_image_exits_in_run_once_container() {
        let once = |image: &str, args: &[&str]| {
            let chosen =
                choose_with(image, &[], args, cri::StartContainerRequest { runs_once: true, ..Default::default() });
            let line = match chosen.program {
                Program::Command(command, None) => command.args.join(" "),
                other => format!("{other:?}"),
            };
            (line, chosen.ignored.unwrap_or_default())
        };
        let expected = |line: &str, ignored: &str| (line.to_owned(), ignored.to_owned());
        assert_eq!(once("flyway/flyway:10", &["migrate"]), expected("", "flyway/flyway:10 migrate"));
        assert_eq!(once("curlimages/curl:8.9", &["-s", "web"]), expected("curl -s web", ""));
        assert_eq!(once("atkrad/wait4x:2", &["tcp", "db:1"]), expected("wait4x tcp db:1", ""));
        assert_eq!(once("groundnuty/k8s-wait-for:v2.0", &["job", "a"]), expected("k8s-wait-for job a", ""));
        let wait = ["wait", "--for=condition=complete", "job/a"];
        assert_eq!(once("bitnami/kubectl:1.33", &wait), expected("kubectl wait --for=condition=complete job/a", ""));
        assert_eq!(once("postgres:16", &["sh", "-c", "pg_isready"]), expected("sh -c pg_isready", ""));
        assert!(once("nginx:1.27", &[]).0.starts_with("Server"), "a server never exits");
    }

    #[test]
    fn shell_with_stdin_is_interactive() {
        let open = |args: &[&str], stdin| {
            choose_with("busybox:1.36", &[], args, cri::StartContainerRequest { stdin, ..Default::default() }).program
        };
        assert_eq!((open(&[], true), open(&["sh"], true)), (Program::Terminal, Program::Terminal));
        assert!(matches!(open(&[], false), Program::Command(..)));
        assert!(matches!(open(&["sh", "-c", "exit 3"], true), Program::Command(..)));
    }

    #[test]
    fn agnhost_subcommand_selects_program() {
        let agnhost = "registry.k8s.io/e2e-test-images/agnhost:2.63.0";
        assert_eq!(ports(&chosen(agnhost, &[], &["netexec", "--http-port=8083"], &[])), [8083]);
        assert_eq!(ports(&chosen(agnhost, &["/agnhost", "serve-hostname"], &[], &[])), [9376]);
        assert_eq!(chosen(agnhost, &[], &[], &[]).program, Program::Pause);
        let command_of = |command: &[&str], args: &[&str]| match chosen(agnhost, command, args, &[]).program {
            Program::Command(command, None) => command.args.join(" "),
            other => format!("{other:?}"),
        };
        assert_eq!(command_of(&["/agnhost-2"], &["entrypoint-tester", "a"]), "echo [/agnhost-2 entrypoint-tester a]");
        let log = command_of(&[], &["logs-generator", "--log-lines-total", "100", "--run-duration", "20s"]);
        assert!(log.contains("seq 0 99") && log.contains("sleep 0.200"), "{log}");
    }
}
