//! `squall test`: plays what may happen to manifests, and says what users would have seen.
//!
//! `source` reads the manifests, `known` has the findings of earlier runs. `squall_lab::rehearsal` does the rest.

mod known;
mod origin;
mod source;

use std::path::{Path, PathBuf};

use squall_api::manifest;
use squall_cluster::own_name;
use squall_lab::rehearsal::report::{self, Told, Verdict};
use squall_lab::rehearsal::{App, News, Options, Part, Question, Stack, mended, questions, rehearse, script};

use crate::cli::{FailOn, TestArgs, TestOutput};
use crate::failure::{Failure, MISUSED};
use crate::interruption::Interruption;
use crate::output::{line, line_error, text};

/// So many clusters run side by side for each processor: they mostly wait.
const FOR_EACH: usize = 2;
/// So many are enough for any laptop.
const MOST: usize = 8;
/// The word that asks for what is assumed.
const ASSUMPTIONS: &str = "assumptions";
/// The first line of the mended objects.
const MENDED: &str = "# Written by \"squall test --mended\", which replaces this file.\n";

/// Runs the command.
pub async fn run(args: TestArgs) -> Result<(), Failure> {
    let asked = chosen(&args).map_err(|failure| failure.with_code(MISUSED))?;
    let is_explained = args.explain.is_some();
    if is_explained && args.paths.is_empty() && args.filename.is_empty() {
        return explain(args.explain.as_deref().unwrap_or_default(), &asked, None);
    }
    let (read, unread) = source::read(&args).await.map_err(|failure| failure.with_code(MISUSED))?;
    args.mended.as_deref().map(spare).transpose()?;
    let mut stack = Stack::of(read.clone());
    stack.refused.extend(unread);
    if is_explained || args.keep.is_some() {
        stack.refused.iter().for_each(|refused| line_error(&format!("left out: {}: {}", refused.at, refused.problem)));
    }
    if let Some(word) = &args.explain {
        return explain(word, &asked, Some(&stack));
    }
    if let Some(folder) = &args.keep {
        return keep(&stack, &asked, folder);
    }
    play(&args, &read, &stack, asked).await
}

/// Refuses to write the mended objects over a file of the user's, such as one that is tested.
fn spare(path: &Path) -> Result<(), Failure> {
    let is_own = || std::fs::read(path).is_ok_and(|old| old.is_empty() || old.starts_with(MENDED.as_bytes()));
    if path.is_file() && !is_own() {
        let problem = format!("--mended would replace {}, which it has not written; name a new file", path.display());
        return Err(Failure::error(problem).with_code(MISUSED));
    }
    Ok(())
}

/// Returns the questions that the flags ask for.
fn chosen(args: &TestArgs) -> Result<Vec<Question>, Failure> {
    let all = questions()?;
    let names: Vec<&str> = all.iter().map(|question| question.name.as_str()).collect();
    let unknown = args.only.iter().chain(&args.skip).find(|word| !names.contains(&word.as_str()));
    if let Some(unknown) = unknown {
        return Err(Failure::error(format!("no question is named {unknown:?}; there are: {}", names.join(", "))));
    }
    let is_asked = |question: &Question| {
        (args.only.is_empty() || args.only.contains(&question.name)) && !args.skip.contains(&question.name)
    };
    Ok(all.into_iter().filter(is_asked).collect())
}

/// Explains a question, with its scenario if there are manifests; or lists all.
fn explain(word: &str, asked: &[Question], stack: Option<&Stack>) -> Result<(), Failure> {
    if word == ASSUMPTIONS {
        stack.map(|stack| stack.assumed.as_slice()).unwrap_or_default().iter().for_each(|assumed| line(assumed));
        squall_lab::rehearsal::ASSUMED.iter().for_each(|assumed| line(assumed));
        return Ok(());
    }
    if word.is_empty() {
        asked.iter().for_each(|question| line(&format!("{:<12} {}", question.name, question.explain)));
        return Ok(());
    }
    let found = questions()?.into_iter().find(|question| question.name == word);
    let question = found.ok_or_else(|| Failure::error(format!("no question is named {word:?}")).with_code(MISUSED))?;
    line(&question.explain);
    if let Some(stack) = stack {
        let script = script(stack, &App::all(stack), &[&question]);
        text(&format!("\n{}", manifest::to_yaml(&script.scenario)));
    }
    Ok(())
}

/// Writes a scenario for each question, so that people can grow their own from it.
fn keep(stack: &Stack, asked: &[Question], folder: &Path) -> Result<(), Failure> {
    let write = |name: &str, text: &str| {
        let path = folder.join(name);
        std::fs::write(&path, text).map_err(|error| Failure::error(format!("writing {}: {error}", path.display())))
    };
    std::fs::create_dir_all(folder)
        .map_err(|error| Failure::error(format!("creating {}: {error}", folder.display())))?;
    let apps = App::all(stack);
    for question in asked.iter().filter(|question| apps.iter().any(|app| question.concerns(stack, app))) {
        let script = script(stack, &apps, &[question]);
        script.files.iter().try_for_each(|(name, text)| write(name, text))?;
        let name = format!("{}.yaml", question.name);
        write(&name, &manifest::to_yaml(&script.scenario))?;
        line(&format!("{} chaos run {}", own_name(), folder.join(name).display()));
    }
    Ok(())
}

async fn play(args: &TestArgs, read: &[Part], stack: &Stack, questions: Vec<Question>) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    let folder = tempfile::Builder::new().prefix("squall-test-").tempdir().map_err(Failure::error)?;
    let cores = std::thread::available_parallelism().map_or(1, usize::from).saturating_mul(FOR_EACH).min(MOST);
    let lanes = args.clusters.map_or(cores, usize::from);
    let options = Options { questions, lanes, folder: folder.path().to_owned() };
    let outcome = tokio::select! {
        outcome = rehearse(stack, &options, tell) => outcome?,
        signal = interruption.wait() => return Err(Failure::error(format!("interrupted by {signal}"))),
    };
    let told = report::tell(stack, &outcome);
    write(args.report.as_ref(), || Ok(report::page(&told, &outcome.records)))?;
    write(args.junit.as_ref(), || Ok(report::junit(&told)))?;
    write(args.sarif.as_ref(), || as_json(&report::sarif(&told)))?;
    write(args.markdown.as_ref(), || Ok(report::markdown(&told)))?;
    write(args.mended.as_ref(), || Ok(format!("{MENDED}{}", mended(read, stack, &outcome.findings))))?;
    text(&match args.output {
        None => report::text(&told),
        Some(TestOutput::Json) => as_json(&told)?,
        Some(TestOutput::Markdown) => report::markdown(&told),
        Some(TestOutput::Junit) => report::junit(&told),
        Some(TestOutput::Sarif) => as_json(&report::sarif(&told))?,
    });
    let is_new = known::has_news(args.baseline.as_deref(), &told)?;
    if told.verdict != Verdict::Pass && !outcome.records.is_empty() {
        let kept = folder.keep();
        line_error(&format!("the runs are in {}", kept.display()));
        if let Some(worst) = told.apps.iter().flat_map(|app| &app.rows).max_by_key(|row| row.lost) {
            let (run, (revision, _)) = (worst.evidence.run, worst.evidence.revisions);
            let journal = kept.join(format!("run-{run}/cluster/data/apiserver-0/journal"));
            line_error(&format!(
                "see \"{}\": {} ui {} --revision {revision}",
                worst.title,
                own_name(),
                journal.display()
            ));
        }
    }
    match code(args.fail_on, &told, is_new) {
        0 => Ok(()),
        code => Err(Failure::silent().with_code(code)),
    }
}

fn code(fail_on: FailOn, told: &Told, is_new: bool) -> u8 {
    let fails = match fail_on {
        FailOn::Any => {
            told.verdict == Verdict::Fail || told.apps.iter().flat_map(|app| &app.rows).any(|row| row.lost > 0)
        }
        FailOn::Errors => told.verdict == Verdict::Fail,
        FailOn::Mendable => told.mends.iter().any(|mend| mend.is_proven),
        FailOn::Never => return 0,
    };
    match told.verdict {
        Verdict::Inconclusive => 4,
        _ => u8::from(fails && is_new),
    }
}

/// Tells what is known already.
fn tell(news: News<'_>) {
    line_error(&match news {
        News::Works(app, after) => {
            format!(
                "{app}: takes requests {:.0} s after it was deployed, in a real cluster",
                after.as_secs_f64() * 10.0
            )
        }
        News::Answered(answer) if answer.requests == 0 => format!("{}: {}: done", answer.app, answer.question),
        News::Answered(answer) => {
            format!("{}: {}: {} of {} requests lost", answer.app, answer.question, answer.lost, answer.requests)
        }
        News::Trying(changes) => format!("trying {changes} changes"),
    });
}

fn as_json(value: &impl serde::Serialize) -> Result<String, Failure> {
    serde_json::to_string_pretty(value).map(|text| text + "\n").map_err(Failure::error)
}

fn write(path: Option<&PathBuf>, text: impl FnOnce() -> Result<String, Failure>) -> Result<(), Failure> {
    let Some(path) = path else { return Ok(()) };
    std::fs::write(path, text()?).map_err(|error| Failure::error(format!("writing {}: {error}", path.display())))?;
    line_error(&format!("wrote {}", path.display()));
    Ok(())
}
