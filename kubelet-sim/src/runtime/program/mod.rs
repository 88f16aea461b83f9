//! Chooses what a simulated container runs: the server of its image, or the command that its pod specifies.

mod agnhost;

use squall_proto::squall::cri::v1 as cri;

use super::shell::{inner, is_shell, names_shell, survey};
use super::site::Site;
use super::tools::{self, name_of, waits};
use crate::catalogue::{Image, Nature};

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
    pub words: Vec<String>,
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
    pub identity: Option<Identity>,
}

/// The files of a certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// The path of the certificate.
    pub certificate: String,
    /// The path of the private key.
    pub key: String,
}

/// The chosen program, and the part of its command that has no effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Chosen {
    /// The program.
    pub program: Program,
    /// A command, or part of one, that is not simulated.
    pub ignored: Option<String>,
}

/// Returns the content of a file, if it is known.
pub type Read<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Chooses the program of a container. As in Kubernetes, `command` replaces the image's entry point and `args` replaces
/// its arguments.
#[must_use]
pub fn choose(image: &Image, request: &cri::StartContainerRequest, read: Read<'_>) -> Chosen {
    let chosen = |program| Chosen { program, ignored: None };
    let line = line_of(image, request);
    // An image without an entry point is a shell.
    let is_terminal = is_shell(&line) || (line.is_empty() && image.nature == Nature::Shell);
    if request.stdin && is_terminal {
        return chosen(Program::Terminal);
    }
    if !line.is_empty() {
        return commanded(&line, image, request, read);
    }
    match image.nature {
        Nature::Agnhost => agnhost::choose(agnhost::NAMES[0], &request.args, &request.environment, request.runs_once),
        // A shell without a terminal reads end-of-file and exits.
        Nature::Shell => chosen(Program::Command(Command::default(), None)),
        Nature::Pause => chosen(Program::Pause),
        Nature::Server if request.runs_once && !image.is_server() => {
            let line = std::iter::once(&image.name).chain(&request.args).map(String::as_str).collect::<Vec<_>>();
            Chosen { program: Program::Command(Command::default(), None), ignored: Some(line.join(" ")) }
        }
        Nature::Server => chosen(Program::Server(server(image, request))),
    }
}

/// Returns the command line of a container, or an empty one if the image's default applies.
fn line_of(image: &Image, request: &cri::StartContainerRequest) -> Vec<String> {
    let args = &request.args;
    if !request.command.is_empty() {
        return request.command.iter().chain(args).cloned().collect();
    }
    if image.nature == Nature::Shell {
        return args.clone();
    }
    let Some(first) = args.first().filter(|_| request.runs_once && image.nature == Nature::Server) else {
        return Vec::new();
    };
    // The entry points of most images run the command that they are given.
    if names_shell(first) || tools::simulates(args) || waits::read(args).is_some() {
        return args.clone();
    }
    let repository = image.name.split([':', '@']).next().map_or("", name_of);
    let entry_point = ENTRY_POINTS.iter().find(|name| **name == repository && !image.is_server());
    entry_point.map_or_else(Vec::new, |name| std::iter::once((*name).to_owned()).chain(args.iter().cloned()).collect())
}

fn commanded(line: &[String], image: &Image, request: &cri::StartContainerRequest, read: Read<'_>) -> Chosen {
    if let Some((name, args)) = line.split_first()
        && image.nature == Nature::Agnhost
        && agnhost::NAMES.contains(&name.as_str())
    {
        return agnhost::choose(name, args, &request.environment, request.runs_once);
    }
    let survey = survey(line, &|command| image.describes(command), read);
    let may_serve = (survey.unsimulated.is_some() || survey.is_open) && image.nature != Nature::Pause;
    let command = Command { words: line.to_vec(), traps: survey.traps };
    let program = Program::Command(command, may_serve.then(|| server(image, request)));
    Chosen { program, ignored: survey.unsimulated }
}

/// Returns whether a command, in the form of [`Selection::ignored`], runs a server.
#[must_use]
pub fn is_server(command: &str) -> bool {
    let words: Vec<&str> = command.split(' ').collect();
    tools::is_server(inner(&words).unwrap_or(&words))
}

/// Returns the first part of a command that is neither simulated nor described by its image.
#[must_use]
pub fn unsimulated(line: &[String], image: &Image, read: Read<'_>) -> Option<String> {
    survey(line, &|command| image.describes(command), read).unsimulated
}

/// Returns the server of an image. It listens on the image's port, or otherwise on the ports that the pod declares.
fn server(image: &Image, request: &cri::StartContainerRequest) -> Server {
    let declared: Vec<u16> = request.ports.iter().filter_map(|port| u16::try_from(*port).ok()).collect();
    let ports = match image.port {
        Some(port) => vec![port],
        None if declared.is_empty() => vec![Image::USUAL_PORT],
        None => declared,
    };
    Server { ports, site: Site::Image, identity: None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue::Catalogue;

    fn chosen(image: &str, command: &[&str], args: &[&str], ports: &[u32]) -> Chosen {
        with(image, command, args, cri::StartContainerRequest { ports: ports.to_vec(), ..Default::default() })
    }

    fn with(image: &str, command: &[&str], args: &[&str], request: cri::StartContainerRequest) -> Chosen {
        let image = Catalogue::load(None).unwrap().find(image).unwrap();
        let words = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
        let request = cri::StartContainerRequest { command: words(command), args: words(args), ..request };
        choose(&image, &request, &|_| None)
    }

    fn ports(chosen: &Chosen) -> Vec<u16> {
        match &chosen.program {
            Program::Server(server) | Program::Command(_, Some(server)) => server.ports.clone(),
            _ => Vec::new(),
        }
    }

    #[test]
    fn a_server_listens_where_its_image_says_and_else_where_the_pod_says() {
        assert_eq!(ports(&chosen("luksa/kubia:v1", &[], &[], &[80, 443])), [8080]);
        assert_eq!(ports(&chosen("nginx:1.27", &[], &[], &[])), [80]);
        assert_eq!(ports(&chosen("example.com/mine:7", &[], &[], &[3000, 9090])), [3000, 9090]);
        assert_eq!(ports(&chosen("example.com/mine:7", &[], &[], &[])), [8080]);
        assert_eq!(chosen("registry.k8s.io/pause:3.10.2", &[], &[], &[80]).program, Program::Pause);
    }

    #[test]
    fn a_command_replaces_the_entry_point_if_it_is_known() {
        let sleep = chosen("luksa/kubia:v1", &["sleep", "5"], &[], &[]);
        assert!(matches!(sleep.program, Program::Command(_, None)) && sleep.ignored.is_none());
        let args = chosen("busybox:1.36", &[], &["sh", "-c", "exit 3"], &[]);
        assert!(matches!(args.program, Program::Command(_, None)) && args.ignored.is_none());
        let own = chosen("luksa/kubia:v1", &["node", "app.js"], &[], &[]);
        assert_eq!((ports(&own).as_slice(), own.ignored.as_deref()), ([8080].as_slice(), Some("node app.js")));
        let both = chosen("luksa/kubia:v1", &["sh", "-c", "echo hi; exec node app.js"], &[], &[]);
        assert_eq!((ports(&both).as_slice(), both.ignored.as_deref()), ([8080].as_slice(), Some("exec node app.js")));
        assert_eq!(chosen("luksa/kubia:v1", &[], &["--verbose"], &[]).ignored, None, "the server accepts its own arguments");
    }

    #[test]
    fn an_image_that_nobody_described_ends_where_a_container_is_to_end() {
        let once = |image: &str, args: &[&str]| {
            let chosen = with(image, &[], args, cri::StartContainerRequest { runs_once: true, ..Default::default() });
            let words = match chosen.program {
                Program::Command(command, None) => command.words.join(" "),
                other => format!("{other:?}"),
            };
            (words, chosen.ignored.unwrap_or_default())
        };
        let told = |words: &str, ignored: &str| (words.to_owned(), ignored.to_owned());
        assert_eq!(once("flyway/flyway:10", &["migrate"]), told("", "flyway/flyway:10 migrate"));
        assert_eq!(once("curlimages/curl:8.9", &["-s", "web"]), told("curl -s web", ""));
        assert_eq!(once("atkrad/wait4x:2", &["tcp", "db:1"]), told("wait4x tcp db:1", ""));
        assert_eq!(once("groundnuty/k8s-wait-for:v2.0", &["job", "a"]), told("k8s-wait-for job a", ""));
        let wait = ["wait", "--for=condition=complete", "job/a"];
        assert_eq!(once("bitnami/kubectl:1.33", &wait), told("kubectl wait --for=condition=complete job/a", ""));
        assert_eq!(once("postgres:16", &["sh", "-c", "pg_isready"]), told("sh -c pg_isready", ""));
        assert!(once("nginx:1.27", &[]).0.starts_with("Server"), "a server never exits");
    }

    #[test]
    fn a_shell_with_an_open_input_waits_for_somebody_to_type() {
        let open = |args: &[&str], stdin| {
            with("busybox:1.36", &[], args, cri::StartContainerRequest { stdin, ..Default::default() }).program
        };
        assert_eq!((open(&[], true), open(&["sh"], true)), (Program::Terminal, Program::Terminal));
        assert!(matches!(open(&[], false), Program::Command(..)));
        assert!(matches!(open(&["sh", "-c", "exit 3"], true), Program::Command(..)));
    }

    #[test]
    fn agnhost_does_as_its_subcommand_says() {
        let agnhost = "registry.k8s.io/e2e-test-images/agnhost:2.63.0";
        assert_eq!(ports(&chosen(agnhost, &[], &["netexec", "--http-port=8083"], &[])), [8083]);
        assert_eq!(ports(&chosen(agnhost, &["/agnhost", "serve-hostname"], &[], &[])), [9376]);
        assert_eq!(chosen(agnhost, &[], &[], &[]).program, Program::Pause);
        let words = |command: &[&str], args: &[&str]| match chosen(agnhost, command, args, &[]).program {
            Program::Command(command, None) => command.words.join(" "),
            other => format!("{other:?}"),
        };
        assert_eq!(words(&["/agnhost-2"], &["entrypoint-tester", "a"]), "echo [/agnhost-2 entrypoint-tester a]");
        let log = words(&[], &["logs-generator", "--log-lines-total", "100", "--run-duration", "20s"]);
        assert!(log.contains("seq 0 99") && log.contains("sleep 0.200"), "{log}");
    }
}
