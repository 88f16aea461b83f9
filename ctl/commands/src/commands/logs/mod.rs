//! `squall logs`.

mod containers;
mod pods;

use std::time::Duration;

use squall_api::Kind;
use squall_api::core::v1::Pod;
use squall_api::timing::later;
use squall_client::{Error, LogsRequest, ResourceRef};
use squall_platform::task::JoinSet;
use squall_platform::time::Instant;

use crate::cli::PodLogsArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{interrupted_or_stdout_closed, is_broken, line_error, raw_line};
use containers::ContainerChoice;

/// Default number of lines per container with a selector, as in kubectl.
const SELECTOR_TAIL_LINES: i64 = 10;
/// The delay before retrying a request to follow a log.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// A container's log, and the prefix of its lines.
struct Source {
    pod: ResourceRef,
    container: String,
    prefix: String,
}

/// The options for reading logs.
#[derive(Clone)]
struct LogOptions {
    request: LogsRequest,
    /// Whether to continue when a log cannot be read.
    ignores_errors: bool,
    /// How long to wait for a followed container to start.
    start_timeout: Duration,
}

/// Shows the logs in sequence, or concurrently with `--follow`.
pub async fn run(context: &Context, args: PodLogsArgs) -> Result<(), Failure> {
    let pods = pods::find(context, &args).await?;
    let has_prefix = args.prefix || args.all_pods || (args.follow && pods.len() > 1);
    let mut sources = Vec::new();
    for pod in &pods {
        sources.extend(containers_of(pod, &args, has_prefix)?);
    }
    let options = log_options(&args);
    if !args.follow {
        for source in sources {
            print_log(context, source, options.clone()).await?;
        }
        return Ok(());
    }
    let count = sources.len();
    let max_streams = args.max_log_requests;
    if count > max_streams {
        return Err(Failure::error(format!(
            "you are attempting to follow {count} log streams, but maximum allowed concurrency is {max_streams}, use \
             --max-log-requests to increase the limit"
        )));
    }
    let follow = async {
        let mut tasks = JoinSet::new();
        for source in sources {
            let context = context.fork();
            let options = options.clone();
            tasks.spawn(async move { print_log(&context, source, options).await });
        }
        while let Some(result) = tasks.join_next().await {
            result.map_err(Failure::error)??;
        }
        Ok(())
    };
    tokio::select! {
        result = follow => result,
        () = interrupted_or_stdout_closed() => Ok(()),
    }
}

fn log_options(args: &PodLogsArgs) -> LogOptions {
    let tail = args.tail.or(args.selector.is_some().then_some(SELECTOR_TAIL_LINES)).filter(|lines| *lines >= 0);
    let request = LogsRequest {
        previous: args.previous,
        follow: args.follow,
        timestamps: args.timestamps,
        tail_lines: tail,
        since_seconds: args.since.and_then(|since| i64::try_from(since.as_secs()).ok()),
        since_time: args.since_time.clone().unwrap_or_default(),
        limit_bytes: args.limit_bytes,
        ..LogsRequest::default()
    };
    LogOptions { request, ignores_errors: args.ignore_errors, start_timeout: args.pod_running_timeout }
}

/// Selects the containers of a pod, and prints any notes about the selection.
fn containers_of(pod: &Pod, args: &PodLogsArgs, has_prefix: bool) -> Result<Vec<Source>, Failure> {
    let requested = match args.container.as_deref().or(args.positional_container.as_deref()) {
        _ if args.all_containers => ContainerChoice::All,
        Some(name) => ContainerChoice::Named(name),
        None => ContainerChoice::Default,
    };
    let selected = containers::choose(pod, requested).map_err(Failure::error)?;
    if !args.all_pods {
        selected.notes.iter().for_each(|note| line_error(note));
    }
    let name = &pod.metadata.name;
    let source = |container: String| Source {
        pod: ResourceRef::object(Kind::Pod, &pod.metadata.namespace, name),
        prefix: if has_prefix { format!("[pod/{name}/{container}] ") } else { String::new() },
        container,
    };
    Ok(selected.names.into_iter().map(source).collect())
}

/// Prints a log to its end.
async fn print_log(context: &Context, source: Source, options: LogOptions) -> Result<(), Failure> {
    let start = Instant::now();
    let request = LogsRequest { container: source.container, ..options.request };
    let mut stream = loop {
        let error = match context.client.logs(&source.pod, request.clone()).await {
            Ok(stream) => break stream,
            Err(Error::Api(error)) => error,
            Err(error) => return Err(error.into()),
        };
        if options.ignores_errors {
            raw_line(&format!("error: {}", error.status.message));
            return Ok(());
        }
        // As in kubectl, `--follow` waits for a container that has not started yet.
        if !request.follow || Instant::now() > later(start, options.start_timeout) {
            return Err(error.into());
        }
        line_error(&error.status.message);
        tokio::time::sleep(RETRY_INTERVAL).await;
    };
    let mut buffer = Vec::new();
    while let Some(reply) = stream.message().await.map_err(|status| Failure::from(squall_client::api_error(&status)))? {
        buffer.extend_from_slice(&reply.data);
        while let Some(end) = buffer.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = buffer.drain(..=end).collect();
            raw_line(&format!("{}{}", source.prefix, String::from_utf8_lossy(&line[..end])));
        }
        if is_broken() {
            return Ok(());
        }
    }
    if !buffer.is_empty() {
        raw_line(&format!("{}{}", source.prefix, String::from_utf8_lossy(&buffer)));
    }
    Ok(())
}
