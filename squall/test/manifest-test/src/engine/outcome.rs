//! The result of a test, before it becomes a report.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_lab::runner::Backend;
use squall_manifest_files::base::Base;
use squall_manifest_files::files::FileUses;
use squall_manifest_model::{Model, Workload};
use squall_objects::ObjectId;

use crate::agreement::RealRun;
use crate::application::ApplicationResult;
use crate::check::Check;
use crate::finding::Finding;
use crate::harm;
use crate::observation::Behavior;
use crate::rule::Harm;
use crate::runner::ReportedRuns;
use crate::verdict::ExistingGaps;

/// The result of a test.
#[derive(Debug, Default)]
pub struct Outcome {
    /// The result of each target.
    pub targets: Vec<TargetOutcome>,
    /// The problems of the test clusters. They make the result uncertain, but are not faults in the manifests.
    pub warnings: Vec<String>,
    /// What was requested but did not run, such as real images. Unlike warnings, these entries do not affect the
    /// verdict.
    pub untested: Vec<String>,
    /// Whether each file was read, skipped or left out when the targets were loaded.
    pub files: FileUses,
    /// The runs of the checks whose results are reported.
    pub runs: ReportedRuns,
    /// The random seed for the first run of each simulated check.
    pub seed: u64,
    /// The selected checks.
    pub checks: Vec<Check>,
    /// How long the test took.
    pub duration: Duration,
    /// The old version that the manifests were compared with. It is set only if a change is tested.
    pub base: Option<Base>,
    /// Whether a change may pass although a part of it is untested, if that part could not be tested before either.
    pub existing_gaps: ExistingGaps,
}

/// The result of a test for one target.
#[derive(Debug, Default)]
pub struct TargetOutcome {
    /// The model of the target.
    pub model: Model,
    /// The backend that ran its checks.
    pub backend: Backend,
    /// The observed behavior of each workload, in model order.
    pub behaviors: Vec<Behavior>,
    /// The result of simulating all workloads together.
    pub application: ApplicationResult,
    /// The findings.
    pub findings: Vec<Finding>,
    /// The errors of the old version that the change fixes.
    pub fixed: Vec<Finding>,
    /// The errors that the change accepts by editing the project file or the baseline.
    pub excused: Vec<Finding>,
    /// The earlier commit that the findings were compared with too.
    pub ancestor: Option<String>,
    /// The indexes of the workloads whose old version did not start.
    pub never_started: BTreeSet<usize>,
    /// The checks that were left out because the change cannot alter their result, each with the index of its workload.
    pub unaltered: BTreeSet<(usize, Check)>,
    /// The Services that got requests although they are not the entry of their workloads.
    pub other_services: BTreeSet<ObjectId>,
    /// The checks that were repeated with real containers.
    pub real_runs: Vec<RealRun>,
    /// The checks that were not repeated with real containers, although the workload's images can run. Each entry
    /// includes the reason.
    pub unconfirmed: Vec<String>,
}

impl TargetOutcome {
    pub(crate) fn harm(&self, finding: &Finding) -> Harm {
        harm::harm(finding, finding.workload.map(|index| &self.behaviors[index]))
    }

    /// Returns the finding that matches one from another test of the same manifests.
    pub(crate) fn counterpart(&self, other: &Finding) -> Option<&Finding> {
        let same = self.findings.iter().filter(|it| it.has_same_cause(other));
        same.filter(|it| it.object == other.object || (it.workload.is_some() && it.workload == other.workload))
            .max_by_key(|it| it.fails())
    }

    /// Returns the workloads that call `workload`, directly or through others.
    #[must_use]
    pub fn callers(&self, workload: &Workload) -> Vec<&Workload> {
        let id = self.model.document(workload.object.document).id(&self.model.target.namespace);
        let names = self.application.callers.get(&id).into_iter().flatten();
        names.filter_map(|name| self.model.workloads.iter().find(|other| other.object.name == *name)).collect()
    }

    /// Returns whether a workload or a Job took part in the joint run of all workloads. `title` is its kind and name,
    /// such as `Job migrate`.
    #[must_use]
    pub fn ran_in_application(&self, title: &str) -> bool {
        self.application.components.iter().any(|id| id.to_string() == title)
    }
}
