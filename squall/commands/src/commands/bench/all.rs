//! `squall bench all`: every benchmark in one run.

use std::fs::{self, File};
use std::path::Path;

use anyhow::Context;
use clap::ValueEnum;
use squall_bench::all::Benchmark;
use squall_bench::record::Record;
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::{line, line_error};

use super::baseline;
use crate::cli::BenchAllArgs;

/// Runs the benchmarks and prints each table as soon as it is measured. A failed benchmark does not stop the others.
pub async fn run(args: BenchAllArgs, earlier: Option<&Path>) -> Result<(), Failure> {
    // Validate the files first, because the benchmarks take minutes.
    let earlier: Option<Record> = earlier.map(baseline::read).transpose()?;
    args.write.as_deref().map(read_or_create).transpose()?;
    let mut record = Record::default();
    let mut failures = Vec::new();
    for benchmark in
        Benchmark::value_variants().iter().filter(|benchmark| args.only.is_empty() || args.only.contains(benchmark))
    {
        line_error(&format!("measuring {}", benchmark.name()));
        let table = match benchmark.run().await {
            Ok(table) => table,
            Err(error) => {
                failures.push(error.into());
                continue;
            }
        };
        // With `-o json`, keep stdout for the JSON record.
        let show = if args.output.is_some() { line_error } else { line };
        show(&table.markdown(earlier.as_ref()));
        if let Some(file) = &args.write {
            fs::write(file, table.replace_in_page(&read_or_create(file)?))
                .with_context(|| format!("writing {}", file.display()))?;
        }
        record.tables.push(table);
    }
    if args.output.is_some() {
        line(&serde_json::to_string_pretty(&record).map_err(Failure::error)?);
    }
    for regression in earlier.iter().flat_map(|earlier| record.regressions(earlier)) {
        line_error(&format!("warning: {regression}"));
    }
    Failure::all(failures)
}

/// Reads the Markdown file to update, creating it if it does not exist.
fn read_or_create(file: &Path) -> anyhow::Result<String> {
    let opened = File::options().read(true).append(true).create(true).open(file);
    opened.and_then(squall_client::files::text_of).with_context(|| format!("--write {}", file.display()))
}
