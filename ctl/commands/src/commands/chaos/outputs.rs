//! Writes the results of scenario runs: an HTML report, JUnit XML, and the results file for `chaos merge`.

use std::path::{Path, PathBuf};

use squall_lab::report::{Summary, html, junit, text};
use squall_lab::runner::{Backend, Record};
use squall_lab::series::{Series, Shard};
use squall_referee::history::History;
use squall_referee::verdict::Outcome;

use crate::cli::{ReportArgs, StatusOutput};
use crate::failure::Failure;
use crate::inputs::checksum;
use crate::interruption::{Interrupted, UNFINISHED, has_earlier_result};
use crate::output::{line, line_error, print_cells, text as print};

/// Checks up front that the output files can be written.
pub fn check(args: &ReportArgs) -> Result<(), Failure> {
    [&args.report, &args.junit, &args.results].into_iter().flatten().try_for_each(|path| check_writable(path))
}

pub fn check_writable(path: &Path) -> Result<(), Failure> {
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let opened = match path.exists() {
        true => std::fs::OpenOptions::new().append(true).open(path),
        // An unnamed temporary file leaves nothing behind if the run is interrupted.
        false => tempfile::tempfile_in(dir),
    };
    opened.map(drop).map_err(|error| Failure::error(format!("writing {}: {error}", path.display())))
}

/// Replaces the files of an earlier run by inconclusive ones, so that they cannot stand for a run that gets killed.
pub fn withdraw_earlier_results(args: &ReportArgs) -> Result<(), Failure> {
    let earlier = |path: &Option<PathBuf>| path.clone().filter(|path| has_earlier_result(path));
    let args =
        ReportArgs { report: earlier(&args.report), junit: earlier(&args.junit), results: earlier(&args.results) };
    render(&[Summary::incomplete(UNFINISHED.to_owned())], &args, |path, text| write_quietly(path, &text))
}

/// Ends a command that was interrupted before it had any result.
pub fn finish_without_results(args: &ReportArgs, interrupted: Interrupted) -> Result<(), Failure> {
    write_files(&[Summary::incomplete(interrupted.to_string())], args)?;
    Err(interrupted.into())
}

/// The results of the runs so far.
pub struct Results<'a> {
    args: &'a ReportArgs,
    runs: Vec<Summary>,
    /// The complete records, if the output is JSON.
    records: Option<Vec<Record>>,
    failures: Vec<Failure>,
    series: Option<Series>,
}

impl<'a> Results<'a> {
    pub fn new(args: &'a ReportArgs, output: Option<StatusOutput>) -> Self {
        Self {
            args,
            runs: Vec::new(),
            records: output.map(|StatusOutput::Json| Vec::new()),
            failures: Vec::new(),
            series: None,
        }
    }

    /// Marks the runs as one shard of the series that these arguments determine.
    pub fn in_shard(self, shard: Option<Shard>, arguments: &[String]) -> Self {
        Self { series: shard.map(|shard| Series::new(checksum(arguments), Some(shard))), ..self }
    }

    /// Returns whether standard output is reserved for JSON.
    pub const fn is_json(&self) -> bool {
        self.records.is_some()
    }

    /// Adds a run. Only what the outputs need is kept, because there may be thousands of runs.
    pub fn add(&mut self, label: String, record: Record) {
        let needs_html = self.args.report.is_some() || self.args.results.is_some();
        self.runs.push(Summary {
            scenario: label,
            seconds: record.seconds,
            outcome: record.verdict.outcome,
            reasons: record.verdict.reasons.clone(),
            section: if needs_html { html::section(&record) } else { String::new() },
            series: self.series.clone(),
        });
        if let Some(records) = &mut self.records {
            records.push(Record { history: History::default(), ..record });
        }
    }

    /// Adds a run, and prints its report unless the output is JSON.
    pub fn print_and_add(&mut self, record: Record) {
        if !self.is_json() {
            print(&text::text(&record));
        }
        self.add(record.scenario.clone(), record);
    }

    /// Adds a scenario that could not run, which counts as inconclusive.
    pub fn add_failure(&mut self, failure: Failure) {
        self.runs.push(Summary { series: self.series.clone(), ..Summary::incomplete(failure.text()) });
        self.failures.push(failure);
    }

    /// Adds the run that a signal has stopped. It is in the JSON output too, which would otherwise show only passes.
    pub fn add_interruption(&mut self, interrupted: Interrupted, backend: Backend) {
        if let Some(records) = &mut self.records {
            records.push(Summary::incomplete(interrupted.to_string()).into_record(backend));
        }
        self.add_failure(interrupted.into());
    }

    /// Writes the results, and fails with the exit code of the worst run.
    pub fn finish(self) -> Result<(), Failure> {
        verdict(&self.write()?)
    }

    /// Writes the results, and returns them.
    pub fn write(self) -> Result<Vec<Summary>, Failure> {
        if let Some(records) = &self.records {
            line(&serde_json::to_string_pretty(records).map_err(Failure::error)?);
        }
        if let Err(failure) = Failure::all(self.failures) {
            line_error(&failure.text());
        }
        if self.records.is_none() && self.runs.len() > 1 {
            print_table(&self.runs);
        }
        write_files(&self.runs, self.args)?;
        Ok(self.runs)
    }
}

/// Writes the output files requested by the flags.
pub fn write_files(runs: &[Summary], args: &ReportArgs) -> Result<(), Failure> {
    render(runs, args, |path, text| write(Some(path), || Ok(text)))
}

/// Passes each requested file and its text to `write`.
fn render(
    runs: &[Summary],
    args: &ReportArgs,
    write: fn(&PathBuf, String) -> Result<(), Failure>,
) -> Result<(), Failure> {
    args.report.iter().try_for_each(|path| write(path, html::html(runs)))?;
    args.junit.iter().try_for_each(|path| write(path, junit::junit(runs)))?;
    args.results.iter().try_for_each(|path| write(path, serde_json::to_string(runs).map_err(Failure::error)?))
}

/// Returns `Ok` if every run passed. Otherwise, fails with the exit code of the worst outcome.
pub fn verdict(runs: &[Summary]) -> Result<(), Failure> {
    let outcome = runs.iter().map(|run| run.outcome).max().unwrap_or(Outcome::Pass);
    if outcome == Outcome::Pass { Ok(()) } else { Err(Failure::silent().with_code(outcome.exit_code())) }
}

/// Prints one row for each run. The row of a run that did not pass includes the first reason for its verdict.
pub fn print_table(runs: &[Summary]) {
    let mut cells = vec![["SCENARIO", "VERDICT", "TIME", "REASON"].map(str::to_owned).to_vec()];
    cells.extend(runs.iter().map(|run| {
        let reason = run.reasons.first().map(|reason| reason.text.as_str()).unwrap_or_default();
        let reason = reason.lines().next().unwrap_or_default();
        vec![run.scenario.clone(), run.outcome.to_string(), format!("{:.0}s", run.seconds), reason.to_owned()]
    }));
    line("");
    print_cells(&cells, 3);
}

pub fn write(path: Option<&PathBuf>, text: impl FnOnce() -> Result<String, Failure>) -> Result<(), Failure> {
    let Some(path) = path else { return Ok(()) };
    write_quietly(path, &text()?)?;
    line_error(&format!("wrote {}", path.display()));
    Ok(())
}

pub fn write_quietly(path: &Path, text: &str) -> Result<(), Failure> {
    std::fs::write(path, text).map_err(|error| Failure::error(format!("writing {}: {error}", path.display())))
}
