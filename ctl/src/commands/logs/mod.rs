//! `squall logs`.

mod containers;
mod pods;

use std::time::Duration;

use squall_api::Kind;
use squall_api::core::v1::Pod;
use squall_api::timing::later;
use squall_client::{Error, LogsRequest, ResourceRef};
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::cli::PodLogsArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{is_broken, line_error, raw_line, unwatched};

use containers::Asked;

/// Default number of lines per container with a selector, as in kubectl.
const TAIL_OF_MANY: i64 = 10;
/// The delay before retrying a request to follow a log.
const RETRY: Duration = Duration::from_secs(1);

/// A container's log, and the prefix of its lines.
struct Source {
    pod: ResourceRef,
    container: String,
    prefix: String,
}

/// The options for reading logs.
#[derive(Clone)]
struct How {
    request: LogsRequest,
    /// Whether to continue when a log cannot be read.
    ignores_errors: bool,
    /// How long to wait for a followed container to start.
    patience: Duration,
}

/// Shows the logs in sequence, or concurrently with `--follow`.
pub async fn run(context: &Context, args: PodLogsArgs) -> Result<(), Failure> {
    let pods = pods::find(context, &args).await?;
    let has_prefix = args.prefix || args.all_pods || (args.follow && pods.len() > 1);
    let mut sources = Vec::new();
    for pod in &pods {
        sources.extend(containers_of(pod, &args, has_prefix)?);
    }
    let how = how(&args);
    if !args.follow {
        for source in sources {
            copy(context, source, how.clone()).await?;
        }
        return Ok(());
    }
    let (count, most) = (sources.len(), args.max_log_requests);
    if count > most {
        return Err(Failure::error(format!(
            "you are attempting to follow {count} log streams, but maximum allowed concurrency is {most}, use \
             --max-log-requests to increase the limit"
        )));
    }
    let follow = async {
        let mut tasks = JoinSet::new();
        for source in sources {
            let (context, how) = (context.again(), how.clone());
            tasks.spawn(async move { copy(&context, source, how).await });
        }
        while let Some(ended) = tasks.join_next().await {
            ended.map_err(Failure::error)??;
        }
        Ok(())
    };
    tokio::select! {
        result = follow => result,
        () = unwatched() => Ok(()),
    }
}

fn how(args: &PodLogsArgs) -> How {
    let tail = args.tail.or(args.selector.is_some().then_some(TAIL_OF_MANY)).filter(|lines| *lines >= 0);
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
    How { request, ignores_errors: args.ignore_errors, patience: args.pod_running_timeout }
}

/// Selects the containers of a pod, and prints any notes about the selection.
fn containers_of(pod: &Pod, args: &PodLogsArgs, has_prefix: bool) -> Result<Vec<Source>, Failure> {
    let asked = match args.container.as_deref().or(args.second.as_deref()) {
        _ if args.all_containers => Asked::All,
        Some(name) => Asked::Named(name),
        None => Asked::Any,
    };
    let chosen = containers::choose(pod, asked).map_err(Failure::error)?;
    if !args.all_pods {
        chosen.notes.iter().for_each(|note| line_error(note));
    }
    let name = &pod.metadata.name;
    let source = |container: String| Source {
        pod: ResourceRef::object(Kind::Pod, &pod.metadata.namespace, name),
        prefix: if has_prefix { format!("[pod/{name}/{container}] ") } else { String::new() },
        container,
    };
    Ok(chosen.names.into_iter().map(source).collect())
}

/// Prints a log to its end.
async fn copy(context: &Context, source: Source, how: How) -> Result<(), Failure> {
    let begun = Instant::now();
    let request = LogsRequest { container: source.container, ..how.request };
    let mut stream = loop {
        let error = match context.client.logs(&source.pod, request.clone()).await {
            Ok(stream) => break stream,
            Err(Error::Api(error)) => error,
            Err(error) => return Err(error.into()),
        };
        if how.ignores_errors {
            raw_line(&format!("error: {}", error.status.message));
            return Ok(());
        }
        // As in kubectl, `--follow` waits for a container that has not started yet.
        if !request.follow || Instant::now() > later(begun, how.patience) {
            return Err(error.into());
        }
        line_error(&error.status.message);
        tokio::time::sleep(RETRY).await;
    };
    let mut rest = Vec::new();
    while let Some(reply) = stream.message().await.map_err(|status| Failure::from(squall_client::api_error(&status)))? {
        rest.extend_from_slice(&reply.data);
        while let Some(end) = rest.iter().position(|byte| *byte == b'\n') {
            let whole: Vec<u8> = rest.drain(..=end).collect();
            raw_line(&format!("{}{}", source.prefix, String::from_utf8_lossy(&whole[..end])));
        }
        if is_broken() {
            return Ok(());
        }
    }
    if !rest.is_empty() {
        raw_line(&format!("{}{}", source.prefix, String::from_utf8_lossy(&rest)));
    }
    Ok(())
}
