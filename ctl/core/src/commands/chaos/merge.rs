//! `squall chaos merge`: combines the results of several shards.

use squall_lab::report::Summary;
use squall_referee::verdict::Outcome;
use squall_sweep::map::Map;

use super::{outputs, usage_error};
use crate::cli::MergeArgs;
use crate::failure::Failure;
use crate::output::{indented, line};

enum Merged {
    Runs(Vec<Summary>),
    Sweep(Map),
}

/// Writes the merged report. The exit code is that of the worst run.
pub fn merge(args: &MergeArgs) -> Result<(), Failure> {
    let runs = match read(args).map_err(usage_error)? {
        Merged::Runs(runs) => runs,
        Merged::Sweep(mut map) => {
            outputs::write_map(&mut map, &args.outputs, args.output)?;
            return outputs::exit_with(map.verdict().max(if map.lacks_shards() {
                Outcome::Inconclusive
            } else {
                Outcome::Pass
            }));
        }
    };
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
fn read(args: &MergeArgs) -> Result<Merged, Failure> {
    outputs::check(&args.outputs)?;
    let mut runs: Vec<Summary> = Vec::new();
    let mut sweep: Option<Map> = None;
    for path in &args.files {
        let file_error = |error: String| Failure::error(format!("{}: {error}", path.display()));
        let text = std::fs::read(path).map_err(|error| file_error(error.to_string()))?;
        let invalid = |error| file_error(format!("invalid results file: {error}"));
        match (text.trim_ascii_start().starts_with(b"{"), &mut sweep) {
            (false, _) => runs.extend(serde_json::from_slice::<Vec<Summary>>(&text).map_err(invalid)?),
            (true, None) => sweep = Some(serde_json::from_slice(&text).map_err(invalid)?),
            (true, Some(map)) => map.merge(serde_json::from_slice(&text).map_err(invalid)?).map_err(file_error)?,
        }
    }
    match (sweep, runs.is_empty()) {
        (None, true) => Err(Failure::error("the files contain no runs")),
        (None, false) => Ok(Merged::Runs(runs)),
        (Some(map), true) => Ok(Merged::Sweep(map)),
        (Some(_), false) => Err(Failure::error("the results of a sweep cannot be merged with those of other runs")),
    }
}
