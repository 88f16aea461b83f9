//! `squall cluster request`: sends requests to a Service, and shows which versions respond.

use std::collections::BTreeMap;
use std::path::Path;

use futures_util::{StreamExt, stream};
use squall_api::core::v1::Service;
use squall_checkers::Destination;
use squall_checkers::service::{Frontend, frontend};
use squall_checkers::traffic::version_of;
use squall_client::Api;

use crate::cli::RequestArgs;
use crate::failure::Failure;
use crate::output::{line, print_cells};

const CONCURRENCY: usize = 20;
/// The number of characters of a response that are shown.
const MAX_SHOWN: usize = 100;

/// Fails if a request does.
pub async fn run(args: &RequestArgs, dir: &Path, namespace: Option<&str>) -> Result<(), Failure> {
    let name = args.service.rsplit('/').next().unwrap_or_default();
    let service = Api::<Service>::new(super::open(dir)?.client()?, namespace.unwrap_or("default")).get(name).await?;
    let Frontend::Cluster(address) = frontend(&service, args.port.as_deref()).map_err(Failure::error)? else {
        return Err(Failure::error(format!(
            "the service {name} is headless, so it has no address to send requests to"
        )));
    };
    let destination = Destination::new(move || Some(address), name, "/");
    let mut responses = stream::iter(0..args.count).map(|_| destination.get()).buffer_unordered(CONCURRENCY);
    let (mut counts, mut failed) = (BTreeMap::<String, u32>::new(), 0);
    while let Some(response) = responses.next().await {
        failed += u32::from(response.is_err());
        let text = match response {
            Ok(body) if body.starts_with("This is ") => format!("served by {}", version_of(body.trim_end())),
            Ok(body) => format!("served: {}", body.lines().next().unwrap_or_default()),
            Err(error) => format!("failed: {error}"),
        };
        *counts.entry(text.chars().take(MAX_SHOWN).collect()).or_default() += 1;
    }
    line(&format!("{} requests to {name}, {failed} failed", args.count));
    print_cells(&Vec::from_iter(counts.into_iter().map(|(text, count)| vec![format!("{count:5}"), text])), 1);
    if failed == 0 { Ok(()) } else { Err(Failure::silent()) }
}
