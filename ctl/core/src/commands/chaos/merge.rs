//! `squall chaos merge`: combines the results of several shards.

use squall_lab::report::Summary;

use super::{outputs, usage_error};
use crate::cli::MergeArgs;
use crate::failure::Failure;
use crate::output::{indented, line};

/// Writes the merged report. The exit code is that of the worst run.
pub fn merge(args: &MergeArgs) -> Result<(), Failure> {
    let runs = read(args).map_err(usage_error)?;
    if args.output.is_some() {
        let short: Vec<Summary> = runs.iter().map(|run| Summary { section: String::new(), ..run.clone() }).collect();
        line(&indented(&serde_json::to_value(short).map_err(Failure::error)?)?);
    } else {
        outputs::print_table(&runs);
    }
    outputs::write_files(&runs, &args.outputs)?;
    outputs::verdict(&runs)
}

/// Reads all result files. A missing file is an error, so that a lost shard cannot count as a pass.
fn read(args: &MergeArgs) -> Result<Vec<Summary>, Failure> {
    outputs::check(&args.outputs)?;
    let mut runs: Vec<Summary> = Vec::new();
    for path in &args.files {
        let file_error = |error: String| Failure::error(format!("{}: {error}", path.display()));
        let text = std::fs::read(path).map_err(|error| file_error(error.to_string()))?;
        let more: Vec<Summary> =
            serde_json::from_slice(&text).map_err(|error| file_error(format!("invalid results file: {error}")))?;
        runs.extend(more);
    }
    if runs.is_empty() {
        return Err(Failure::error("the files contain no runs"));
    }
    Ok(runs)
}
