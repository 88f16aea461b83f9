//! Reads the `CustomResourceDefinitions` that the user names because no tested manifest has them.

use std::collections::HashSet;

use anyhow::{Context, bail, ensure};

use crate::sources::request::Request;
use crate::sources::{background, plain, walk};
use crate::target::Target;

/// Returns a target with the definitions. It is only borrowed from, and never tested.
pub async fn definitions(requests: &[Request]) -> anyhow::Result<Target> {
    let Some(first) = requests.first().filter(|it| !it.shared.definitions.is_empty()) else {
        return Ok(Target::default());
    };
    let request =
        Request { paths: first.shared.definitions.clone(), boundary: first.boundary.clone(), ..Request::default() };
    let read = move || {
        let files = walk::walk(&request, &HashSet::new())?.files.into_iter().map(|entry| entry.path);
        let mut target = plain::read_together(files.collect(), &request);
        request.boundary.aliases.check()?;
        if let Some(error) = target.errors.first() {
            bail!("{}: {}", error.location, error.message);
        }
        target.documents.retain(|document| document.kind() == "CustomResourceDefinition");
        ensure!(!target.documents.is_empty(), "there is no CustomResourceDefinition in {:?}", request.paths);
        Ok(target)
    };
    background::run(read).await?.context("reading the CRDs")
}
