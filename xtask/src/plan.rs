//! What a tier runs, as data.

/// The stages of a tier, in order.
#[derive(Debug, Default)]
pub struct Plan {
    pub stages: Vec<Stage>,
    /// What the tier leaves to others. It is printed at the end.
    pub note: Option<String>,
}

/// Sequences of steps that run side by side. The stage ends when all have ended.
#[derive(Debug, Default)]
pub struct Stage {
    pub foreground: Vec<Step>,
    pub background: Vec<(Priority, Vec<Step>)>,
    /// Whether a failure ends the run, as that of a build does. Otherwise the later results are still worth reading.
    pub is_essential: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Priority {
    Normal,
    /// Only the CPUs that other work leaves idle. Such steps must not depend on real time.
    Low,
}

/// Commands that run in order until one fails.
#[derive(Debug)]
pub struct Step {
    pub name: String,
    pub needs: Vec<Need>,
    pub commands: Vec<Command>,
}

/// A tool or permission without which a step is skipped.
#[derive(Debug, Clone, Copy)]
pub struct Need {
    pub name: &'static str,
    /// A command line that succeeds if the need is met.
    pub probe: &'static str,
    /// Whether `.ci/run` provides it, so that a skip is a failure there.
    pub is_provided: bool,
}

/// A program with its arguments. No shell is involved.
#[derive(Debug)]
pub struct Command {
    /// The line is split at the spaces that follow no backslash. In a word, `{ci}` then becomes the directory of the
    /// optimized binaries, `{dev}` that of the unoptimized ones, `{root}` the repository, `{work}` a temporary directory,
    /// `{day}` the seed of the day, and `{path}` the value of `PATH`. A path with `*` becomes the files that match.
    pub line: String,
    pub exit_code: i32,
}

impl Stage {
    pub fn of(steps: impl IntoIterator<Item = Step>) -> Self {
        Self { foreground: steps.into_iter().collect(), ..Self::default() }
    }

    pub fn essential(step: Step) -> Self {
        Self { is_essential: true, ..Self::of([step]) }
    }
}

impl Step {
    pub fn new(name: impl Into<String>, lines: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let commands = lines.into_iter().map(|line| Command { line: line.into(), exit_code: 0 }).collect();
        Self { name: name.into(), needs: Vec::new(), commands }
    }

    pub fn needing(self, needs: &[Need]) -> Self {
        Self { needs: needs.to_vec(), ..self }
    }
}

impl Need {
    pub const GO: Self = Self::provided("Go", "go version");
    pub const OPENSSL: Self = Self::provided("OpenSSL", "openssl version");
    /// `tomllib` came with that version.
    pub const PYTHON: Self = Self::provided("Python 3.11", "python3 -c __import__('tomllib')");
    pub const USER_NAMESPACES: Self = Self::provided("user namespaces", "unshare --map-root-user --mount true");

    pub const fn provided(name: &'static str, probe: &'static str) -> Self {
        Self { name, probe, is_provided: true }
    }
}
