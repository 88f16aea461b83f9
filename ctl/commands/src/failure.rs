//! Command failures: messages in kubectl's format, and exit codes.

use squall_api::error::Reason;
use squall_client::Error;
use squall_cluster::own_name;
use squall_lab::runner::Starved;
use squall_referee::verdict::Outcome;

/// Why a command failed. It holds one message for each operation that failed.
#[derive(Debug)]
pub struct Failure {
    texts: Vec<String>,
    /// Whether a requested object does not exist.
    not_found: bool,
    transient: bool,
    code: u8,
}

/// The default exit code of a failure.
const EXIT_FAILURE: u8 = 1;
/// The exit code for invalid usage. It is not 1, because some commands use 1 for a failed verdict or a diff.
pub const EXIT_USAGE: u8 = 2;

impl Failure {
    const fn of(texts: Vec<String>) -> Self {
        Self { texts, not_found: false, transient: false, code: EXIT_FAILURE }
    }

    /// Whether a requested object does not exist.
    pub const fn is_not_found(&self) -> bool {
        self.not_found
    }

    /// Whether the server was unreachable, overloaded or failing, so that the same request may succeed later.
    pub const fn is_transient(&self) -> bool {
        self.transient
    }

    /// Sets the exit code.
    pub fn with_code(self, code: u8) -> Self {
        Self { code, ..self }
    }

    /// The messages, joined by line breaks.
    pub fn text(&self) -> String {
        self.texts.join("\n")
    }

    /// A message that starts with `error: `.
    pub fn error(text: impl std::fmt::Display) -> Self {
        Self::of(vec![format!("error: {text}")])
    }

    /// A message without the `error: ` prefix.
    pub fn plain(text: impl Into<String>) -> Self {
        Self::of(vec![text.into()])
    }

    /// A failure with no message, only an exit code.
    pub fn silent() -> Self {
        Self::of(Vec::new())
    }

    /// An API error while processing a file. `action` is a word like `creating` or `applying`.
    pub fn api_with_file(error: &Error, action: &str, file: &str) -> Self {
        Self {
            texts: vec![text(error, Some((action, file)))],
            not_found: error.is_not_found(),
            transient: is_transient(error),
            code: EXIT_FAILURE,
        }
    }

    /// A usage error. As in kubectl, it ends with a pointer to the help.
    pub fn usage(command: &str, text: impl std::fmt::Display) -> Self {
        Self::of(vec![format!("error: {text}\nSee '{} {command} -h' for help and examples", own_name())])
            .with_code(EXIT_USAGE)
    }

    /// Appends a hint below the messages.
    pub fn with_hint(mut self, hint: String) -> Self {
        self.texts.push(hint);
        self
    }

    /// Combines several failures. `Ok` if there are none.
    pub fn all(failures: Vec<Self>) -> Result<(), Self> {
        let texts: Vec<String> = failures.into_iter().flat_map(|failure| failure.texts).collect();
        if texts.is_empty() { Ok(()) } else { Err(Self::of(texts)) }
    }

    /// Fails with the reasons of a run that either passes or fails, unless it is inconclusive. `Ok` if there are none.
    pub fn of_run(outcome: Outcome, reasons: Vec<String>) -> Result<(), Self> {
        let code = if outcome == Outcome::Inconclusive { outcome.exit_code() } else { EXIT_FAILURE };
        Self::all(reasons.into_iter().map(Self::error).collect()).map_err(|failure| failure.with_code(code))
    }

    /// The error that ended such a run before its verdict. The run is inconclusive if its processes were starved.
    pub fn of_unfinished_run(error: anyhow::Error) -> Self {
        let inconclusive = Outcome::Inconclusive;
        match error.is::<Starved>() {
            true => Self::plain(format!("{inconclusive}: {error:#}")).with_code(inconclusive.exit_code()),
            false => Self::error(format!("{error:#}")),
        }
    }

    /// The messages, one for each failure.
    pub fn texts(&self) -> &[String] {
        &self.texts
    }

    /// The exit code.
    pub const fn code(&self) -> u8 {
        self.code
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self {
            texts: vec![text(&error, None)],
            not_found: error.is_not_found(),
            transient: is_transient(&error),
            code: EXIT_FAILURE,
        }
    }
}

impl From<squall_api::Error> for Failure {
    fn from(error: squall_api::Error) -> Self {
        Error::from(error).into()
    }
}

impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        match error.downcast::<Error>() {
            Ok(error) => error.into(),
            Err(error) => Self::error(format!("{error:#}")),
        }
    }
}

fn is_transient(error: &Error) -> bool {
    match error {
        Error::Api(api) => matches!(api.status.code, 408 | 410 | 429 | 500..),
        Error::Unreachable { .. } => true,
        Error::Config(_) => false,
    }
}

fn text(error: &Error, file: Option<(&str, &str)>) -> String {
    let api = match error {
        Error::Api(api) if squall_kubeconfig::is_connection_error(api) => return format!("error: {api}"),
        Error::Api(api) => api,
        Error::Config(text) => return format!("error: {text}"),
        Error::Unreachable { endpoints, refused: true, .. } => {
            let server = endpoints.first().map_or("", String::as_str).trim_start_matches("https://");
            return format!(
                "The connection to the server {server} was refused - did you specify the right host or port?"
            );
        }
        Error::Unreachable { reason, .. } => return format!("Unable to connect to the server: {reason}"),
    };
    let status = &api.status;
    if api.is(Reason::Invalid)
        && let Some(details) = &status.details
    {
        let causes: Vec<String> =
            details.causes.iter().map(|cause| format!("{}: {}", cause.field, cause.message)).collect();
        let head = match details.kind.as_str() {
            "" => "The request is invalid: ".to_owned(),
            kind => format!("The {kind} {:?} is invalid: ", details.name),
        };
        return match causes.as_slice() {
            [] => head + &status.message,
            [one] => head + one,
            many => head + &many.iter().map(|cause| format!("\n* {cause}")).collect::<String>(),
        };
    }
    let message = match file {
        Some((action, file)) => format!("error when {action} {file:?}: {}", status.message),
        None => status.message.clone(),
    };
    format!("Error from server ({}): {message}", status.reason)
}
