//! Prints the map of a sweep, and writes its files.

use squall_lab::report::{Summary, junit};
use squall_referee::verdict::Outcome;
use squall_sweep::map::Map;
use squall_sweep::mark::FailOn;
use squall_sweep::{html, markdown, remedy, text};

use super::outputs::{self, check_writable, verdict, write, write_quietly};
use crate::cli::{MapArgs, ReportArgs, StatusOutput};
use crate::failure::Failure;
use crate::interruption::{Interrupted, UNFINISHED, has_earlier_result};
use crate::output::{line, line_error};

/// The flags that say how a sweep is reported.
pub struct MapOutputs<'a> {
    pub files: &'a ReportArgs,
    pub map: &'a MapArgs,
    pub format: Option<StatusOutput>,
    pub fail_on: &'a [FailOn],
}

impl MapOutputs<'_> {
    /// Checks up front that the files can be written, and withdraws an earlier summary.
    pub fn prepare(&self) -> Result<(), Failure> {
        outputs::check(self.files)?;
        self.map.markdown.iter().chain(&self.map.remedy).try_for_each(|path| check_writable(path))?;
        let earlier = self.map.markdown.iter().find(|path| has_earlier_result(path));
        earlier.map_or(Ok(()), |path| write_quietly(path, &markdown::incomplete(UNFINISHED)))
    }

    /// Ends a command that was interrupted before it had a map.
    pub fn finish_without_map(&self, interrupted: Interrupted) -> Result<(), Failure> {
        write(self.map.markdown.as_ref(), || Ok(markdown::incomplete(&interrupted.to_string())))?;
        outputs::finish_without_results(self.files, interrupted)
    }

    /// Prints the map, writes the files, and fails with the exit code of the verdict. `missing` are the runs that the map
    /// should have had.
    pub fn finish(&self, map: &mut Map, missing: Option<Summary>) -> Result<(), Failure> {
        map.conclude();
        let cases = Vec::from_iter(map.test_cases(self.fail_on).into_iter().chain(missing));
        let outcome = cases.iter().map(|case| case.outcome).max().unwrap_or(Outcome::Pass);
        match self.format {
            Some(StatusOutput::Json) => line(&serde_json::to_string_pretty(map).map_err(Failure::error)?),
            None if self.map.details => text::details(map, outcome).lines().for_each(line),
            None => text::summary(map, outcome, self.fail_on).lines().for_each(line),
        }
        write(self.files.report.as_ref(), || Ok(html::html(map)))?;
        write(self.map.markdown.as_ref(), || Ok(markdown::markdown(map, outcome, self.fail_on)))?;
        let verdict = verdict(&cases);
        self.write_junit(cases)?;
        write(self.files.results.as_ref(), || serde_json::to_string(map).map_err(Failure::error))?;
        self.write_remedy()?;
        verdict
    }

    /// Writes the test cases, if `--junit` asks for them. A result that the user has chosen to fail on is a failure.
    pub fn write_junit(&self, mut cases: Vec<Summary>) -> Result<(), Failure> {
        for case in cases.iter_mut().filter(|case| case.outcome == Outcome::Degraded && !self.fail_on.is_empty()) {
            case.outcome = Outcome::Fail;
        }
        write(self.files.junit.as_ref(), || Ok(junit::junit(&cases)))
    }

    /// The user may have edited an earlier copy of the script, or have named the deploy script itself.
    fn write_remedy(&self) -> Result<(), Failure> {
        let Some(path) = &self.map.remedy else { return Ok(()) };
        if path.symlink_metadata().is_ok() {
            line_error(&format!("kept {}, which exists", path.display()));
        } else {
            remedy::save(path).map_err(|error| Failure::error(format!("writing {}: {error}", path.display())))?;
            line_error(&format!("wrote {}", path.display()));
        }
        Ok(())
    }
}
