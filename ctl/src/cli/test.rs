//! The flags of `squall test`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

/// Flags of a test of manifests.
#[derive(Debug, Args)]
pub struct TestArgs {
    /// Files and folders with manifests, a kustomize folder, a helm chart, or - for standard input
    #[arg(value_name = "PATH")]
    pub paths: Vec<PathBuf>,
    /// Files and folders, as for "apply"
    #[arg(short, long, value_name = "PATH", value_delimiter = ',')]
    pub filename: Vec<PathBuf>,
    /// Ask only these questions, like rollout,drain
    #[arg(long, value_name = "QUESTION", value_delimiter = ',')]
    pub only: Vec<String>,
    /// Do not ask these questions
    #[arg(long, value_name = "QUESTION", value_delimiter = ',')]
    pub skip: Vec<String>,
    /// Explain a question and print its scenario; without a name, list all; "assumptions" lists what is assumed
    #[arg(long, value_name = "QUESTION", num_args = 0..=1, default_missing_value = "")]
    pub explain: Option<String>,
    /// Write the scenario of each question into this folder, with the files that it uses, and run nothing
    #[arg(long, value_name = "DIR")]
    pub keep: Option<PathBuf>,
    /// Number of clusters side by side [default: two for each processor, at most 8]
    #[arg(long, value_parser = clap::value_parser!(u8).range(1..=16))]
    pub clusters: Option<u8>,
    /// Values file for a helm chart
    #[arg(long, value_name = "FILE")]
    pub values: Vec<PathBuf>,
    /// Value for a helm chart, like image.tag=v2
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// What makes the exit code 1
    #[arg(long, value_enum, default_value_t = FailOn::Errors)]
    pub fail_on: FailOn,
    /// File with known findings, which do not make the exit code 1. It is written if it does not exist
    #[arg(long, value_name = "FILE")]
    pub baseline: Option<PathBuf>,
    /// Output format on standard output
    #[arg(short, long, value_enum)]
    pub output: Option<TestOutput>,
    /// Write an HTML report with the timeline of each run
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Write the result as JUnit XML
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Write the result as SARIF, which shows findings at their lines
    #[arg(long, value_name = "FILE")]
    pub sarif: Option<PathBuf>,
    /// Write the result as Markdown
    #[arg(long, value_name = "FILE")]
    pub markdown: Option<PathBuf>,
    /// Write all objects into one new file, with the changes that have helped
    #[arg(long, value_name = "FILE")]
    pub mended: Option<PathBuf>,
}

/// What makes the exit code 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum FailOn {
    /// Any error that users see, also where no field helps
    Any,
    /// Errors that other manifests might prevent, and objects that do not work
    Errors,
    /// Only what one of the proposed changes mends
    Mendable,
    /// Nothing
    Never,
}

/// A form of the result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum TestOutput {
    Json,
    Markdown,
    Junit,
    Sarif,
}

#[derive(Debug, Args)]
pub struct EnvtestArgs {
    /// Folder for KUBEBUILDER_ASSETS
    #[arg(value_name = "DIR")]
    pub folder: PathBuf,
}
