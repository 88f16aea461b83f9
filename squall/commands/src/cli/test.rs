//! The flags of `squall test`.

use std::path::PathBuf;

use clap::builder::{FalseyValueParser, PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use squall_cluster::ProcessImages;
use squall_ctl_commands::cli::Shard;
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_test::Check;
use squall_manifest_test::real_images::ImageSource;

const CHANGE: &str = "Testing a change";
const IMAGES: &str = "Real images";
const INPUT: &str = "Rendering";
const OUTPUT: &str = "Results";
const PROGRAMS: &str = "Real programs";
const SHARDS: &str = "Splitting a test";

/// The flags that run no check.
const WITHOUT_CHECKS: [&str; 4] = ["explain", "export", "init", "read_cluster"];
/// The flags that need a verdict.
const WITH_VERDICT: [&str; 11] =
    ["baseline", "diff", "fix", "fixed", "junit", "markdown", "merge", "output", "report", "sarif", "write_baseline"];

/// The flags with which a new baseline would lack errors, or would accept them without a decision.
const WITHOUT_NEW_BASELINE: [&str; 9] =
    ["base", "baseline", "environments", "fetch", "from", "from_cluster", "from_set", "from_values", "watch"];

/// The flags of a manifest test.
#[derive(Debug, Args)]
pub struct TestArgs {
    /// Manifests, Helm charts or kustomizations to test [default: the targets in squall.yaml]
    ///
    /// A directory is searched for manifests, charts and kustomizations. Use - to read from standard input.
    #[arg(value_name = "PATH")]
    pub paths: Vec<PathBuf>,
    /// Files or directories to test, in the same form as for "apply"
    #[arg(short, long, value_name = "PATH", value_delimiter = ',')]
    pub filename: Vec<PathBuf>,
    /// Exclude paths that match this pattern, in .gitignore syntax
    #[arg(long, value_name = "PATTERN")]
    pub exclude: Vec<String>,
    /// Run only these checks, like rollout,drain
    ///
    /// A check applies one event, such as a rollout or a node drain, to a workload. Run --explain without a name to
    /// list all checks.
    #[arg(long, value_name = "CHECK", value_delimiter = ',')]
    pub only: Vec<Check>,
    /// Skip these checks
    #[arg(long, value_name = "CHECK", value_delimiter = ',')]
    pub skip: Vec<Check>,
    /// Describe a check or a rule, and exit
    ///
    /// A check applies one event, such as a rollout, to a workload. A rule reads the results of the checks, and reports
    /// one kind of problem in your manifests. For a check, this flag also prints the steps that would run for your
    /// manifests. If a check and a rule have the same name, use rules/NAME for the rule.
    ///
    /// Pass no name to list all checks. Pass "rules" to list all rules, or "assumptions" to list what the test assumes
    /// about your workloads and cluster. Pass "profiles" to show what each workload is taken for, how each fact is
    /// known, and the line for squall.yaml that settles each guess.
    #[arg(long, value_name = "NAME", num_args = 0..=1, default_missing_value = "")]
    pub explain: Option<String>,
    /// Write each check's scenario and files to this directory, and exit
    #[arg(long, value_name = "DIR")]
    pub export: Option<PathBuf>,
    /// Generate a squall.yaml project file for the manifests that are found, print a CI workflow, and exit
    #[arg(long, conflicts_with_all = ["explain", "export"])]
    pub init: bool,
    /// Describe your cluster's nodes and storage classes in squall.yaml, and exit
    ///
    /// This lists the nodes, pods and storage classes of the cluster that --kubeconfig and --context select. It changes
    /// nothing in that cluster, and only the "cluster" block in squall.yaml.
    #[arg(long, conflicts_with_all = ["explain", "export", "init", "paths", "filename"])]
    pub read_cluster: bool,
    /// List the environments, their owners and what nothing deploys, and exit
    ///
    /// An environment is everything that Argo CD, Flux or helmfile deploys to one cluster. Add -o json for scripts.
    #[arg(long, conflicts_with_all = ["explain", "export", "init", "read_cluster", "base", "from", "from_cluster"])]
    pub environments: bool,
    /// Download the charts and kustomize bases that the test needs into the cache, and exit
    ///
    /// A later test with --offline and the same paths and flags then finds them. With --base or --from, only the sources that
    /// the old version names are contacted. No command of the repository runs. The exit code is 4 if a download fails.
    #[arg(long, conflicts_with_all = ["explain", "export", "init", "read_cluster", "environments", "from_cluster", "watch"])]
    pub fetch: bool,
    /// Number of clusters to run in parallel [default: one per CPU; on real processes, four per CPU and at most 16]
    ///
    /// The result of a simulation does not depend on this number.
    #[arg(long, value_parser = clap::value_parser!(u8).range(1..))]
    pub clusters: Option<u8>,
    /// How to run the test clusters
    #[arg(long, value_enum, default_value_t = TestBackend::Auto)]
    pub backend: TestBackend,
    /// Seed of the simulation
    ///
    /// The same manifests and the same seed give the same result. If the placement of pods can vary, the checks that depend
    /// on it also use the next two seeds.
    #[arg(long, default_value_t = 0)]
    pub seed: u64,
    /// Neither use nor store the results of earlier simulations
    ///
    /// A simulation repeats exactly, so its result is kept in $XDG_CACHE_HOME/squall/runs, by default below ~/.cache.
    #[arg(long, env = "SQUALL_NO_CACHE", hide_env_values = true, value_parser = FalseyValueParser::new())]
    pub no_cache: bool,
    /// Also make the runs that are not expected to change a finding
    ///
    /// Every workload is simulated, even if another has the same shape. Several pods always get three seeds, and each fix
    /// is verified alone in every check. The test of a change also runs the checks whose result the change cannot alter.
    #[arg(long)]
    pub exhaustive: bool,
    /// Test again whenever a file is saved, until Ctrl-C
    #[arg(short, long, conflicts_with_all = WITHOUT_CHECKS, conflicts_with_all = ["fix", "shard", "merge"])]
    pub watch: bool,

    /// Simulate only one share of the targets, like 2/4, and store the results instead of giving a verdict
    #[arg(long, value_name = "INDEX/TOTAL", requires = "results", conflicts_with_all = WITHOUT_CHECKS, conflicts_with_all = WITH_VERDICT, help_heading = SHARDS)]
    pub shard: Option<Shard>,
    /// Directory outside the project in which --shard stores its results
    #[arg(long, value_name = "DIR", requires = "shard", help_heading = SHARDS)]
    pub results: Option<PathBuf>,
    /// Give the verdict from the results of all shards, which are in this directory or its subdirectories
    ///
    /// The result is the same as that of a single test. Runs that no shard has made are simulated now.
    #[arg(long, value_name = "DIR", conflicts_with_all = WITHOUT_CHECKS, help_heading = SHARDS)]
    pub merge: Option<PathBuf>,

    #[command(flatten)]
    pub change: OldVersionArgs,

    /// Namespace for Helm releases and for objects without a namespace [default: default]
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
    /// Kubernetes version of your cluster, like 1.31
    ///
    /// The version is passed to Helm charts. Proposed fixes use only fields that this version supports.
    #[arg(long, value_name = "VERSION", help_heading = INPUT)]
    pub kube_version: Option<String>,
    /// Pod Security level of your namespaces: privileged, baseline or restricted
    ///
    /// A label on a Namespace in the manifests takes precedence. To pin a version, write restricted:v1.31.
    #[arg(long, value_name = "LEVEL", help_heading = INPUT)]
    pub pod_security: Option<squall_api::pod_security::Standard>,
    /// Additional API versions to report to Helm charts, like monitoring.coreos.com/v1
    #[arg(long, value_name = "VERSION", value_delimiter = ',', help_heading = INPUT)]
    pub api_versions: Vec<String>,
    /// Set a ${NAME} placeholder in the manifests
    ///
    /// Placeholders that are not set get a generated value.
    #[arg(long = "var", value_name = "NAME=VALUE", value_parser = parse_variable, help_heading = INPUT)]
    pub variables: Vec<(String, String)>,
    /// Let no input cause a connection, and use only the charts, bases and images in the cache
    ///
    /// Without this flag, Squall downloads remote charts, missing dependencies of charts, and remote kustomize bases. To fill the
    /// cache, run with --fetch first.
    #[arg(long, env = "SQUALL_OFFLINE", hide_env_values = true, value_parser = FalseyValueParser::new(), help_heading = INPUT)]
    pub offline: bool,
    /// Let --fetch contact the repositories at or below this URL, even if the old version does not name them
    #[arg(long, value_name = "URL", requires = "fetch", help_heading = INPUT)]
    pub allow_source: Vec<String>,
    /// Test only this environment; --environments lists them
    #[arg(long, value_name = "NAME", help_heading = INPUT)]
    pub environment: Vec<String>,
    /// Validate custom objects against the CRDs in this file or directory too
    #[arg(long, value_name = "PATH", help_heading = INPUT)]
    pub crds: Vec<PathBuf>,
    /// Allow links, charts, kustomizations, squall.yaml and real programs to use this path outside the project
    #[arg(long, value_name = "PATH", help_heading = INPUT)]
    pub allow_path: Vec<PathBuf>,
    /// Run helmfile and the commands in squall.yaml
    ///
    /// They run with all of your privileges, so pass this flag only for a repository and a change that you trust.
    #[arg(long, help_heading = INPUT)]
    pub allow_commands: bool,

    /// How to run real programs in pods
    ///
    /// A process image, such as process:./web, runs a program from this machine instead of a simulated container.
    /// "auto" runs the program only in Linux namespaces. "isolated" also requires them for real images. "landlock" falls
    /// back to Landlock, under which the program can read the project and use the network. "plain" runs the
    /// program unconfined, with all of your privileges. "off" uses a simulated container instead of the program. With
    /// "plain" or "off", real images are only read, as with --image-facts.
    #[arg(long, value_name = "MODE", value_enum, default_value = "auto", hide_possible_values = true, help_heading = PROGRAMS)]
    pub process_images: ProcessImages,

    #[command(flatten)]
    pub images: TestImageArgs,

    /// The findings that cause exit code 1
    #[arg(long, value_enum, default_value_t = FailOn::Errors, help_heading = OUTPUT)]
    pub fail_on: FailOn,
    /// Ignore the known findings listed in this file
    ///
    /// The file must exist. To create it, use --write-baseline.
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub baseline: Option<PathBuf>,
    /// Accept the current errors, and write them to a file for --baseline
    ///
    /// An existing baseline is replaced. An incomplete test writes nothing.
    #[arg(long, value_name = "FILE", conflicts_with_all = WITHOUT_CHECKS, conflicts_with_all = WITHOUT_NEW_BASELINE, help_heading = OUTPUT)]
    pub write_baseline: Option<PathBuf>,
    /// Show every check, finding, note and assumption
    #[arg(long, help_heading = OUTPUT)]
    pub verbose: bool,
    /// Output format
    #[arg(short, long, value_enum, help_heading = OUTPUT)]
    pub output: Option<TestOutput>,
    /// Write an HTML report with the timeline of each run
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub report: Option<PathBuf>,
    /// Write the result as JUnit XML
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub junit: Option<PathBuf>,
    /// Write the result as SARIF, for inline annotations in code review
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub sarif: Option<PathBuf>,
    /// Write the result as Markdown
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub markdown: Option<PathBuf>,
    /// Write all objects to a new file, with the verified fixes applied
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub fixed: Option<PathBuf>,
    /// Make the verified fixes in your manifests, chart values and overlays
    ///
    /// Comments and formatting are kept, and only files in the project are changed. The edited files are then tested
    /// again, and that test gives the exit code and the reports.
    #[arg(long, conflicts_with_all = WITHOUT_CHECKS, help_heading = OUTPUT)]
    pub fix: bool,
    /// Print the edits of --fix as a patch instead of the result, and change nothing
    ///
    /// The exit code is 1 if there are edits.
    #[arg(long, conflicts_with_all = WITHOUT_CHECKS, conflicts_with_all = ["fix", "output"], help_heading = OUTPUT)]
    pub diff: bool,
}

// The flags that name the old version of the manifests. A doc comment would replace the help text of the command.
#[derive(Debug, Args)]
#[group(conflicts_with_all = ["init", "read_cluster"])]
pub struct OldVersionArgs {
    /// Test the upgrade from the old version at this path
    ///
    /// The old version is deployed first, then upgraded under load, and then rolled back. Only what changed is tested.
    #[arg(long, value_name = "PATH", conflicts_with = "base", help_heading = CHANGE)]
    pub from: Vec<PathBuf>,
    /// Test the upgrade from a git revision, like origin/main
    ///
    /// As in a pull request, the old version is the commit at which HEAD branched off from the revision. The new
    /// version is the work tree. The work tree and the index are not changed.
    #[arg(long, value_name = "REVISION", help_heading = CHANGE)]
    pub base: Option<String>,
    /// Test the upgrade from what runs in your cluster
    ///
    /// This lists objects in the cluster that --kubeconfig and --context select. It changes nothing there, and never
    /// requests the value of a Secret.
    #[arg(long, conflicts_with_all = ["from", "base", "from_values", "from_set"], help_heading = CHANGE)]
    pub from_cluster: bool,
    /// Pass with a warning if the untested parts of a change could not be tested before either
    ///
    /// The old version must have had the same obstacle. Template lines that no tested values render are allowed too. A change
    /// that makes something untestable, or adds something that cannot be rendered, still exits with 4.
    #[arg(long, help_heading = CHANGE)]
    pub allow_existing_gaps: bool,
    /// Values file for the old version, in place of the other values files
    #[arg(long, value_name = "FILE", help_heading = CHANGE)]
    pub from_values: Vec<PathBuf>,
    /// Value for the old version, which takes precedence over --set
    #[arg(long, value_name = "KEY=VALUE", help_heading = CHANGE)]
    pub from_set: Vec<String>,
    /// The tool that applies a new version [default: inferred from the manifests]
    #[arg(long, value_name = "TOOL", value_parser = deploy_tool_parser(), help_heading = CHANGE)]
    pub deploy_tool: Option<DeployTool>,
}

// The flags that choose real images.
#[derive(Debug, Args)]
pub struct TestImageArgs {
    /// Run the real images: all, or those that match patterns like nginx,ghcr.io/acme/*
    ///
    /// Each image is measured once, and all checks simulate what was measured. The rollout and its fixes are then
    /// confirmed with real containers. Images come from the cache, from Docker or Podman, or from their registry.
    #[arg(long, value_name = "PATTERNS", num_args = 0..=1, require_equals = true, value_delimiter = ',', default_missing_value = "*", help_heading = IMAGES)]
    pub real_images: Option<Vec<String>>,
    /// Read the configuration and the files of images, but do not run them
    ///
    /// Without patterns, this applies to all images that --real-images does not name.
    #[arg(long, value_name = "PATTERNS", num_args = 0..=1, require_equals = true, value_delimiter = ',', default_missing_value = "*", help_heading = IMAGES)]
    pub image_facts: Option<Vec<String>>,
    /// Take images from an archive of "docker save" or from an OCI layout
    ///
    /// IMAGE is the name in the manifests, if the source has one image under another name. The images of a source
    /// run, unless --image-facts selects them or --real-images names only others.
    #[arg(long = "image-source", value_name = "[IMAGE=]PATH", help_heading = IMAGES)]
    pub sources: Vec<ImageSource>,
    /// Ignore realImages in squall.yaml
    #[arg(long, conflicts_with_all = ["real_images", "image_facts", "sources"], help_heading = IMAGES)]
    pub no_real_images: bool,
}

/// How the test clusters run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum TestBackend {
    /// Real processes for targets with real programs, and a simulation for all others
    Auto,
    /// Each cluster runs in one process on a virtual clock. Real programs cannot take part
    Simulation,
    /// Each cluster runs as separate processes in real time, which takes minutes
    Processes,
}

/// The findings that cause exit code 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum FailOn {
    /// Errors, advice, and any failed request
    Any,
    /// Errors
    Errors,
    /// Only errors with a verified fix
    Fixable,
    /// Never fail because of findings
    Never,
}

/// The output format of the result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum TestOutput {
    Json,
    Markdown,
    Junit,
    Sarif,
}

fn deploy_tool_parser() -> impl TypedValueParser<Value = DeployTool> {
    PossibleValuesParser::new(DeployTool::NAMES).try_map(|name| name.parse::<DeployTool>())
}

fn parse_variable(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())).ok_or("expected NAME=VALUE")
}
