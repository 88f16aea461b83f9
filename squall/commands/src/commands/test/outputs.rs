//! The files that a test writes. Each path is checked before the test, so that no result is lost to a typo.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::interruption::{Interrupted, UNFINISHED, has_earlier_result};
use squall_ctl_commands::output::{line_error, status, text};
use squall_manifest_files::boundary::{Boundary, resolve};
use squall_manifest_files::repository::Repository;
use squall_manifest_files::sources::Git;
use squall_manifest_test::report::{self, Report, Terminal};
use squall_manifest_test::{Baseline, Outcome};

use super::destination::{self, Readers};
use super::{INCONCLUSIVE, usage_error};
use crate::cli::{TestArgs, TestOutput};

/// The text at the start of every file that `--fixed` writes.
const FIXED_MARK: &str = "# Written by \"squall test";
/// The least width at which sentences are wrapped.
const MIN_COLUMNS: usize = 40;

/// A path, and the text to write there.
type File<'a> = (&'a PathBuf, Result<String, Failure>);

/// Where the result of a test goes.
pub struct Outputs<'a> {
    pub args: &'a TestArgs,
    /// The time before the manifests were read.
    pub started: SystemTime,
    /// The known findings from `--baseline`.
    baseline: Option<Baseline>,
    boundary: &'a Boundary,
}

impl<'a> Outputs<'a> {
    /// Checks that every file can be written, and reads the baseline.
    pub fn prepare(args: &'a TestArgs, boundary: &'a Boundary) -> Result<Self, Failure> {
        for path in [&args.report, &args.junit, &args.sarif, &args.markdown, &args.fixed, &args.write_baseline]
            .into_iter()
            .flatten()
        {
            destination::check(path, boundary)
                .map_err(|error| usage_error(format!("cannot write {}: {error}", path.display())))?;
        }
        check_replaceable("--fixed", args.fixed.as_deref(), |old| old.starts_with(FIXED_MARK))?;
        check_replaceable("--write-baseline", args.write_baseline.as_deref(), Baseline::has_header)?;
        let baseline = args.baseline.as_deref().map(|path| read_baseline(path, boundary));
        let started = squall_platform::time::system_time();
        Ok(Self { args, started, baseline: baseline.transpose()?, boundary })
    }

    /// Marks the findings that `--baseline` lists as known. With `--write-baseline`, writes a baseline from the current
    /// findings and applies that, unless the test is incomplete.
    pub async fn apply_baseline(&self, outcome: &mut Outcome, repository: &Repository) -> Result<(), Failure> {
        if let Some((baseline, path)) = self.baseline.as_ref().zip(self.args.baseline.as_ref()) {
            match old_baseline(path, outcome).await {
                Ok(Some(old)) => baseline.apply_edited(&old, outcome, repository),
                result => {
                    outcome
                        .untested
                        .extend(result.err().map(|error| format!("the change to {} ({error:#})", path.display())));
                    baseline.apply(outcome, repository);
                }
            }
        }
        match &self.args.write_baseline {
            Some(path) if outcome.warnings.is_empty() => {
                let baseline = Baseline::of(outcome, repository);
                self.write_file(path, &baseline.to_text())?;
                line_error(&format!("wrote {} findings to {}", baseline.count(), path.display()));
                baseline.apply(outcome, repository);
            }
            Some(path) => line_error(&format!("{} was not written, because the test is incomplete", path.display())),
            None => {}
        }
        Ok(())
    }

    /// Writes every file, and then prints the report. A failure to write one file does not affect the others.
    pub fn write(&self, report: &Report, outcome: &Outcome, repository: &Repository) -> Result<(), Failure> {
        let args = self.args;
        let fixed =
            || format!("{FIXED_MARK} --fixed\", which replaces this file.\n{}", report::fixed_manifests(outcome));
        let mut files = self.verdict_files(report, outcome, repository);
        files.extend(args.fixed.as_ref().map(|path| (path, Ok(fixed()))));
        let written = self.write_all(files);
        if !args.diff {
            text(&match args.output {
                Some(format) => render(format, report, repository)?,
                None if args.verbose || args.fix => self.plain_text(report),
                None => self.plain_text(report) + &report::next_step(report, terminal()),
            });
        }
        written
    }

    /// Prints the report whose fixes `--fix` has made. A format for programs has only the result of the next test.
    pub fn print_before_edits(&self, report: &Report) {
        if self.args.output.is_none() {
            text(&self.plain_text(report));
        }
    }

    /// Writes the inconclusive result of an interrupted test.
    pub fn write_interrupted(&self, interrupted: Interrupted, repository: &Repository) -> Result<(), Failure> {
        let (report, outcome) = self.without_verdict(interrupted.to_string(), repository);
        let written = self.write_all(self.verdict_files(&report, &outcome, repository));
        if let Some(format) = self.args.output {
            text(&render(format, &report, repository)?);
        }
        written
    }

    /// Replaces the files of an earlier test by inconclusive ones, so that they cannot stand for a test that gets killed.
    pub fn withdraw_earlier_results(&self, repository: &Repository) -> Result<(), Failure> {
        let (report, outcome) = self.without_verdict(UNFINISHED.to_owned(), repository);
        let mut files = self.verdict_files(&report, &outcome, repository);
        files.retain(|(path, _)| has_earlier_result(path));
        files.into_iter().try_for_each(|(path, contents)| self.write_file(path, &contents?))
    }

    fn without_verdict(&self, reason: String, repository: &Repository) -> (Report, Outcome) {
        let outcome = Outcome { warnings: vec![reason], seed: self.args.seed, ..Outcome::default() };
        (Report::new(&outcome, &[], repository), outcome)
    }

    fn plain_text(&self, report: &Report) -> String {
        if self.args.verbose { report::text(report, terminal()) } else { report::brief(report, terminal()) }
    }

    /// Returns the requested files that state the verdict.
    fn verdict_files(&self, report: &Report, outcome: &Outcome, repository: &Repository) -> Vec<File<'a>> {
        let args = self.args;
        let html = args.report.as_ref().map(|path| (path, Ok(report::html(report, &outcome.runs.timelines))));
        let others = [
            (&args.junit, TestOutput::Junit),
            (&args.sarif, TestOutput::Sarif),
            (&args.markdown, TestOutput::Markdown),
        ];
        let others =
            others.into_iter().filter_map(|(path, format)| Some((path.as_ref()?, render(format, report, repository))));
        html.into_iter().chain(others).collect()
    }

    fn write_all(&self, files: Vec<File<'_>>) -> Result<(), Failure> {
        let results = files.into_iter().map(|(path, contents)| {
            self.write_file(path, &contents?).map(|()| line_error(&format!("wrote {}", path.display())))
        });
        Failure::all(results.filter_map(Result::err).collect()).map_err(|failure| failure.with_code(INCONCLUSIVE))
    }

    fn write_file(&self, path: &Path, contents: &str) -> Result<(), Failure> {
        let readers = if self.args.fixed.as_deref() == Some(path) { Readers::Owner } else { Readers::Usual };
        destination::write(path, contents, readers, self.boundary)
            .map_err(|error| usage_error(format!("writing {}: {error}", path.display())).with_code(INCONCLUSIVE))
    }
}

/// Fails if `flag` would replace a file that has content, and that `is_own` does not recognize.
fn check_replaceable(flag: &str, path: Option<&Path>, is_own: fn(&str) -> bool) -> Result<(), Failure> {
    let Some(path) = path.filter(|path| path.is_file()) else { return Ok(()) };
    match squall_client::files::text(path) {
        Ok(old) if old.is_empty() || is_own(&old) => Ok(()),
        _ => Err(usage_error(format!(
            "{flag} would replace {}, which it did not generate; choose a new file",
            path.display()
        ))),
    }
}

fn read_baseline(path: &Path, boundary: &Boundary) -> Result<Baseline, Failure> {
    let real = boundary.check_named(path).map_err(std::io::Error::other);
    let text = real.and_then(|_| squall_client::files::text(path)).map_err(|error| match error.kind() {
        ErrorKind::NotFound => {
            "the baseline does not exist; correct the path, or create the file with --write-baseline".to_owned()
        }
        _ => error.to_string(),
    });
    text.and_then(|text| Baseline::parse(&text))
        .map_err(|error| usage_error(format!("reading {}: {error}", path.display())))
}

/// Returns the baseline at the base revision, if the tested change edits it.
async fn old_baseline(path: &Path, outcome: &Outcome) -> anyhow::Result<Option<Baseline>> {
    let base = outcome.base.as_ref().filter(|base| base.changed_files.contains(&resolve(path)));
    let Some(commit) = base.and_then(|base| base.commit.as_ref()) else { return Ok(None) };
    Baseline::parse(&Git::containing(path)?.text_at(commit, path).await?).map(Some).map_err(anyhow::Error::msg)
}

/// Returns what standard output can show. It follows the conventions `NO_COLOR`, `CLICOLOR_FORCE` and `COLUMNS`.
fn terminal() -> Terminal {
    let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    let columns = status::columns(std::io::stdout());
    let is_forced = variable("CLICOLOR_FORCE").is_some_and(|value| value != "0");
    Terminal {
        has_color: variable("NO_COLOR").is_none() && (columns.is_some() || is_forced),
        columns: columns.or_else(|| variable("COLUMNS")?.parse().ok()).map(|columns| columns.max(MIN_COLUMNS)),
    }
}

fn render(format: TestOutput, report: &Report, repository: &Repository) -> Result<String, Failure> {
    match format {
        TestOutput::Json => json(report),
        TestOutput::Markdown => Ok(report::markdown(report)),
        TestOutput::Junit => Ok(report::junit(report)),
        TestOutput::Sarif => json(&report::sarif(report, repository)),
    }
}

fn json(value: &impl serde::Serialize) -> Result<String, Failure> {
    serde_json::to_string_pretty(value).map(|text| text + "\n").map_err(Failure::error)
}
