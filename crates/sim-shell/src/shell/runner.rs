//! Runs scripts in the simulated shell.
//!
//! A value or outcome is assumed if it depends on a command that is not simulated, so that its real value is unknown.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use super::arithmetic::evaluate;
use super::parser::parse;
use super::syntax::{Command, CommandKind, Connector, Item, List, Pipeline, Simple, Until, Word};
use crate::environment::Environment;
use crate::streams::{Sink, Streams};
use crate::tools::Call;
use crate::tools::pattern::matches;
use crate::value::{Outcome, Provenance, Value};
use crate::variables::Variables;

/// After this many iterations, a loop sleeps on each iteration so it cannot monopolize the CPU. Running a script file
/// also counts as an iteration.
const UNTHROTTLED_ITERATIONS: u64 = 1_000;
const THROTTLE_DELAY: Duration = Duration::from_millis(10);
/// The maximum number of pending background commands. Any further background commands never run.
const MAX_BACKGROUND_JOBS: usize = 16;

/// The result of running a command line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunResult {
    /// The command exited.
    Exited(Outcome),
    /// The command started a server, so it never exits. The runtime simulates the server in its place.
    Serves,
}

/// The reason why the following commands are skipped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unwind {
    /// The script exits.
    Exit(Outcome),
    /// The function returns.
    Return(Outcome),
    /// `break` out of this many loops.
    Break(usize),
    /// `continue` with the nth enclosing loop.
    Continue(usize),
    /// The script has started a server, which never exits.
    Serve,
}

/// The outcome of a command, or the reason to skip the following commands.
pub type Flow = Result<Outcome, Unwind>;

/// Runs a command line with the given streams.
pub async fn run(argv: &[String], environment: &Environment, streams: Streams) -> RunResult {
    let argv: Vec<Value> = argv.iter().map(Value::known).collect();
    match Shell::new(environment, streams).call(&argv).await {
        Ok(outcome) | Err(Unwind::Exit(outcome) | Unwind::Return(outcome)) => RunResult::Exited(outcome),
        Err(Unwind::Break(_) | Unwind::Continue(_)) => RunResult::Exited(Outcome::from_code(0)),
        Err(Unwind::Serve) => RunResult::Serves,
    }
}

/// An interactive shell session.
pub struct Session<'a> {
    shell: Shell<'a>,
}

impl<'a> Session<'a> {
    /// Starts a session in a container.
    pub fn new(environment: &'a Environment) -> Self {
        let nowhere = Streams { input: None, client_input: None, output: Sink::Discard, errors: Sink::Discard };
        Self { shell: Shell::new(environment, nowhere) }
    }

    /// Returns the container's environment.
    pub const fn environment(&self) -> &'a Environment {
        self.shell.environment
    }

    /// Runs a line and returns its exit code. The code is returned as `Err` if the line exits the shell.
    pub async fn line(&mut self, text: &str, streams: Streams) -> Result<i32, i32> {
        let Some(list) = parse(text) else { return Ok(2) };
        // Reset the state, because the previous line may have been interrupted.
        (self.shell.streams, self.shell.depth, self.shell.has_unset_error) = (streams, 0, false);
        match self.shell.list(&list).await {
            Ok(outcome) => Ok(outcome.code),
            Err(Unwind::Exit(outcome)) => Err(outcome.code),
            Err(_) => Ok(0),
        }
    }
}

/// The state of a shell. A clone is a subshell, as in `(…)`.
#[derive(Clone)]
pub struct Shell<'a> {
    pub environment: &'a Environment,
    pub streams: Streams,
    pub variables: Variables,
    /// The working directory, or empty for the container's default.
    pub dir: String,
    /// The shell's name and positional parameters.
    pub arguments: Arc<[Value]>,
    pub functions: Arc<BTreeMap<String, Arc<List>>>,
    /// Whether the shell exits when a command fails (`set -e`).
    pub errexit: bool,
    /// Whether a pipeline fails if any of its commands fails (`set -o pipefail`).
    pub pipefail: bool,
    /// The outcome of the last command.
    pub last: Outcome,
    /// The outcome of the last `$(…)`.
    pub substituted: Option<Outcome>,
    /// Whether the shell must exit because a required variable is not set.
    pub has_unset_error: bool,
    /// Whether the current branch was chosen by a simulated or an assumed condition.
    pub branch_provenance: Provenance,
    /// The background commands. They only run when the script waits for them.
    pub background_jobs: Vec<Item>,
    /// Whether a condition is being evaluated, in which case `set -e` does not apply.
    pub in_condition: bool,
    /// The nesting depth of functions and shells.
    pub depth: usize,
    iterations: Arc<AtomicU64>,
}

impl<'a> Shell<'a> {
    fn new(environment: &'a Environment, streams: Streams) -> Self {
        Self {
            environment,
            streams,
            variables: Variables::from_environment(environment),
            dir: String::new(),
            arguments: Arc::default(),
            functions: Arc::default(),
            errexit: false,
            pipefail: false,
            last: Outcome::from_code(0),
            substituted: None,
            has_unset_error: false,
            branch_provenance: Provenance::Simulated,
            background_jobs: Vec::new(),
            in_condition: false,
            depth: 0,
            iterations: Arc::default(),
        }
    }

    /// Runs commands one after the other.
    pub fn list<'s>(&'s mut self, list: &'s List) -> BoxFuture<'s, Flow> {
        async move {
            let mut outcome = Outcome::from_code(0);
            for item in &list.items {
                outcome = self.item(item).await?;
            }
            Ok(outcome)
        }
        .boxed()
    }

    pub async fn item(&mut self, item: &Item) -> Flow {
        if item.in_background {
            if self.background_jobs.len() < MAX_BACKGROUND_JOBS {
                self.background_jobs.push(Item { in_background: false, ..item.clone() });
            }
            return Ok(Outcome::from_code(0));
        }
        let branch = self.branch_provenance;
        let mut is_last = item.then.is_empty();
        let mut outcome = self.pipeline(&item.first).await?;
        self.last = outcome;
        let mut is_negated = item.first.is_negated;
        for (index, (connector, pipeline)) in item.then.iter().enumerate() {
            if outcome.succeeded() == (*connector == Connector::And) {
                self.branch_provenance = self.branch_provenance.and(outcome.provenance);
                outcome = self.pipeline(pipeline).await?;
                self.last = outcome;
                (is_last, is_negated) = (index.saturating_add(1) == item.then.len(), pipeline.is_negated);
            }
        }
        self.branch_provenance = branch;
        let is_fatal = self.errexit && !self.in_condition && is_last && !is_negated;
        if is_fatal && !outcome.succeeded() { Err(Unwind::Exit(outcome)) } else { Ok(outcome) }
    }

    async fn pipeline(&mut self, pipeline: &Pipeline) -> Flow {
        let outcome = match (self.run_predefined(&pipeline.text), pipeline.commands.as_slice()) {
            (Some(outcome), _) => outcome,
            (None, [command]) => self.command(command).await?,
            (None, commands) => self.piped(commands).await?,
        };
        let code = if pipeline.is_negated { i32::from(outcome.succeeded()) } else { outcome.code };
        Ok(Outcome { code, ..outcome })
    }

    /// Runs a pipeline sequentially, passing each command's complete output to the next.
    async fn piped(&mut self, commands: &[Command]) -> Flow {
        let mut input = self.streams.input.clone();
        let mut failed = None;
        let mut outcome = Outcome::from_code(0);
        for (index, command) in commands.iter().enumerate() {
            let is_last = index.saturating_add(1) == commands.len();
            let written = Arc::new(Mutex::new(Value::default()));
            let mut shell = self.clone();
            shell.streams.input = input.take();
            if !is_last {
                shell.streams.output = Sink::Buffer(written.clone());
            }
            outcome = subshell_result(shell.command(command).await)?;
            failed = Some(outcome).filter(|outcome| !outcome.succeeded()).or(failed);
            input = Some(Arc::new(std::mem::take(&mut *written.lock())));
        }
        Ok(failed.filter(|_| self.pipefail).unwrap_or(outcome))
    }

    async fn command(&mut self, command: &Command) -> Flow {
        if command.redirects.is_empty() {
            return self.run_kind(&command.kind).await;
        }
        let before = self.streams.clone();
        let outcome = match self.redirect(&command.redirects).await {
            Some(failed) => Ok(failed),
            None => self.run_kind(&command.kind).await.map(|outcome| self.check_write_error(outcome)),
        };
        // `exec >file` applies to the rest of the script.
        let persists = matches!(&command.kind, CommandKind::Simple(Simple { words: argv, .. }) if argv == &[exec()]);
        if !persists {
            self.streams = before;
        }
        outcome
    }

    async fn run_kind(&mut self, kind: &CommandKind) -> Flow {
        match kind {
            CommandKind::Simple(simple) => self.simple(simple).await,
            CommandKind::Group(list) => self.list(list).await,
            CommandKind::Subshell(list) => subshell_result(self.clone().list(list).await),
            CommandKind::If { branches, otherwise } => self.conditional(branches, otherwise).await,
            CommandKind::Loop { until, condition, body } => self.while_loop(*until, condition, body).await,
            CommandKind::For { name, items, body } => self.for_loop(name, items, body).await,
            CommandKind::Case { subject, arms } => self.case(subject, arms).await,
            CommandKind::Arithmetic(word) => {
                let text = self.value(word).await;
                let is_true = evaluate(&text.text, &mut self.variables) != 0;
                Ok(Outcome {
                    code: i32::from(!is_true && text.provenance == Provenance::Simulated),
                    provenance: text.provenance,
                })
            }
            CommandKind::Function(name, body) => {
                Arc::make_mut(&mut self.functions).insert(name.clone(), body.clone());
                Ok(Outcome::from_code(0))
            }
        }
    }

    async fn simple(&mut self, simple: &Simple) -> Flow {
        self.substituted = None;
        let argv = self.fields(&simple.words).await?;
        let before = (!argv.is_empty()).then(|| self.variables.clone());
        for (name, word) in &simple.assignments {
            let value = self.value(word).await;
            self.variables.set(name, value);
        }
        if argv.is_empty() {
            // The outcome of an assignment is the outcome of its last `$(…)`.
            return Ok(self.substituted.take().unwrap_or(Outcome::from_code(0)));
        }
        let outcome = self.call(&argv).await;
        if let Some(before) = before.filter(|_| !simple.assignments.is_empty()) {
            self.variables = before;
        }
        outcome
    }

    /// Runs the condition of an `if` or a loop.
    async fn condition(&mut self, list: &List) -> Flow {
        let before = std::mem::replace(&mut self.in_condition, true);
        let outcome = self.list(list).await;
        self.in_condition = before;
        outcome
    }

    async fn conditional(&mut self, branches: &[(List, List)], otherwise: &List) -> Flow {
        let before = self.branch_provenance;
        let mut chosen = otherwise;
        for (condition, body) in branches {
            let outcome = self.condition(condition).await?;
            self.branch_provenance = self.branch_provenance.and(outcome.provenance);
            if outcome.succeeded() {
                chosen = body;
                break;
            }
        }
        let outcome = self.list(chosen).await;
        self.branch_provenance = before;
        outcome
    }

    async fn while_loop(&mut self, until: Until, condition: &List, body: &List) -> Flow {
        loop {
            let outcome = self.condition(condition).await?;
            // Leave the loop if its condition is only assumed. Such a condition never changes, so the loop would never
            // end.
            if outcome.provenance == Provenance::Assumed || outcome.succeeded() == (until == Until::Success) {
                return Ok(Outcome::from_code(0));
            }
            if let Some(end) = self.run_iteration(body).await {
                return end;
            }
        }
    }

    async fn for_loop(&mut self, name: &str, items: &[Word], body: &List) -> Flow {
        for value in self.fields(items).await? {
            self.variables.set(name, value);
            if let Some(end) = self.run_iteration(body).await {
                return end;
            }
        }
        Ok(self.last)
    }

    /// Runs the body of a loop once. Returns the outcome if the loop ends.
    async fn run_iteration(&mut self, body: &List) -> Option<Flow> {
        let branch = self.branch_provenance;
        let outcome = self.list(body).await;
        self.branch_provenance = branch;
        self.throttle().await;
        match outcome {
            Ok(_) | Err(Unwind::Continue(0 | 1)) => None,
            Err(Unwind::Break(0 | 1)) => Some(Ok(Outcome::from_code(0))),
            Err(Unwind::Break(loops)) => Some(Err(Unwind::Break(loops.saturating_sub(1)))),
            Err(Unwind::Continue(loops)) => Some(Err(Unwind::Continue(loops.saturating_sub(1)))),
            Err(other) => Some(Err(other)),
        }
    }

    /// Yields to other tasks after one iteration of a potentially endless loop.
    pub(crate) async fn throttle(&mut self) {
        if self.iterations.fetch_add(1, Ordering::Relaxed) < UNTHROTTLED_ITERATIONS {
            tokio::task::yield_now().await;
        } else {
            tokio::time::sleep(THROTTLE_DELAY).await;
        }
    }

    async fn case(&mut self, subject: &Word, arms: &[(Vec<Word>, List)]) -> Flow {
        let subject = self.value(subject).await;
        for (patterns, body) in arms {
            for pattern in patterns {
                let pattern = self.value(pattern).await;
                if matches(&pattern.text, &subject.text) {
                    return self.list(body).await;
                }
            }
        }
        Ok(Outcome::from_code(0))
    }

    /// Applies the image's predefined result for a command, if there is one.
    pub fn run_predefined(&self, command: &str) -> Option<Outcome> {
        let (code, text) = self.environment.predefined_result(command)?;
        self.streams.output.print(text);
        if !text.is_empty() && !text.ends_with('\n') {
            self.streams.output.print("\n");
        }
        Some(Outcome::from_code(code))
    }

    /// Builds the context for calling a tool.
    pub(crate) fn tool_call<'s>(&'s self, argv: &'s [Value]) -> Call<'s> {
        Call { argv, environment: self.environment, variables: &self.variables, streams: &self.streams, dir: &self.dir }
    }
}

fn exec() -> Word {
    let mut word = Word::default();
    word.push("exec", false);
    word
}

/// Converts the result of a subshell, whose `exit` or `break` does not affect its parent.
pub(crate) fn subshell_result(flow: Flow) -> Flow {
    match flow {
        Err(Unwind::Exit(outcome) | Unwind::Return(outcome)) => Ok(outcome),
        Err(Unwind::Break(_) | Unwind::Continue(_)) => Ok(Outcome::from_code(0)),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;
    use crate::fakes;

    /// Runs a script. Returns its exit code, whether that code is simulated or assumed, its duration in tenths of a
    /// second, and its output. Returns `None` if the script still runs after a day.
    async fn run_script(text: &str) -> Option<(i32, Provenance, u128, String)> {
        let environment = fakes::environment();
        let log = Arc::new(fakes::RecordedLog::default());
        let start = Instant::now();
        let argv = ["sh", "-c", text].map(str::to_owned);
        let running = run(&argv, &environment, Streams::to_log(log.clone()));
        let RunResult::Exited(outcome) = tokio::time::timeout(Duration::from_secs(86_400), running).await.ok()? else {
            return Some((0, Provenance::Assumed, 0, "serves".to_owned()));
        };
        let lines: Vec<String> = log.0.lock().split_terminator('\n').map(str::to_owned).collect();
        Some((outcome.code, outcome.provenance, start.elapsed().as_millis() / 100, lines.join("|")))
    }

    #[tokio::test(start_paused = true)]
    async fn scripts_have_expected_code_duration_and_output() {
        for (text, code, tenths, written) in [
            ("exit 3", 3, 0, ""),
            ("sleep 2; exit 300", 44, 20, ""),
            ("false || exit 7", 7, 0, ""),
            ("true || exit 7", 0, 0, ""),
            ("false && exit 7", 1, 0, ""),
            ("false; exit", 1, 0, ""),
            ("! false", 0, 0, ""),
            ("echo 'a; exit 9'; sleep 1", 0, 10, "a; exit 9"),
            ("sleep 1\nexit 2\n", 2, 10, ""),
            ("if [ $(expr 5 % 2) -ne 0 ]; then exit $(expr 2 + 3 \\* 4); fi", 14, 0, ""),
            ("expr 3 - 3", 1, 0, "0"),
            ("exit $(( $RANDOM / 32768 ))", 0, 0, ""),
            ("while true; do sleep 3; exit 4; done", 4, 30, ""),
            ("A=b C=1 exec sleep 1; exit 9", 0, 10, ""),
            ("for i in 1 2 3; do echo -n $i; sleep 1; done", 0, 30, "123"),
            ("for i in $(seq 3); do [ $i = 2 ] && break; done; echo $i", 0, 0, "2"),
            ("for i in {1..3}; do [ $i = 2 ] && continue; echo $i; done", 0, 0, "1|3"),
            ("for ((i = 0; i < 3; i++)); do sleep 1; done; echo $i", 0, 30, "3"),
            ("i=0; until [ $i -ge 5 ]; do i=$((i + 1)); sleep 1; done; exit $i", 5, 50, ""),
            ("if false; then echo a; elif true; then echo b; else echo c; fi", 0, 0, "b"),
            ("case db-0 in web*) echo a;; db*|x) echo b;; esac", 0, 0, "b"),
            ("f() { echo $1 $#; return 3; }; f 'a b' c; echo $?", 0, 0, "a b 2|3"),
            ("set -e; false || true; false; echo never", 1, 0, ""),
            ("set -e; if false; then :; fi; ! true; echo a", 0, 0, "a"),
            ("(exit 3); echo $?", 0, 0, "3"),
            ("x=$(echo a; exit 2) || echo $? $x", 0, 0, "2 a"),
            ("echo ${A:-b} ${A:+c} \"$A\"; A=web:80; echo ${A%:*} ${A#*:} ${#A}", 0, 0, "b |web 80 6"),
            ("A=a-b-2.x.y; echo ${A##*-} ${A#*-} ${A%%.*} ${A%.*}", 0, 0, "2.x.y b-2.x.y a-b-2 a-b-2.x"),
            (
                "[[ my-db-12 =~ -([0-9]+)$ ]] || exit 1; echo $((100 + ${BASH_REMATCH[1]})) $BASH_REMATCH",
                0,
                0,
                "112 -12",
            ),
            (
                "[[ a1 =~ ([0-9]) ]]; [[ a =~ ([0-9]) ]] || echo \"<${BASH_REMATCH[1]}>\"; env | grep -c BASH_",
                1,
                0,
                "<>|0",
            ),
            ("echo one two | { read a b; echo $b; }", 0, 0, "two"),
            ("echo $B ${B:?is missing}; echo never", 1, 0, "sh: B: is missing"),
            ("cat <<EOF | grep -c a\na\nb\nab\nEOF\necho c", 0, 0, "2|c"),
            ("A=b; cat <<EOF\n$A \"c\" $(echo d)\nEOF", 0, 0, "b \"c\" d"),
            ("A=b; cat <<'EOF'\n$A `\nEOF", 0, 0, "$A `"),
            ("echo out >/dev/null; echo err >&2; echo both 2>&1", 0, 0, "err|both"),
            ("timeout 5 sleep 9; echo $?", 0, 50, "124"),
            ("sleep 3 & wait; echo a", 0, 30, "a"),
            ("sh -c 'echo $0 $1' a b; /bin/sh -c 'echo $0 $#'", 0, 0, "a b|/bin/sh 0"),
            ("eval 'echo a' && command -v sleep", 0, 0, "a|/usr/bin/sleep"),
            ("f() { f; }; f", 2, 0, ""),
        ] {
            let expected = (code, Provenance::Simulated, tenths, written.to_owned());
            assert_eq!(run_script(text).await, Some(expected), "{text}");
        }
        for text in ["sleep infinity", "tail -f /dev/null", "while :; do echo a; sleep 60; done", "sleep inf & wait"] {
            assert_eq!(run_script(text).await, None, "{text} runs forever");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn scripts_work_with_files() {
        for (text, code, written) in [
            ("echo a > /tmp/x; echo b >> /tmp/x; cat /tmp/x; echo c > /tmp/x; cat /tmp/x", 0, "a|b|c"),
            ("cat /tmp/no || echo $?", 0, "cat: can't open '/tmp/no': No such file or directory|1"),
            ("dd if=/dev/zero of=/tmp/x bs=2 count=3 status=none; wc -c /tmp/x", 0, "6 /tmp/x"),
            ("echo abc | dd of=/tmp/x; cat /tmp/x", 0, "0+1 records in|0+1 records out|abc"),
            ("dd if=/dev/zero of=/tmp/x", 1, "dd: error writing: No space left on device"),
            ("touch /tmp/live; sleep 30; rm -f /tmp/live; [ -f /tmp/live ] || exit 3", 3, ""),
            (
                "mkdir /tmp/d && cd /tmp/d && touch a b .c && ls && pwd; cd /tmp/d/a; echo $PWD",
                0,
                "a|b|/tmp/d|sh: cd: can't cd to /tmp/d/a: Not a directory|/tmp/d",
            ),
            (
                "mkdir -p /tmp/d/e; echo 1 > /tmp/d/e/f; cp -r /tmp/d /tmp/g; mv /tmp/g/e/f /tmp/g/x; ls /tmp/g; cat /tmp/g/x",
                0,
                "e|x|1",
            ),
            (
                "mkdir /tmp/d; rm /tmp/d; rm -r /tmp/d; ls /tmp/d",
                1,
                "rm: '/tmp/d' is a directory|ls: /tmp/d: No such file or directory",
            ),
            ("echo a > /tmp/no/x; echo $?", 0, "sh: can't create /tmp/no/x: nonexistent directory|1"),
            ("cat < /tmp/no", 1, "sh: can't open /tmp/no: no such file"),
            ("cd /tmp; touch b.x a.x c; for f in *.x /tmp/c* /tmp/n*; do echo $f; done", 0, "a.x|b.x|/tmp/c|/tmp/n*"),
            (
                "printf 'a\nb b\nc\n' > /tmp/x; head -n 1 /tmp/x; tail -1 /tmp/x; tail -n +2 /tmp/x; wc -l < /tmp/x; wc -w /tmp/x",
                0,
                "a|c|b b|c|3|4 /tmp/x",
            ),
            ("echo port=80 > /tmp/x; grep -q port /tmp/x && echo \"$(</tmp/x)\"; grep x /tmp/x", 1, "port=80"),
            ("printf abc | hexdump -C", 0, "00000000  61 62 63|00000003"),
            ("printf abc | sha256sum", 0, "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad  -"),
            ("echo a | tee /tmp/x /tmp/y; while read -r line; do echo $line; done < /tmp/y", 0, "a|a"),
            ("ln -s x /tmp/l; echo a > /tmp/l; cat /tmp/x; [ -L /tmp/l ] && [ ! -L /tmp/x ]", 0, "a"),
            ("mkdir -p /tmp/d/e; ln -s d /tmp/l; ls -a /tmp/l/; ls -R /tmp/d", 0, ".|..|e|/tmp/d:|e||/tmp/d/e:"),
            (
                "cd /tmp; echo a > x; chmod 600 x; tar cf t x; rm x; tar xf t; cat x; tar tf t; [ -s x ] && [ ! -x x ]",
                0,
                "a|x",
            ),
        ] {
            let (found, provenance, _, lines) = run_script(text).await.unwrap();
            assert_eq!((found, provenance, lines.as_str()), (code, Provenance::Simulated, written), "{text}");
        }
        for (text, code, written) in [
            ("echo 'echo $1 $#; exit 3' > /tmp/x; sh /tmp/x a b; echo $?", 0, "a 2|3"),
            ("echo 'A=b' > /tmp/x; . /tmp/x; echo $A", 0, "b"),
            (
                "printf '#!/bin/sh -e\nfalse\necho never' > /tmp/x; /tmp/x; chmod +x /tmp/x; /tmp/x",
                1,
                "sh: /tmp/x: Permission denied",
            ),
            (
                "sh /tmp/no; /tmp/no",
                127,
                "sh: /tmp/no: No such file or directory|sh: /tmp/no: No such file or directory",
            ),
            ("echo 'echo a; /bin/sh /tmp/x' > /tmp/x; sh /tmp/x | head -n 1", 0, "a"),
        ] {
            let (found, provenance, _, lines) = run_script(text).await.unwrap();
            assert_eq!((found, provenance, lines.as_str()), (code, Provenance::Simulated, written), "{text}");
        }
        let followed = run_script("echo a > /tmp/x; timeout 3 tail -f /tmp/x; echo $?").await.unwrap();
        assert_eq!((followed.2, followed.3.as_str()), (30, "a|124"));
        // A command that is not simulated may have written any file.
        assert_eq!(
            run_script("npm run build; [ -f /tmp/built ] && cat /tmp/built && echo done").await.unwrap().3,
            "done"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn unsimulated_commands_have_assumed_results() {
        for (text, written) in [
            ("chown -R 999 /data && echo done", "done"),
            ("cp a b || exit 1; echo done", "done"),
            ("cp /usr/local/bin/app /tmp/app; /tmp/app && echo done", "done"),
            ("if ! cp a b; then exit 1; fi; echo done", "done"),
            ("[ -f /data/x ] || exit 1; echo done", "done"),
            ("until [ -f /shared/ready ]; do sleep 1; done; echo done", "done"),
            ("while ! kubectl get pod x; do sleep 1; done; echo done", "done"),
            ("until [ \"$(kubectl get pod x | grep -c Running)\" -ge 1 ]; do sleep 1; done; echo done", "done"),
            ("while true; do if [ \"$(cat /x)\" != ok ]; then sleep 9; else break; fi; done; echo done", "done"),
            ("while read -r line; do echo $line; done < /etc/x; echo done", "done"),
        ] {
            let (code, _, tenths, lines) = run_script(text).await.unwrap();
            assert_eq!((code, tenths, lines.as_str()), (0, 0, written), "{text}");
        }
        // An exit that depends on an assumption is assumed too.
        for text in ["npm start", "pgrep x && exit 1", "echo a | kubectl apply -f -", "node app.js & wait"] {
            let (code, provenance, ..) = run_script(text).await.unwrap();
            assert_eq!((code, provenance), (0, Provenance::Assumed), "{text}");
        }
        for text in
            ["exec nginx -g 'daemon off;'", "mysqld --character-set-server=utf8", "ncat --listen --send-only 3307"]
        {
            assert_eq!(run_script(&format!("sleep 1; {text}; exit 3")).await.unwrap().3, "serves", "{text}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn network_tools_fail_like_real_ones() {
        for (text, code, written) in [
            ("nc -z db 5432", 1, "nc: bad address 'db'"),
            ("ncat --recv-only db 3307", 1, "ncat: bad address 'db'"),
            ("nc db", 1, "Usage: nc [-z] [-w SECONDS] HOST PORT"),
            ("nslookup db.shop", 1, "** server can't find db.shop: NXDOMAIN|"),
            ("getent hosts db", 2, ""),
            ("HOSTNAME=q getent hosts q", 0, "127.99.0.2      q"),
            ("dig +short _http._tcp.db SRV; dig 9.0.80.127.in-addr.arpa. PTR", 0, ""),
            ("wget -q -O- http://web:80/x", 1, "wget: bad address 'web:80'"),
            ("curl web", 6, "curl: (6) Could not resolve host: web"),
            ("curl -s -o /dev/null -w '%{http_code}' web", 6, "000"),
            ("pg_isready -h db", 2, "db:5432 - no response"),
            ("PGHOST=db PGPORT=1 pg_isready", 2, "db:1 - no response"),
            ("redis-cli -h cache ping", 1, "Could not connect to Redis at cache:6379: Name or service not known"),
            ("mysqladmin ping -hdb --silent", 1, ""),
            ("echo >/dev/tcp/db/1", 1, "bash: db: Name or service not known"),
            ("curl -s web | jq -r .status", 0, ""),
            ("[ \"$(curl -s web | jq -r .status)\" = ok ]", 1, ""),
        ] {
            let (found, provenance, _, lines) = run_script(text).await.unwrap();
            assert_eq!((found, provenance, lines.as_str()), (code, Provenance::Simulated, written), "{text}");
        }
        let waited = run_script("./wait-for-it.sh db:1 -t 3 -- echo a").await.unwrap();
        let lines = "wait-for-it.sh: waiting 3 seconds for db:1|\
                     wait-for-it.sh: timeout occurred after waiting 3 seconds for db:1|a";
        assert_eq!((waited.0, waited.2, waited.3.as_str()), (0, 30, lines));
        assert_eq!(run_script("until nc -z db 5432; do sleep 1; done").await, None, "the script keeps waiting");
        // No request is sent outside the cluster.
        assert_eq!(run_script("until curl -sf https://elsewhere; do sleep 1; done").await.unwrap().2, 0);
    }
}
