//! Acts as a deploy tool, such as Helm or Argo CD. Applies one version of the manifests step by step, waits for each
//! step, and prunes the removed objects.

use std::collections::BTreeSet;

use squall_workload::fact::Premise;
use squall_workload::release::ComponentKind;
use tokio::time::sleep;

use super::cluster::{Cluster, PROPAGATION_TIME};
use super::storage::marker_prefix;
use crate::failure::{Event, Failure};
use crate::plan::{Component, Manifest, Removal, Step, Version};

/// The deploy step of ordinary objects, which have no hook or sync wave annotation.
const MAIN_STEP: Step = (1, 0);

impl Cluster {
    /// Deploys `to` in place of `from`. Returns a failure for each workload or Job that gets stuck.
    pub async fn deploy(&self, to: &'static Version, from: Option<&'static Version>) -> anyhow::Result<Vec<Failure>> {
        let world = self.world;
        self.switch_to(to);
        let step_of = |manifest: &Manifest| match world.event() {
            None => Some(MAIN_STEP),
            Some(Event::Rollback) => manifest.rollback,
            Some(_) => world.plan.step(manifest),
        };
        let runs = |it: &&Component| it.kind != ComponentKind::CronJob;
        let steps: BTreeSet<Step> = to.manifests().filter_map(step_of).chain([MAIN_STEP]).collect();
        let last_main = steps.iter().rfind(|step| step.0 == MAIN_STEP.0).copied();
        let mut stuck = Vec::new();
        let mut has_continued = false;
        for step in steps {
            has_continued = !stuck.is_empty();
            let is_same = |new: &Manifest| {
                from.is_some_and(|from| from.objects.iter().any(|old| old.id == new.id && old.json == new.json))
            };
            for object in to.objects.iter().filter(|object| step_of(object) == Some(step) && !is_same(object)) {
                self.write(object.json.clone()).await?;
            }
            let components =
                Vec::from_iter(to.components.iter().filter(runs).filter(|it| step_of(&it.manifest) == Some(step)));
            for component in &components {
                if component.kind == ComponentKind::Job {
                    self.restart(component).await?;
                } else {
                    self.apply(component).await?;
                }
            }
            if let Some(from) = from.filter(|_| Some(step) == last_main) {
                self.prune(from, to).await?;
            }
            for component in self.settle(components).await {
                stuck.push((component, self.explain(component).await?));
            }
        }
        // A real tool would have stopped at the first failure. The simulation continues, to find out whether the failed
        // step was only waiting for a later step.
        if has_continued {
            self.settle(stuck.iter().map(|(component, _)| *component)).await;
        }
        let mut failures =
            Vec::from_iter(stuck.into_iter().map(|(component, failure)| match self.is_settled(component) {
                true => self.deadlock(component, failure),
                false => failure,
            }));
        world.exclude_if_learning(&failures);
        sleep(PROPAGATION_TIME).await;
        if self.is_healthy() {
            for job in to.of_kind(ComponentKind::CronJob) {
                self.restart(job).await?;
            }
            failures.extend(self.unsettled(to.of_kind(ComponentKind::CronJob)).await?);
            world.exclude_if_learning(&failures);
        }
        for job in to.of_kind(ComponentKind::Job).filter(|job| job.is_cleaned_up) {
            self.delete(&job.manifest.json).await?;
        }
        Ok(failures)
    }

    /// Makes `version` the current one. Stops tracking the data directories that `version` lacks, so that their data is
    /// not reported as lost after a rollback.
    fn switch_to(&self, version: &'static Version) {
        let kept = version.components.iter().flat_map(|component| {
            let data = component.programs.iter().flat_map(|program| &program.data);
            data.map(|data| marker_prefix(&component.id().namespace, &component.id().name, data))
        });
        let kept: BTreeSet<String> = kept.collect();
        let mut state = self.world.state.lock();
        state.version = version;
        state.markers.retain(|marker, _| marker.split('-').next().is_some_and(|prefix| kept.contains(prefix)));
    }

    async fn prune(&self, from: &Version, to: &Version) -> anyhow::Result<()> {
        let is_rollback = self.world.event() == Some(Event::Rollback);
        for old in from.dropped_by(to) {
            if old.removal == Removal::Pruned || (is_rollback && old.id.is("NetworkPolicy")) {
                self.delete(&old.json).await?;
            }
        }
        Ok(())
    }

    /// Describes a deadlock: `component` needs something from a later step, but that step waits for `component`.
    fn deadlock(&self, component: &Component, failure: Failure) -> Failure {
        let is_awaited = self.world.plan.always_waits || component.manifest.upgrade != Some(MAIN_STEP);
        let condition = if is_awaited {
            Premise::certain()
        } else {
            Premise::only_if("Helm runs with `--wait`, as it does under Flux")
        };
        let hint = "Move what it waits for to the same or an earlier hook or sync wave, or move this to a later one.";
        Failure {
            message: format!("{}; that comes in a later step, so the release hangs", failure.message),
            hint: if failure.key == "migration" { failure.hint } else { hint.to_owned() },
            premise: failure.premise.and(&condition),
            depends_on: Vec::new(),
            ..failure
        }
    }
}
