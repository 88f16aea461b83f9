//! What a rule declares about itself. Code outside `rules` reads only these declarations, and never names a rule.

use std::cmp::Ordering;
use std::fmt::{self, Debug, Display};
use std::ops::Deref;

use serde::{Serialize, Serializer};
use squall_application::Failure;
use squall_manifest_files::change::Change;
use squall_manifest_model::Model;

use crate::check::{Check, Occasion};

/// A kind of finding. [`Rule::ALL`] lists the rules.
#[derive(Clone, Copy)]
pub struct Rule(pub(crate) &'static Declaration);

/// The declaration of a rule.
#[derive(Debug)]
pub struct Declaration {
    /// The identifier in reports, baseline files and `squall.yaml`. The rule's directory has the same name, with `_`
    /// instead of `-`.
    pub id: &'static str,
    /// The problem that the rule finds, as a sentence.
    pub problem: &'static str,
    /// The general remedy for the problem, as a sentence.
    pub remedy: &'static str,
    /// The sections of the rule's manual page, as Markdown.
    pub page: &'static str,
    /// The checks that can expose the problem; empty if the rule needs no particular check.
    pub checks: &'static [Check],
    /// The kind of evidence that the rule needs to report a finding.
    pub proof: Proof,
    /// The identifiers of the rules that this rule supersedes, because it explains the problem better.
    ///
    /// A finding of this rule hides the findings of those rules for the same workload. If [`Self::checks`] is not
    /// empty, the superseding finding must also cover every check in which the superseded finding occurred. For
    /// example, a finding from `drain` alone does not hide a finding from both `drain` and `rollout`.
    pub supersedes: &'static [&'static str],
    /// Whether the rule is still being tried out. Such a rule reports advice instead of errors, so it never fails a test.
    pub is_preview: bool,
    /// The attributes that affect how the rule's findings are verified, compared with real runs, and reported.
    pub properties: &'static [Property],
    /// The checks whose manual pages reuse the "Failing example" section of this rule's [`Self::page`].
    pub example_of: &'static [Check],
    /// The existing fields that the rule's fix may overwrite. Each entry is the suffix of a JSON pointer. The fix may
    /// also add new fields.
    pub overwrites: &'static [&'static str],
    /// Proposes a fix for an error of the whole application.
    pub repair: fn(&Model, &Failure) -> Option<Repair>,
}

/// A fix for a failure of the whole application.
pub struct Repair {
    pub changes: Vec<Change>,
    pub trade_off: &'static str,
}

/// The kind of evidence that a rule needs to report a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proof {
    /// The manifests alone show the problem. A run may still measure its effect.
    Manifests,
    /// The real image of a container shows the problem.
    Image,
    /// The manifests contain a risky pattern. The rule reports the pattern only after a run confirms the harm.
    PatternAndRun,
    /// Only a run shows the problem.
    Run,
}

/// What a finding does to users. The worst variant comes first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// Stored data is lost.
    LostData,
    /// Something is down until someone intervenes.
    LastingOutage,
    /// The release fails, or does not finish.
    StuckRelease,
    /// Requests or tasks fail during an event, such as a rollout or a drain.
    Downtime(Occasion),
    /// No effect on users was seen.
    #[default]
    Other,
}

/// An optional attribute of a rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Property {
    /// The problem does the given harm, which cannot be measured in failed requests. The user cannot accept it with
    /// `mayBeDown` in `squall.yaml`.
    Harms(Harm),
    /// If the same workload also has a finding of the named rule, reports show this rule's finding as a consequence of
    /// that finding.
    FollowsFrom(&'static str),
    /// Many teams accept the problem. Reports show it last, and suggest a line for `squall.yaml` to accept it.
    OftenIntended,
    /// The rule only notes an outage that no manifest can avoid. A change that makes the outage much longer gets advice.
    NotesOutage,
    /// The problem only delays the effect of a change. It breaks no version, and it is no reason to stop a revert.
    OnlyDelays,
    /// A finding is about all failed requests of a check, even if other findings already explain some of the failures.
    CountsAllLosses,
    /// A finding from a check matters only if the workload serves requests.
    NeedsUsers,
    /// The findings depend on the nodes and the storage classes of the cluster.
    DependsOnCluster,
    /// The findings depend on how an app starts and stops, so a run with real containers can refute them.
    Refutable,
    /// The fix also guards against a broken future version of the app, which checks such as `never-ready` simulate.
    /// The findings of those checks stand even if the current version passes with real containers.
    GuardsBrokenVersions,
    /// The rule explains only one kind of loss: requests that are in flight when a pod stops. A real app may respond
    /// too quickly to show that loss.
    AboutOpenRequests,
    /// The findings depend on how pods are replaced, and the controller of a custom kind may replace them differently.
    DependsOnStrategy,
    /// The findings depend on which nodes the pods happen to get. The fix is verified on a cluster with an additional
    /// tainted node, because a wrong spread constraint does harm only there.
    DependsOnPlacement,
    /// The problem blocks every rollout, including the rollout of an unrelated change.
    BlocksRollout,
    /// Clients that retry can hide the problem. The report compares the failed requests with and without retries.
    HiddenByRetries,
    /// A fix for one container may merely move the failures to the next container in the pod. That container then needs
    /// its own fix.
    FixMovesLoss,
    /// This rule's fix must be applied together with the named rule's fix, if the workload needs both.
    FixNeeds(&'static str),
    /// In some charts, this rule's fix takes effect only if the values also contain the named rule's fix.
    ChartNeeds(&'static str),
    /// The rule reports violations of the given requirement, such as `PodsStart`, when all workloads run together.
    Reports(squall_application::Outcome),
    /// The rule reports those violations of the requirement that the deploy of a change causes.
    ReportsInUpgrade(squall_application::Outcome),
    /// The object of a finding does not work, so the simulation of the whole application leaves it out.
    BreaksObject,
}

impl Harm {
    /// Whether the harm stays until someone intervenes.
    #[must_use]
    pub fn is_lasting(self) -> bool {
        self <= Self::StuckRelease
    }
}

impl Declaration {
    /// The defaults for the optional fields. They describe a stable rule, which can fail a test.
    pub(crate) const STABLE: Self = Self {
        id: "",
        problem: "",
        remedy: "",
        page: "",
        checks: &[],
        proof: Proof::Manifests,
        supersedes: &[],
        is_preview: false,
        properties: &[],
        example_of: &[],
        overwrites: &[],
        repair: |_, _| None,
    };
}

impl Rule {
    /// Returns the identifier of the rule in reports, baseline files and `squall.yaml`.
    #[must_use]
    pub const fn id(self) -> &'static str {
        self.0.id
    }

    /// Returns the problem that the rule finds.
    #[must_use]
    pub const fn problem(self) -> &'static str {
        self.0.problem
    }

    /// Returns the general remedy for the problem.
    #[must_use]
    pub const fn remedy(self) -> &'static str {
        self.0.remedy
    }

    /// Returns the sections of the rule's manual page, as Markdown.
    #[must_use]
    pub const fn documentation(self) -> &'static str {
        self.0.page
    }

    /// Returns the harm that the rule declares.
    #[must_use]
    pub fn harm(self) -> Option<Harm> {
        self.properties.iter().find_map(|it| if let Property::Harms(harm) = it { Some(*harm) } else { None })
    }

    /// Whether the rule declares `property`.
    #[must_use]
    pub fn has(self, property: Property) -> bool {
        self.properties.contains(&property)
    }
}

impl Deref for Rule {
    type Target = Declaration;

    fn deref(&self) -> &Declaration {
        self.0
    }
}

impl PartialEq for Rule {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

impl Eq for Rule {}

impl PartialOrd for Rule {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Rule {
    fn cmp(&self, other: &Self) -> Ordering {
        self.id.cmp(other.id)
    }
}

impl Debug for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.id)
    }
}

impl Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.id)
    }
}

impl Serialize for Rule {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.id)
    }
}
