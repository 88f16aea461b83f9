//! The flags of `test`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use squall_cluster::ProcessImages;
use squall_manifest_test::Check;

const INPUT: &str = "Rendering";
const OUTPUT: &str = "Results";
const PROGRAMS: &str = "Real programs";

/// Flags of a test of manifests.
#[derive(Debug, Args)]
pub struct TestArgs {
    /// Files, or directories with manifests, charts and kustomizations; - for standard input [default: the targets of squall.yaml]
    #[arg(value_name = "PATH")]
    pub paths: Vec<PathBuf>,
    /// Files and directories, as for "apply"
    #[arg(short, long, value_name = "PATH", value_delimiter = ',')]
    pub filename: Vec<PathBuf>,
    /// Leave out the paths that match this pattern, as in .gitignore
    #[arg(long, value_name = "PATTERN")]
    pub exclude: Vec<String>,
    /// Run only these checks, like rollout,drain
    #[arg(long, value_name = "CHECK", value_delimiter = ',')]
    pub only: Vec<Check>,
    /// Do not run these checks
    #[arg(long, value_name = "CHECK", value_delimiter = ',')]
    pub skip: Vec<Check>,
    /// Explain a check and print its scenario; without a name, list the checks; "assumptions" lists what is assumed
    #[arg(long, value_name = "CHECK", num_args = 0..=1, default_missing_value = "")]
    pub explain: Option<String>,
    /// Write the scenario of each check and its files into this directory, and run nothing
    #[arg(long, alias = "keep", value_name = "DIR")]
    pub export: Option<PathBuf>,
    /// Write a project file, squall.yaml, for what is found, and run nothing
    #[arg(long, conflicts_with_all = ["explain", "export"])]
    pub init: bool,
    /// Number of clusters side by side [default: two for each CPU, at most 8]
    #[arg(long, value_parser = clap::value_parser!(u8).range(1..=16))]
    pub clusters: Option<u8>,

    /// Namespace of Helm releases, and of objects that name none [default: default]
    #[arg(short, long, help_heading = INPUT)]
    pub namespace: Option<String>,
    /// Values file for Helm charts
    #[arg(long, value_name = "FILE", help_heading = INPUT)]
    pub values: Vec<PathBuf>,
    /// Value for Helm charts, like image.tag=v2
    #[arg(long, value_name = "KEY=VALUE", help_heading = INPUT)]
    pub set: Vec<String>,
    /// Release name for Helm charts [default: test]
    #[arg(long, value_name = "NAME", help_heading = INPUT)]
    pub release: Option<String>,
    /// Kubernetes version of your cluster, like 1.31: charts see it, and fixes use only what it has
    #[arg(long, value_name = "VERSION", help_heading = INPUT)]
    pub kube_version: Option<String>,
    /// API versions that charts see in addition to the built-in ones, like monitoring.coreos.com/v1
    #[arg(long, value_name = "VERSION", value_delimiter = ',', help_heading = INPUT)]
    pub api_versions: Vec<String>,
    /// Value of a ${NAME} placeholder; without one, a value is made up
    #[arg(long = "var", value_name = "NAME=VALUE", value_parser = variable, help_heading = INPUT)]
    pub variables: Vec<(String, String)>,

    /// How to run programs that manifests name: auto (in a sandbox), isolated (only in namespaces), plain (with all of your
    /// rights) or off (simulate them)
    #[arg(long, value_name = "HOW", value_enum, default_value = "auto", hide_possible_values = true, help_heading = PROGRAMS)]
    pub process_images: ProcessImages,
    /// Let those programs use a file or directory outside the project
    #[arg(long, value_name = "PATH", help_heading = PROGRAMS)]
    pub allow_path: Vec<PathBuf>,

    /// What makes the exit code 1
    #[arg(long, value_enum, default_value_t = FailOn::Errors, help_heading = OUTPUT)]
    pub fail_on: FailOn,
    /// File with known findings, which do not fail the test. It is written if it does not exist
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub baseline: Option<PathBuf>,
    /// Format on standard output
    #[arg(short, long, value_enum, help_heading = OUTPUT)]
    pub output: Option<TestOutput>,
    /// Write an HTML report with the timeline of each run
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub report: Option<PathBuf>,
    /// Write the result as JUnit XML
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub junit: Option<PathBuf>,
    /// Write the result as SARIF, which shows findings at their lines
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub sarif: Option<PathBuf>,
    /// Write the result as Markdown
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub markdown: Option<PathBuf>,
    /// Write all objects into one new file, with the verified fixes applied
    #[arg(long, alias = "mended", value_name = "FILE", help_heading = OUTPUT)]
    pub fixed: Option<PathBuf>,
}

/// What makes the exit code 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum FailOn {
    /// Errors, advice, and any failed request
    Any,
    /// Errors
    Errors,
    /// Only errors with a verified fix
    #[value(alias = "mendable")]
    Fixable,
    /// Nothing
    Never,
}

/// A format of the result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum TestOutput {
    Json,
    Markdown,
    Junit,
    Sarif,
}

fn variable(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())).ok_or("expected NAME=VALUE")
}
