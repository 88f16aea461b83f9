//! Runs an update without faults, to learn its steps, its goal and its usual loss.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use squall_lab::runner::{Backend, ClientRecord, Record, RunOptions, Write, Writer};
use squall_lab::scenario::real_pod;
use squall_server::until_next_tick;

use crate::cell::{Afterwards, Finding, Outcome, listed};
use crate::goal::Goal;
use crate::map::Grid;
use crate::race;
use crate::row::{ClientKind, Row};
use crate::services::{self, MAX_SERVICES, ServiceName, Serving};
use crate::step::{self, Step};
use crate::story::{Baseline, Version};
use crate::sweeper::{NeedsProcesses, Recorded, Requests, Settings, Sweeper};
use crate::update::{Size, Update};

/// A cell waits for a program, and then for the workloads, this many times as long as a run without faults took.
const PATIENCE_FACTOR: u32 = 4;
const MIN_PATIENCE: Duration = Duration::from_secs(60);
/// The workloads may also have to outwait the longest backoff of Kubernetes.
const MIN_SETTLE: Duration = Duration::from_secs(300);
const UNSTABLE_ORDER: &str = "The program makes other writes if the cluster responds slowly. If it writes in parallel, its \
    steps can have other numbers in the next sweep.";
const FAILURE_HINT: &str = "The update must succeed without faults, or with --expect-failure it must fail.";
const SANDBOX_HINT: &str = "A program gets only a copy of this directory, the programs in PATH and its own cluster. To \
    give it more, see --allow-path, --allow-env and --allow-network.";

/// The runs that follow the first, which has shown where requests must go.
struct References {
    /// The run whose writes become the steps.
    main: Record,
    /// The same run once more, because the loss can vary.
    again: Option<Record>,
    /// The run in which the update is repeated.
    twice: Record,
    /// The writes of the run that shows which of a program's writes are parallel.
    delayed: Vec<Write>,
    /// If the next run deploys a newer version: that deploy twice, and once with another seed, without the update.
    of_newer: Option<(Record, Record)>,
}

impl Sweeper {
    /// Adds an update, and returns its grid, which has no cells yet.
    pub(crate) async fn record(
        &mut self,
        mut update: Update,
        settings: &Settings,
        backend: Backend,
    ) -> anyhow::Result<Grid> {
        let options = RunOptions { backend, ..self.options.clone() };
        update.set_timing(self.client);
        let first = self.first_run(&update, &options).await?;
        let other = self.check(&first)?;
        if let Some(failure) = other.second.as_ref().and_then(|next| next.failure.as_ref()) {
            bail!("the next run: {failure}");
        }
        let mut limits = Vec::new();
        let References { mut main, again, twice, delayed, of_newer } =
            self.run_with_load(&mut update, &first, &settings.requests, &options, &mut limits).await?;
        let client = self.check(&main)?;
        self.secrets = self.secrets.with_objects_of(&twice);
        let goal = Goal::new(&client, &other, twice.client.as_ref(), &settings.ignored);
        let is_failing = update.is_meant_to_fail();
        if is_failing {
            let left = goal.differences_from_old(&client.before, &client.first.objects, &client.first.objects);
            let left = Vec::from_iter(left.iter().filter(|it| !it.is_only_failure()).map(ToString::to_string));
            ensure!(left.is_empty(), "it fails, but does not restore the old version: {}", listed(&left));
        }
        let newer = of_newer.map(|(twice, once)| self.newer_versions([&twice, &once], [&main, &first], settings));
        let newer = newer.transpose().context("running the next version without the update")?.unwrap_or_default();
        let changes = Vec::from_iter(goal.changes_of_repetition().iter().map(ToString::to_string));
        if !changes.is_empty() {
            limits.push(format!("A cell may end as any second run does, even without faults: {}.", listed(&changes)));
        }
        let flaws = goal.differences(&client.before, &client.first.objects);
        if !flaws.is_empty() {
            let flaws = Vec::from_iter(flaws.iter().map(ToString::to_string));
            limits.push(format!("Even without faults, {}.", listed(&flaws)));
        }
        update.client.writes = Some(writes_of_client(&main));
        if self.client == ClientKind::Program && settings.timeout.is_none() {
            self.limit_patience(&mut update, main.duration.saturating_sub(client.from), &main.writes);
        }
        let steps = self.steps(&mut main, &first, delayed, settings, &mut limits);
        let mut loaded = main.arms.iter().filter_map(|arm| Some(arm.load.as_ref()?.service.clone()));
        let grid = Grid {
            name: update.name.clone(),
            service: loaded.next(),
            other_services: loaded.collect(),
            limits: limits.iter().map(|text| self.secrets.mask(text)).collect(),
            volatile: goal.volatile().iter().map(|text| self.secrets.mask(text)).collect(),
            without_update: BTreeMap::new(),
            without_faults: self.usual_finding(&main, again.as_ref()),
            steps: steps.clone(),
            cells: Vec::new(),
            remedy: None,
        };
        let serving = serving_in_both([(&main, client.first.settled_at), (&first, other.first.settled_at)]);
        let serving_before = serving_in_both([(&main, client.from), (&first, other.from)]);
        if let Some(service) = serving_before.keys().find(|service| is_failing && !serving.contains_key(service)) {
            bail!("it fails, and leaves service/{service} down");
        }
        let baseline = Baseline {
            writes: main.writes,
            own: Version { goal, serving, is_failing },
            newer,
            serving_before,
            afterwards: update.afterwards,
            repetition_writes: twice.client.and_then(|client| client.second).is_some_and(|it| it.has_written),
        };
        self.updates.push(Recorded { update, steps, baseline });
        Ok(grid)
    }

    /// Returns how the deploy of a newer version ends. It is the first of the runs `alone`, and the second of those
    /// `after_update`.
    fn newer_versions(
        &mut self,
        alone: [&Record; 2],
        after_update: [&Record; 2],
        settings: &Settings,
    ) -> anyhow::Result<Vec<Version>> {
        let twice = self.check(alone[0])?;
        let as_one_run = |record: &Record| {
            let client = record.client.clone()?;
            Some(ClientRecord { first: client.second.clone()?, ..client })
        };
        let [Some(one), Some(other)] = after_update.map(as_one_run) else { bail!("the next run has not come") };
        let version = |records: [&Record; 2], one: &ClientRecord, other: &ClientRecord| Version {
            is_failing: false,
            goal: Goal::new(one, other, Some(&twice), &settings.ignored),
            serving: serving_in_both([(records[0], one.first.settled_at), (records[1], other.first.settled_at)]),
        };
        Ok(vec![version(alone, &twice, &self.check(alone[1])?), version(after_update, &one, &other)])
    }

    /// Runs the update with another seed. That shows which workloads change, and what varies by chance.
    async fn first_run(&self, update: &Update, options: &RunOptions) -> anyhow::Result<Record> {
        let (first, _) = self.run(update.without_faults(self.size), &with_other_seed(options)).await?;
        let end = first.history.state_at(first.duration);
        if let Some(reason) = end.pods().find_map(real_pod).filter(|_| options.backend == Backend::Simulation) {
            bail!(NeedsProcesses(reason));
        }
        if options.client.files.is_some() {
            // A program may write the time in seconds, which must differ in the other runs.
            tokio::time::sleep(until_next_tick(Duration::from_secs(1), squall_platform::time::system_time())).await;
        }
        Ok(first)
    }

    /// Gives the update its requests, and runs it. A Service that the user has not named is left out if it does not respond.
    async fn run_with_load(
        &self,
        update: &mut Update,
        first: &Record,
        requests: &Requests,
        options: &RunOptions,
        limits: &mut Vec<String>,
    ) -> anyhow::Result<References> {
        let mut services = match requests {
            Requests::OfScenario => return self.run_references(update, first, &[], options).await,
            Requests::ChangedWorkloads => services::of_changed_workloads(first),
            Requests::Service(name) => vec![services::named(name, first.arms[0].namespace(), first)],
        };
        for service in services.split_off(services.len().min(MAX_SERVICES)) {
            limits.push(format!(
                "service/{service} got no requests, because only {MAX_SERVICES} Services do; see --service."
            ));
        }
        loop {
            update.send_requests(&services);
            let references = self.run_references(update, first, &services, options).await?;
            let mut loads = references.main.arms.iter().skip(1).enumerate();
            match loads.find_map(|(index, arm)| Some((index, arm.stopped.as_ref()?))) {
                Some((index, problem)) if *requests == Requests::ChangedWorkloads => {
                    limits.push(format!("service/{} got no requests: {problem}.", services.remove(index)));
                }
                Some(_) | None => return Ok(references),
            }
        }
    }

    async fn run_references(
        &self,
        update: &Update,
        first: &Record,
        services: &[ServiceName],
        options: &RunOptions,
    ) -> anyhow::Result<References> {
        let (has_programs, count) = (options.client.files.is_some(), writes_of_client(first));
        let size = if options.backend == Backend::Simulation && !has_programs { Size::Full } else { self.size };
        let run = async |stages, options: &RunOptions| self.run(stages, options).await.map(|(record, _)| record);
        // The loss of a program varies without another seed, and thus without another installation.
        let again = async {
            match has_programs && !services.is_empty() {
                true => run(update.without_faults(size), options).await.map(Some),
                false => Ok(None),
            }
        };
        let delayed = async {
            match self.client == ClientKind::Program && count > 1 {
                true => run(update.with_delayed_writes(count, self.size), options).await.map(|record| record.writes),
                false => Ok(Vec::new()),
            }
        };
        let took = first.client.as_ref().map(|client| client.to.saturating_sub(client.from)).unwrap_or_default();
        let twice = update.twice(update.client.within.min((took * PATIENCE_FACTOR).max(MIN_PATIENCE)), size);
        let of_newer = async {
            if update.afterwards != Afterwards::Next {
                return Ok(None);
            }
            let (newer, other_seed) = (update.of_next_run(), with_other_seed(options));
            let once = run(newer.without_faults(self.size), &other_seed);
            tokio::try_join!(run(newer.twice(newer.client.within, size), options), once).map(Some)
        };
        let (twice, main, mut again, delayed, of_newer) =
            tokio::try_join!(run(twice, options), run(update.without_faults(size), options), again, delayed, of_newer)?;
        // A short loss can fall between two requests. Every cell that meets it would then blame its fault.
        if again.is_none()
            && !services.is_empty()
            && Finding::of(&main, None, &self.secrets).outcome == Outcome::Finished
        {
            again = Some(run(update.without_faults(size), &with_other_seed(options)).await?);
        }
        Ok(References { main, again, twice, delayed, of_newer })
    }

    /// Returns the result without faults: that of the run that has lost more.
    fn usual_finding(&self, main: &Record, again: Option<&Record>) -> Finding {
        let usual = Finding::of(main, None, &self.secrets);
        let loss = |finding: &Finding| (finding.outcome, finding.failed_requests);
        let again = again.map(|record| Finding::of(record, None, &self.secrets));
        again.filter(|it| it.outcome == Outcome::LostRequests && loss(it) > loss(&usual)).unwrap_or(usual)
    }

    /// Gives the writes of the main run the positions and the order that they have in every run, and returns its steps.
    fn steps(
        &self,
        main: &mut Record,
        first: &Record,
        mut delayed: Vec<Write>,
        settings: &Settings,
        limits: &mut Vec<String>,
    ) -> Vec<Step> {
        step::generalize(&mut main.writes, &first.writes);
        let mut waits = Vec::new();
        if self.client == ClientKind::Program {
            waits = race::waits(main, first);
            step::generalize(&mut delayed, &first.writes);
            if !race::sort(&mut main.writes, &delayed) && writes_of_client(main) > 1 {
                limits.push(UNSTABLE_ORDER.to_owned());
            }
        }
        step::of_run(main, settings.writes, &waits)
    }

    /// Sets the time limits of the cells of a program, from the time that its update `took` without faults and its `writes`.
    fn limit_patience(&self, update: &mut Update, took: Duration, writes: &[Write]) {
        let patience = took * PATIENCE_FACTOR;
        // The cluster may take as long to recover from a fault as the fault lasts.
        let delay = self.rows.iter().filter_map(Row::length).max().unwrap_or_default().saturating_mul(2);
        // A second run may have to wait until the Lease of the first has expired.
        let takeover = Duration::from_secs(writes.iter().filter_map(|write| write.lease_seconds).max().unwrap_or(0));
        update.client.within = patience.max(MIN_PATIENCE).saturating_add(delay).saturating_add(takeover);
        update.settle = Some(patience.max(MIN_SETTLE).saturating_add(delay));
    }

    /// Fails unless a run without faults has updated this cluster. Also learns the values of its Secrets.
    fn check(&mut self, record: &Record) -> anyhow::Result<ClientRecord> {
        self.secrets = self.secrets.with_objects_of(record);
        let hint = self.options.client.files.as_ref().map(|_| format!("\n{SANDBOX_HINT}")).unwrap_or_default();
        if let Some(problem) = record.arms.iter().find_map(|arm| arm.stopped.as_ref()) {
            bail!("{problem}{hint}");
        }
        let client = record.client.clone().ok_or_else(|| anyhow!("the update has not run"))?;
        let Finding { outcome, detail, .. } = Finding::of(record, None, &self.secrets);
        if outcome != Outcome::Violation {
            if let Some(failure) = &client.first.failure {
                bail!("{failure}\n{FAILURE_HINT}{hint}");
            }
            let has_settled = record.arms.iter().flat_map(|arm| &arm.expected).all(|result| result.instead.is_none());
            ensure!(has_settled && outcome != Outcome::Unmet, "{detail}");
        }
        ensure!(
            writes_of_client(record) > 0,
            "it wrote nothing to the cluster in its kubeconfig, so there is no step to break"
        );
        Ok(client)
    }
}

/// Returns the Services that have ready pods in two runs, each at its own time.
fn serving_in_both(runs: [(&Record, Duration); 2]) -> Serving {
    let [one, other] = runs.map(|(record, time)| services::serving(record, time));
    one.into_iter().filter_map(|(service, images)| Some((service.clone(), &images | other.get(&service)?))).collect()
}

fn with_other_seed(options: &RunOptions) -> RunOptions {
    RunOptions { seed: options.seed.wrapping_add(1), ..options.clone() }
}

fn writes_of_client(record: &Record) -> usize {
    record.writes.iter().filter(|write| write.writer == Writer::Client).count()
}
