//! The subcommands of agnhost, the Kubernetes test image.

use squall_proto::squall::cri::v1 as cri;
use squall_sim_shell::tools::duration;

use super::{Command, Program, Selection, Server, TlsIdentity};
use crate::runtime::simulated::site::Site;

/// The paths of the agnhost binary.
pub(super) const NAMES: [&str; 2] = ["/agnhost", "/agnhost-2"];

/// Chooses the program for a subcommand such as `netexec --http-port=8083`. `name` is the path under which the binary
/// was invoked.
pub(super) fn choose(name: &str, args: &[String], environment: &[cri::Variable], runs_once: bool) -> Selection {
    let text = |name: &str| {
        let mut parts = args.iter().flat_map(|arg| arg.split('='));
        parts.find(|word| word.trim_start_matches('-') == name)?;
        parts.next()
    };
    let option = |name: &str| text(name)?.parse::<u16>().ok();
    let command = |parts: Vec<String>| Program::Command(Command { args: parts, traps: false }, None);
    let server = |port: u16, site: Site| Program::Server(Server { ports: vec![port], site, identity: identity(args) });
    let program = match args.first().map(String::as_str) {
        None | Some("pause") => Program::Pause,
        Some("netexec") => server(option("http-port").unwrap_or(8080), Site::Netexec),
        Some("serve-hostname") => server(option("port").unwrap_or(9376), Site::Hostname),
        Some("test-webserver") => server(option("port").unwrap_or(80), Site::Files),
        Some("liveness") => server(8080, Site::Liveness),
        Some("webhook" | "crd-conversion-webhook") => server(option("port").unwrap_or(443), Site::Webhook),
        Some("porter") => {
            Program::Server(Server { ports: porter_ports(environment), site: Site::Image, identity: None })
        }
        Some("mounttest") => command(args.to_vec()),
        Some("entrypoint-tester") => command(vec!["echo".to_owned(), format!("[{name} {}]", args.join(" "))]),
        Some("logs-generator") => {
            let lines = option("log-lines-total").unwrap_or(1).max(1);
            let millis = text("run-duration").and_then(duration::millis).unwrap_or(0);
            command(vec!["sh".to_owned(), "-c".to_owned(), log_script(lines, millis)])
        }
        Some(_) => {
            let program = if runs_once { Program::Command(Command::default(), None) } else { Program::Pause };
            return Selection { program, ignored: Some(args.join(" ")) };
        }
    };
    Selection { program, ignored: None }
}

/// Returns a script that writes `lines` API-server-style log lines over `millis` milliseconds.
fn log_script(lines: u16, millis: u64) -> String {
    let pause = millis.checked_div(lines.into()).unwrap_or(0);
    let seconds = pause / 1_000;
    let fraction = pause % 1_000;
    let line = "$i GET /api/v1/namespaces/kube-system/pods/p$i 200";
    format!("for i in $(seq 0 {}); do echo \"{line}\"; sleep {seconds}.{fraction:03}; done", lines.saturating_sub(1))
}

/// Returns the TLS certificate that the arguments specify.
fn identity(args: &[String]) -> Option<TlsIdentity> {
    let path =
        |name: &str| args.iter().find_map(|arg| arg.trim_start_matches('-').strip_prefix(name)).map(str::to_owned);
    Some(TlsIdentity { certificate: path("tls-cert-file=")?, key: path("tls-private-key-file=")? })
}

/// Returns the ports of the `porter` subcommand. For example, the variable `SERVE_PORT_8080` makes it serve on port
/// 8080.
fn porter_ports(environment: &[cri::Variable]) -> Vec<u16> {
    let prefixes = ["SERVE_PORT_", "SERVE_TLS_PORT_"];
    let number = |name: &str| prefixes.iter().find_map(|prefix| name.strip_prefix(prefix))?.parse().ok();
    environment.iter().filter_map(|variable| number(&variable.name)).collect()
}
