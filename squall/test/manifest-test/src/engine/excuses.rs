//! Finds the errors that a change accepts through its own edit of the project file.

use super::{TargetOutcome, examine_aside};
use crate::finding::Finding;
use crate::options::{FormerSettings, Options};
use crate::runner::Runner;
use crate::upgrade::model_of;

/// Repeats the test with the former settings, and returns the errors that only they give. The runs that the settings do not
/// affect are reused.
pub async fn excused(
    target: &TargetOutcome,
    former: &FormerSettings,
    options: &Options,
    runner: &mut Runner<'_>,
) -> anyhow::Result<Vec<Finding>> {
    let options = Options { context: former.context.clone(), ignores: former.ignores.clone(), ..options.clone() };
    let mut model = model_of(target.model.target.clone(), &options.context);
    model.inherit_images(&target.model);
    if let Some((old, original)) = model.old_version_mut().zip(target.model.old_version()) {
        old.inherit_images(original);
    }
    let mut errors = examine_aside(model, &options, runner).await?.findings;
    errors.retain(|error| error.fails() && !target.counterpart(error).is_some_and(Finding::fails));
    Ok(errors)
}
