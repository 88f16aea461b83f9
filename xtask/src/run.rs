//! Executes a [`Plan`]. All commands stay in this process group, so Ctrl-C ends them too.

use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{self, Stdio};
use std::time::{Instant, SystemTime};
use std::{env, fs, thread};

use crate::plan::{Plan, Priority, Stage, Step};
use crate::report::{Report, StepResult, Tally};

const SECONDS_PER_DAY: u64 = 86_400;
/// Cargo sets these variables for this program. They must not reach other builds, whose build scripts would run again,
/// or the comparisons.
const OWN_VARIABLES: [&str; 4] = ["CARGO_PKG_", "CARGO_MANIFEST_", "LD_LIBRARY_PATH", "SQUALL_KUBECONFIG_FALLBACK"];

/// What all commands of a run share.
struct Runner {
    root: PathBuf,
    /// Cargo's target directory.
    target: PathBuf,
    work: PathBuf,
    /// The seed of the simulations and the fuzzer.
    day: String,
    /// Whether a missing tool is a failure.
    forbids_skips: bool,
}

/// Runs the stages in the root of the repository.
pub fn all(plan: &Plan) -> io::Result<Report> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("");
    let today = SystemTime::UNIX_EPOCH.elapsed().map_err(io::Error::other)?.as_secs() / SECONDS_PER_DAY;
    let runner = Runner {
        target: root.join(env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into())),
        work: env::temp_dir().join(format!("squall-check-{}", process::id())),
        day: env::var("SQUALL_DAY").unwrap_or_else(|_| today.to_string()),
        forbids_skips: env::var_os("SQUALL_NO_SKIP").is_some(),
        root,
    };
    println!("SQUALL_DAY={} repeats the seeds of this run", runner.day);
    fs::create_dir(&runner.work)?;
    let report = runner.plan(plan);
    fs::remove_dir_all(&runner.work)?;
    report
}

impl Runner {
    fn plan(&self, plan: &Plan) -> io::Result<Report> {
        fs::write(self.skips_file(), "")?;
        let mut report = Report { note: plan.note.clone(), ..Report::default() };
        for stage in &plan.stages {
            let results = self.stage(stage)?;
            let has_failed = results.iter().any(|step| step.failure.is_some());
            report.steps.extend(results);
            if has_failed && stage.is_essential {
                break;
            }
        }
        report.skipped = fs::read_to_string(self.skips_file())?.lines().map(str::to_owned).collect();
        Ok(report)
    }

    /// The tests append to this file too, through `squall_tests::require`.
    fn skips_file(&self) -> PathBuf {
        self.work.join("skipped")
    }

    /// Runs a stage. The output of the background follows that of the foreground.
    fn stage(&self, stage: &Stage) -> io::Result<Vec<StepResult>> {
        let run = |steps: &[Step], priority, output: &mut dyn Write| -> io::Result<Vec<StepResult>> {
            steps.iter().map(|step| self.step(step, priority, output)).collect()
        };
        thread::scope(|scope| {
            let background = Vec::from_iter(stage.background.iter().map(|(priority, steps)| {
                scope.spawn(move || {
                    let mut output = Vec::new();
                    (run(steps, *priority, &mut output), output)
                })
            }));
            let mut results = run(&stage.foreground, Priority::Normal, &mut io::stdout())?;
            for thread in background {
                let (more, output) = thread.join().map_err(|_| io::Error::other("a thread has panicked"))?;
                io::stdout().write_all(&output)?;
                results.extend(more?);
            }
            Ok(results)
        })
    }

    fn step(&self, step: &Step, priority: Priority, output: &mut dyn Write) -> io::Result<StepResult> {
        writeln!(output, "\n== {}", step.name)?;
        let (start, mut tests) = (Instant::now(), Tally::default());
        let is_met =
            |probe| self.execute(probe, priority, &mut Tally::default(), &mut io::sink()).ok() == Some(Some(0));
        let mut failure = None;
        match step.needs.iter().find(|need| !is_met(need.probe)) {
            Some(need) if need.is_provided && self.forbids_skips => failure = Some(format!("needs {}", need.name)),
            Some(need) => {
                let line = format!("{}: needs {}\n", step.name, need.name);
                fs::File::options().append(true).open(self.skips_file())?.write_all(line.as_bytes())?;
            }
            None => {
                failure = step.commands.iter().find_map(|command| {
                    match self.execute(&command.line, priority, &mut tests, output) {
                        Ok(Some(code)) if code == command.exit_code => None,
                        Ok(Some(code)) => Some(format!("exit code {code} of {}", command.line)),
                        Ok(None) => Some(format!("a signal ended {}", command.line)),
                        Err(error) => Some(format!("running {}: {error}", command.line)),
                    }
                });
            }
        }
        let failure = failure.or_else(|| tests.is_vacuous().then(|| "no test ran".to_owned()));
        Ok(StepResult { name: step.name.clone(), time: start.elapsed(), tests, failure })
    }

    /// Runs a command line, copies its output, and returns its exit code.
    fn execute(
        &self,
        line: &str,
        priority: Priority,
        tests: &mut Tally,
        output: &mut dyn Write,
    ) -> io::Result<Option<i32>> {
        let (reader, writer) = io::pipe()?;
        let mut command = process::Command::new("nice");
        command.args(["-n", if priority == Priority::Low { "15" } else { "0" }]).args(self.words(line)?);
        command.current_dir(&self.root).env("SQUALL_SKIPPED", self.skips_file()).env("SQUALL_DAY", &self.day);
        for (name, _) in env::vars_os() {
            if OWN_VARIABLES.iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
                command.env_remove(name);
            }
        }
        let mut child = command.stdin(Stdio::null()).stdout(writer.try_clone()?).stderr(writer).spawn()?;
        // The command holds the writing end of the pipe.
        drop(command);
        for line in BufReader::new(reader).split(b'\n') {
            let line = String::from_utf8_lossy(&line?).into_owned();
            tests.read(&line);
            writeln!(output, "{line}")?;
        }
        Ok(child.wait()?.code())
    }

    /// Splits and expands a [command line](crate::plan::Command::line).
    fn words(&self, line: &str) -> io::Result<Vec<String>> {
        let values = [
            ("{ci}", self.target.join("ci").display().to_string()),
            ("{dev}", self.target.join("debug").display().to_string()),
            ("{root}", self.root.display().to_string()),
            ("{work}", self.work.display().to_string()),
            ("{day}", self.day.clone()),
            ("{path}", env::var("PATH").unwrap_or_default()),
            ("\0", " ".to_owned()),
        ];
        let mut words = Vec::new();
        for word in line.replace("\\ ", "\0").split_whitespace() {
            if word.contains('*') && word.contains('/') {
                words.extend(self.matching_files(word)?);
            } else {
                words.push(values.iter().fold(word.to_owned(), |word, (name, value)| word.replace(name, value)));
            }
        }
        Ok(words)
    }

    /// Expands a path in which components may start with `*`.
    fn matching_files(&self, pattern: &str) -> io::Result<Vec<String>> {
        let Some((directory, rest)) = pattern.split_once("/*") else {
            return Ok(Vec::from_iter(self.root.join(pattern).exists().then(|| pattern.to_owned())));
        };
        let (suffix, below) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let mut found = Vec::new();
        for entry in fs::read_dir(self.root.join(directory))? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.ends_with(suffix) && (below.is_empty() || entry.path().is_dir()) {
                found.extend(self.matching_files(&format!("{directory}/{name}{below}"))?);
            }
        }
        found.sort_unstable();
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Need;

    const MISSING: Need = Need::provided("a tool", "false");

    fn runner(test: &str) -> Runner {
        let work = env::temp_dir().join(format!("squall-check-{}-{test}", process::id()));
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).to_owned();
        Runner { root, target: "/my builds".into(), work, day: "7".to_owned(), forbids_skips: false }
    }

    fn report(runner: &Runner, stages: Vec<Stage>) -> String {
        fs::create_dir(&runner.work).unwrap();
        let report = runner.plan(&Plan { stages, note: None }).unwrap();
        fs::remove_dir_all(&runner.work).unwrap();
        assert_eq!(report.has_passed(), !report.to_string().contains("FAILED"));
        report.to_string()
    }

    #[test]
    fn words_keep_their_spaces_and_paths_are_expanded() {
        let words = runner("words").words("{ci}/squall a\\ b --seed={day} * ./*/main.rs src/*n.rs").unwrap();
        let expected = ["/my builds/ci/squall", "a b", "--seed=7", "*", "./src/main.rs"];
        assert_eq!(words, [&expected[..], &["src/main.rs", "src/plan.rs", "src/run.rs"]].concat());
    }

    #[test]
    fn failure_in_the_background_counts_and_only_an_essential_one_ends_the_run() {
        let behind = Stage {
            background: vec![(Priority::Low, vec![Step::new("behind", ["false", "true"])])],
            ..Stage::default()
        };
        let stages =
            vec![behind, Stage::essential(Step::new("build", ["false"])), Stage::of([Step::new("late", ["true"])])];
        let text = report(&runner("failure"), stages);
        assert!(text.ends_with("FAILED: behind: exit code 1 of false\nFAILED: build: exit code 1 of false"), "{text}");
        assert!(!text.contains("late"), "{text}");
    }

    #[test]
    fn tests_are_summed_and_a_step_without_any_fails() {
        let printing = |passed| format!("echo test result: ok. {passed} passed; 0 failed; 4 ignored");
        let (runner, mut output) = (runner("sums"), Vec::new());
        let mut run = |lines| runner.step(&Step::new("tests", lines), Priority::Normal, &mut output).unwrap();
        let steps = vec![run([printing(2), printing(3)]), run([printing(0), printing(0)])];
        let text = Report { steps, ..Report::default() }.to_string();
        assert!(text.ends_with("5 passed, 0 failed\nFAILED: tests: no test ran"), "{text}");
    }

    #[test]
    fn missing_tool_is_listed_and_fails_in_ci_if_ci_provides_it() {
        let stages = |need| vec![Stage::of([Step::new("lint", ["false"]).needing(&[need])])];
        let ci = Runner { forbids_skips: true, ..runner("skips") };
        let skipped = "  lint: needs a tool\n\n0 passed, 0 failed";
        assert!(report(&runner("skips"), stages(MISSING)).ends_with(skipped));
        assert!(report(&ci, stages(Need { is_provided: false, ..MISSING })).ends_with(skipped));
        assert!(report(&ci, stages(MISSING)).ends_with("FAILED: lint: needs a tool"));
    }
}
