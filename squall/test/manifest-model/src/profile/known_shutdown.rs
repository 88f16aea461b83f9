//! Decides what a container does on its stop signal. The user may state this with `onSigterm` and `shutdownDelay`.
//! Otherwise it is inferred from the container's command, settings and image.

use std::time::Duration;

use squall_api::core::v1::Container;
use squall_workload::ending::{Ending, Last};
use squall_workload::fact::Evidence;
use squall_workload::hooks::base_name;
use squall_workload::knowledge::{COMMANDS, DEFAULT_SIGNAL, Known, Shell};
use squall_workload::known_images;
use squall_workload::known_images::repository_name;
use squall_workload::shell::inline_script;

use super::clues::Clues;
use crate::facts::Shutdown;
use crate::image::first_process::FirstProcess;
use crate::image_inspection::Inspection;

/// The delay of an app with `onSigterm: delay` and no `shutdownDelay`.
const DEFAULT_DELAY: Duration = Duration::from_secs(5);

/// What a container is known to do on its stop signal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownShutdown {
    /// The behavior.
    pub behavior: Shutdown,
    /// How long the container serves as usual; zero unless the behavior is [`Shutdown::Delay`].
    pub delay: Duration,
    /// How long the container waits for open requests; `None` if only the grace period limits the wait.
    pub timeout: Option<Duration>,
    /// Whether the server closes a keep-alive connection without sending `Connection: close` in its last response.
    pub closes_silently: bool,
    /// How this is known, as a clause: "the image nginx stops on SIGQUIT and finishes open requests".
    pub basis: String,
    /// The kind of evidence.
    pub evidence: Evidence,
}

/// What the command line of a container starts.
enum Launch {
    /// The image's own entry point.
    EntryPoint,
    /// A program that receives the signal.
    Program(String),
    /// Like `Program`, but found by inspecting the files of the real image.
    InspectedProgram(String),
    /// A shell that remains PID 1, and has no handler for the signal.
    DeafShell,
    /// A shell in an unknown image. The shell either remains PID 1 or replaces itself with its last command.
    UnknownShell,
    /// A script whose reaction to the signal is unknown.
    Script,
}

/// What a shell does with the last simple command of its `-c` script.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LastCommand {
    /// bash and BusyBox replace themselves with the command.
    ReplacesShell,
    /// Debian's dash runs the command as a child, even if it is the only command.
    RunsAsChild,
    /// The image may have either kind of shell.
    Unknown,
}

impl KnownShutdown {
    pub(crate) fn new(behavior: Shutdown, basis: String) -> Self {
        Self {
            behavior,
            delay: Duration::ZERO,
            timeout: None,
            closes_silently: false,
            basis,
            evidence: Evidence::Guessed,
        }
    }

    /// Whether the evidence is strong enough to report an error rather than advice.
    ///
    /// A measured [`Shutdown::Linger`] (serving open connections until they close) is too weak. That behavior matters
    /// only if a connection is busy when the signal arrives, which is rare for a fast app.
    #[must_use]
    pub fn is_certain(&self) -> bool {
        match self.evidence {
            Evidence::Guessed
            | Evidence::Presumed
            | Evidence::KnownImage
            | Evidence::Declared
            | Evidence::OldVersion => false,
            Evidence::Stated => true,
            Evidence::Measured => self.behavior != Shutdown::Linger,
        }
    }

    /// Returns the shutdown that the user has stated with `onSigterm` and `shutdownDelay`.
    pub(super) fn stated(behavior: Option<Shutdown>, delay: Option<Duration>) -> Option<Self> {
        let behavior = behavior.or(delay.map(|_| Shutdown::Delay))?;
        let delay = if behavior == Shutdown::Delay { delay.unwrap_or(DEFAULT_DELAY) } else { Duration::ZERO };
        Some(Self {
            delay,
            evidence: Evidence::Stated,
            ..Self::new(behavior, format!("`onSigterm: {behavior}` is stated"))
        })
    }
}

/// Infers the shutdown of a container. `is_first_process` means that the command runs as PID 1, which ignores a signal
/// unless it has a handler. The flag is false, for example, if the pod shares one process namespace.
pub fn infer(
    container: &Container,
    image: Option<&Inspection>,
    clues: &Clues,
    is_first_process: bool,
) -> Option<KnownShutdown> {
    let launch = inspected_launch(container, image);
    let of_shell = |behavior, basis: &str| {
        let evidence = if image.is_some() { Evidence::KnownImage } else { Evidence::Declared };
        KnownShutdown { evidence, ..KnownShutdown::new(behavior, basis.to_owned()) }
    };
    if matches!(launch, Launch::DeafShell) {
        let basis = "its command runs in a shell without `exec`, which does not pass the signal on";
        return is_first_process.then(|| of_shell(Shutdown::Ignore, basis));
    }
    if image.is_some_and(|image| {
        matches!(image.first_process, FirstProcess::Launcher { .. }) && image.stop_signal == DEFAULT_SIGNAL
    }) {
        let basis = "its command runs in a shell without `exec`, whose exit on the signal ends the container";
        return Some(of_shell(Shutdown::Immediate, basis));
    }
    let usual = of_server(image.map_or(container, |image| &image.effective), &launch, clues);
    let timeout = clues.timeout.or(usual.as_ref().and_then(|usual| usual.timeout));
    let configured = |behavior, basis: String| Some(KnownShutdown { timeout, ..KnownShutdown::new(behavior, basis) });
    if let Some(delay) = clues.delay {
        let basis = format!("its settings name a shutdown delay of {} s", delay.as_secs_f64());
        return configured(Shutdown::Delay, basis).map(|shutdown| KnownShutdown { delay, ..shutdown });
    }
    if clues.has_delay {
        return Some(KnownShutdown::new(Shutdown::Drain, "its settings name a shutdown delay".to_owned()));
    }
    if clues.has_pool_delay {
        let basis = "its settings make it wait only for the connections that are open".to_owned();
        return Some(KnownShutdown { timeout: clues.pool_delay, ..KnownShutdown::new(Shutdown::Linger, basis) });
    }
    match (clues.behavior, usual) {
        (Some(behavior), _) => configured(behavior, format!("its `server.shutdown` setting {}", describe(behavior))),
        (None, Some(usual)) if usual.behavior == Shutdown::Immediate && clues.timeout.is_some() => {
            configured(Shutdown::Finish, "its settings give open requests time to finish".to_owned())
        }
        (None, usual) => usual.map(|usual| KnownShutdown { timeout, ..usual }),
    }
}

/// Returns the signal that stops a container. `None` means that nothing overrides the default, SIGTERM.
pub fn stop_signal(container: &Container) -> Option<&str> {
    let of_image = || known_images::find(&container.image).map(|known| known.signal.as_str());
    declared_signal(container).or_else(|| of_image().filter(|signal| *signal != DEFAULT_SIGNAL))
}

/// Returns the well-known server that a container's command starts. The image does not matter.
pub fn commanded_server(container: &Container) -> Option<&'static Known> {
    match launch(container, LastCommand::ReplacesShell) {
        Launch::Program(program) | Launch::InspectedProgram(program) => known_images::server(&program),
        Launch::EntryPoint | Launch::DeafShell | Launch::UnknownShell | Launch::Script => None,
    }
}

/// Whether a container's command runs in a shell that might not pass the stop signal on.
pub fn is_behind_shell(container: &Container, image: Option<&Inspection>) -> bool {
    matches!(inspected_launch(container, image), Launch::DeafShell | Launch::UnknownShell)
}

fn declared_signal(container: &Container) -> Option<&str> {
    container.lifecycle.as_ref()?.stop_signal.as_deref()
}

/// Returns the shutdown of a well-known server with its default settings.
fn of_server(container: &Container, launch: &Launch, clues: &Clues) -> Option<KnownShutdown> {
    let image = known_images::find(&container.image);
    let of_image = |known: &'static Known| {
        (known, Evidence::KnownImage, format!("the image {}", repository_name(&container.image)))
    };
    let (known, evidence, subject) = match launch {
        Launch::EntryPoint => of_image(image?),
        Launch::Program(program) => match image.filter(|known| known.is_started_by(program)) {
            Some(known) => of_image(known),
            None => (known_images::server(program)?, Evidence::Declared, format!("the command {program}")),
        },
        Launch::InspectedProgram(program) => {
            let known = image.filter(|known| known.is_started_by(program)).or_else(|| known_images::server(program));
            (
                known.or_else(|| known_images::with_server(program))?,
                Evidence::KnownImage,
                format!("the image runs {program}, which"),
            )
        }
        Launch::DeafShell | Launch::UnknownShell | Launch::Script => return None,
    };
    if known.needs_dash && last_command_in(&container.image) != LastCommand::RunsAsChild {
        return None;
    }
    let signal = stop_signal(container).unwrap_or(DEFAULT_SIGNAL);
    let skips_delay =
        container.command.iter().chain(&container.args).any(|word| Some(word) == known.no_delay_with.as_ref());
    let behavior = match known.behavior_in_tcp_mode.filter(|_| clues.has_tcp_mode).or(known.behavior)? {
        Shutdown::Delay if skips_delay => Shutdown::Finish,
        behavior if signal == known.signal => behavior,
        // The server gets SIGTERM or SIGKILL instead of its image's stop signal. Assume that it exits at once. An image
        // usually sets a special signal because SIGTERM is not graceful.
        _ if [DEFAULT_SIGNAL, "SIGKILL"].contains(&signal) => Shutdown::Immediate,
        _ => return None,
    };
    Some(KnownShutdown {
        delay: Duration::from_secs(if behavior == Shutdown::Delay { known.delay_seconds } else { 0 }),
        closes_silently: matches!(launch, Launch::Program(name) | Launch::InspectedProgram(name) if name == "gunicorn")
            && has_threaded_workers(container),
        evidence,
        timeout: known.timeout_seconds.map(Duration::from_secs),
        ..KnownShutdown::new(behavior, format!("{subject} stops on {signal} and {}", describe(behavior)))
    })
}

/// Whether gunicorn uses its `gthread` worker. Without an explicit worker class, `--threads` selects that worker.
fn has_threaded_workers(container: &Container) -> bool {
    let variables = container.env.iter().filter(|variable| variable.name == "GUNICORN_CMD_ARGS");
    let texts = container.command.iter().chain(&container.args).chain(variables.map(|variable| &variable.value));
    let words: Vec<&str> = texts.flat_map(|text| text.split([' ', '=', '\n'])).collect();
    let value = |options: &[&str]| words.windows(2).find(|pair| options.contains(&pair[0])).map(|pair| pair[1]);
    match value(&["-k", "--worker-class"]) {
        Some(class) => class == "gthread",
        None => value(&["--threads"]).is_some_and(|count| count != "1"),
    }
}

const fn describe(behavior: Shutdown) -> &'static str {
    match behavior {
        Shutdown::Immediate => "cuts open requests",
        Shutdown::Finish => "finishes open requests",
        Shutdown::Linger => "serves open connections until they close",
        Shutdown::Delay => "keeps serving for a while",
        Shutdown::Drain => "drains its connections",
        Shutdown::Ignore => "runs until it is killed",
    }
}

/// Like [`launch`], but uses the facts from the real image where they are known.
fn inspected_launch(container: &Container, image: Option<&Inspection>) -> Launch {
    match (image.map(|image| &image.first_process), launch(container, last_command_in(&container.image))) {
        (Some(FirstProcess::Shell { .. }), _) => Launch::DeafShell,
        (Some(FirstProcess::Launcher { .. }), _) => Launch::Script,
        (_, Launch::EntryPoint) if known_images::find(&container.image).is_some() => Launch::EntryPoint,
        (Some(FirstProcess::Program(line)), _) => match program(line) {
            Launch::Program(name) => Launch::InspectedProgram(name),
            other => other,
        },
        (Some(FirstProcess::Unknown), Launch::DeafShell | Launch::UnknownShell) => Launch::Script,
        (Some(FirstProcess::Unknown) | None, launch) => launch,
    }
}

/// Returns how the `sh` of an image runs its last command.
fn last_command_in(image: &str) -> LastCommand {
    match known_images::find(image).and_then(|known| known.shell) {
        _ if image.contains("alpine") => LastCommand::ReplacesShell,
        Some(Shell::BusyBox) => LastCommand::ReplacesShell,
        Some(Shell::Lean) => LastCommand::RunsAsChild,
        Some(Shell::Present | Shell::None) | None => LastCommand::Unknown,
    }
}

fn launch(container: &Container, in_sh: LastCommand) -> Launch {
    let line: Vec<&str> = container.command.iter().chain(&container.args).map(String::as_str).collect();
    let runs_arguments = known_images::find(&container.image).map(Known::runs_arguments);
    let has_command = !container.command.is_empty();
    match (line.as_slice(), inline_script(&line)) {
        ([], _) => Launch::EntryPoint,
        ([first, ..], _) if !has_command && (first.starts_with('-') || runs_arguments == Some(false)) => {
            Launch::EntryPoint
        }
        ([shell, ..], Some(script)) if script.arguments.is_empty() => {
            let last_command =
                if ["ash", "bash"].contains(&base_name(shell)) { LastCommand::ReplacesShell } else { in_sh };
            match script_launch(script.text, last_command) {
                // The image's entry point is unknown, and may be an init process. In that case the shell is not PID 1,
                // and exits on the signal.
                Launch::DeafShell | Launch::UnknownShell if !has_command && runs_arguments.is_none() => Launch::Script,
                // Assume Debian's dash. If this well-known image were based on Alpine, its tag would say so.
                Launch::UnknownShell if runs_arguments.is_some() => Launch::DeafShell,
                launch => launch,
            }
        }
        (words, _) => program(words),
    }
}

fn script_launch(script: &str, last_command: LastCommand) -> Launch {
    let Some(ending) = Ending::read(script).filter(|it| !it.script.runs(&["trap"])) else { return Launch::Script };
    let may_be_replaced = ending.replacements() > 0;
    match (&ending.last, last_command) {
        (Last::Exec(words), _) => program(words),
        (Last::Simple(command), _) if may_be_replaced => program(&command.words),
        _ if may_be_replaced => Launch::Script,
        _ if ending.follows_background => Launch::DeafShell,
        (Last::NeedsShell, _) | (_, LastCommand::RunsAsChild) => Launch::DeafShell,
        (Last::Simple(command), LastCommand::ReplacesShell) => program(&command.words),
        (Last::Other, LastCommand::ReplacesShell) => Launch::Script,
        // Most shells replace themselves with a single command, so do not blame the shell for a lost signal.
        (Last::Simple(_), LastCommand::Unknown) if ending.is_alone => Launch::Script,
        (_, LastCommand::Unknown) => Launch::UnknownShell,
    }
}

/// Returns the program that a command line starts. Skips options, variable assignments and wrappers such as `env`.
fn program(words: &[impl AsRef<str>]) -> Launch {
    let words = words.iter().map(AsRef::<str>::as_ref);
    let mut names = words.filter(|word| !word.starts_with('-') && !word.contains('=')).map(base_name);
    let is_wrapper = |name: &str| COMMANDS.wrappers.contains(name) || name.starts_with("docker-entrypoint");
    names.find(|name| !is_wrapper(name)).map_or(Launch::Script, |name| Launch::Program(name.to_owned()))
}
