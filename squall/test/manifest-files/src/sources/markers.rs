//! Tells from the text of a job's input which Flux and Argo CD objects the job may render.

use std::sync::LazyLock;

use regex::bytes::Regex;

use super::fingerprint::Fingerprint;

static SYNC: LazyLock<Regex> = LazyLock::new(|| pattern(r"repoURL|kustomize\.toolkit\.fluxcd\.io/v"));
static PODS: LazyLock<Regex> = LazyLock::new(|| pattern("containers|dependencies:"));
static PROJECT: LazyLock<Regex> = LazyLock::new(|| pattern("AppProject"));
static DEPENDENCY: LazyLock<Regex> = LazyLock::new(|| pattern("dependsOn"));
static RELEASE: LazyLock<Regex> = LazyLock::new(|| pattern(r"helm\.toolkit\.fluxcd\.io/v"));
static GIT_SOURCE: LazyLock<Regex> = LazyLock::new(|| pattern("GitRepository"));
static CHART_SOURCE: LazyLock<Regex> = LazyLock::new(|| pattern("HelmRepository|OCIRepository"));

/// Compiles a pattern that is a part of the program.
#[expect(clippy::expect_used, reason = "the tests use each pattern")]
pub fn pattern(text: &'static str) -> Regex {
    Regex::new(text).expect("the pattern is valid")
}

/// Returns whether a text may define an `Application`, an `ApplicationSet` or a Flux `Kustomization`.
pub fn mentions_syncs(text: &str) -> bool {
    SYNC.is_match(text.as_bytes())
}

impl Fingerprint {
    /// Whether the job may define an `Application`, an `ApplicationSet` or a Flux `Kustomization`.
    pub fn may_define_syncs(&self) -> bool {
        self.mentions(&SYNC)
    }

    /// Whether the job may define a `HelmRelease`.
    pub fn may_define_releases(&self) -> bool {
        self.mentions(&RELEASE)
    }

    /// Whether the job may define a `HelmRelease` that waits for another.
    pub fn may_define_dependents(&self) -> bool {
        self.may_define_releases() && self.mentions(&DEPENDENCY)
    }

    /// Whether the job may define a workload, itself or in a subchart.
    pub fn may_define_pods(&self) -> bool {
        self.mentions(&PODS)
    }

    /// Whether the job may define a source of Flux, or use one.
    pub fn may_name_sources(&self) -> bool {
        self.mentions(&CHART_SOURCE) || self.mentions(&GIT_SOURCE)
    }

    /// Whether the job may decide which files of this repository are deployed.
    pub fn may_deploy_files(&self) -> bool {
        self.may_define_syncs()
            || self.mentions(&GIT_SOURCE)
            || self.mentions(&PROJECT)
            || (self.may_define_releases() && !self.mentions(&CHART_SOURCE))
    }
}
