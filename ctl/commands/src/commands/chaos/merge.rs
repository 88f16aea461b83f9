//! `squall chaos merge`: combines the results of several shards.

use std::path::PathBuf;

use squall_lab::report::Summary;
use squall_lab::series::Series;
use squall_sweep::map::Map;
use squall_sweep::markdown;

use super::map_outputs::MapOutputs;
use super::{outputs, usage_error};
use crate::cli::MergeArgs;
use crate::failure::Failure;
use crate::interruption::{Interruption, on_own_thread};
use crate::output::{indented, line};

/// The name of the row that stands for missing shards.
const MISSING: &str = "(missing)";

enum Merged {
    Runs(Vec<Summary>),
    Sweep(Box<Map>),
}

/// Writes the merged report. The exit code is that of the worst run.
pub async fn merge(args: &MergeArgs) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    let reports = MapOutputs { files: &args.outputs, map: &args.map, format: args.output, fail_on: &args.fail_on };
    reports.prepare().map_err(usage_error)?;
    let files = args.files.clone();
    let merged = match interruption.run(on_own_thread(move || read(&files))).await {
        Ok(merged) => merged?.map_err(usage_error)?,
        Err(interrupted) => return reports.finish_without_map(interrupted),
    };
    let runs = match merged {
        Merged::Runs(runs) if args.map.markdown.is_some() && !runs.iter().all(Summary::is_incomplete) => {
            return Err(usage_error(Failure::error("--markdown needs the results of a sweep")));
        }
        Merged::Runs(runs) => {
            outputs::write(args.map.markdown.as_ref(), || Ok(markdown::incomplete("No shard has a map.")))?;
            runs
        }
        Merged::Sweep(mut map) => {
            let missing = map.series.missing().map(|shards| missing_run(&shards));
            return reports.finish(&mut map, missing);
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

fn missing_run(shards: &str) -> Summary {
    Summary { scenario: MISSING.to_owned(), ..Summary::incomplete(format!("the files have {shards}")) }
}

/// Reads all result files. A missing shard counts as an inconclusive run.
fn read(files: &[PathBuf]) -> Result<Merged, Failure> {
    let mut runs: Vec<Summary> = Vec::new();
    let mut sweep: Option<Map> = None;
    let mut all_series: Vec<Series> = Vec::new();
    for path in files {
        let file_error = |error: String| Failure::error(format!("{}: {error}", path.display()));
        let text = squall_client::files::large_bytes(path).map_err(|error| file_error(error.to_string()))?;
        let invalid = |error| file_error(format!("invalid results file: {error}"));
        match (text.trim_ascii_start().starts_with(b"{"), &mut sweep) {
            (false, _) => {
                let more: Vec<Summary> = serde_json::from_slice(&text).map_err(invalid)?;
                let mut shards: Vec<&Series> = more.iter().filter_map(|run| run.series.as_ref()).collect();
                shards.dedup();
                for shard in shards {
                    match all_series.iter_mut().find(|known| known.includes(shard)) {
                        Some(known) => known.merge(shard).map_err(|error| file_error(error.to_string()))?,
                        None => all_series.push(shard.clone()),
                    }
                }
                // An earlier merge may have lacked shards that are here now.
                runs.extend(more.into_iter().filter(|run| run.scenario != MISSING));
            }
            (true, None) => sweep = Some(Map::from_json(&text).map_err(invalid)?),
            (true, Some(map)) => {
                map.merge(Map::from_json(&text).map_err(invalid)?).map_err(|error| file_error(error.to_string()))?;
            }
        }
    }
    let hint = if all_series.len() > 1 { "; the other files have other arguments or files" } else { "" };
    runs.extend(all_series.iter().filter_map(Series::missing).map(|shards| missing_run(&(shards + hint))));
    match (sweep, runs.is_empty()) {
        (None, true) => Err(Failure::error("the files contain no runs")),
        (None, false) => Ok(Merged::Runs(runs)),
        (Some(map), true) => Ok(Merged::Sweep(Box::new(map))),
        // A shard that was stopped before it knew its steps has no map.
        (Some(map), false) if runs.iter().all(Summary::is_incomplete) => {
            Ok(Merged::Sweep(Box::new(Map { interrupted: true, ..map })))
        }
        (Some(_), false) => Err(Failure::error("the results of a sweep cannot be merged with those of other runs")),
    }
}
