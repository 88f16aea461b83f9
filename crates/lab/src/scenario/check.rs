//! Validates the steps of an arm (one of a scenario's step lists). A step may refer only to commands, faults and loads
//! that earlier steps have started.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use squall_cluster::{MemberName, Role};

use super::ClusterConfig;
use super::condition::Condition;
use super::fault_step::{FaultStep, Trigger};
use super::node_steps::Drain;
use super::request_limits::RequestLimits;
use super::step::Step;
use crate::faults::Victim;

/// Validates steps in order, and tracks the names that they define.
pub struct StepValidator {
    commands: BTreeSet<String>,
    faults: BTreeSet<String>,
    has_load: bool,
    nodes: usize,
    cluster: ClusterConfig,
    has_checkers: bool,
}

impl Condition {
    /// Parses the condition of a fault that is injected by hand, where no arm sends requests or runs commands.
    pub fn parse_trigger(text: &str) -> Result<Self, String> {
        let condition = squall_api::manifest::typed(text).map_err(|error| error.in_file("condition"))?;
        StepValidator::new(&ClusterConfig::default()).check_condition(&condition).map(|()| condition)
    }
}

impl StepValidator {
    /// Creates a validator for an arm that runs on `cluster`.
    pub fn new(cluster: &ClusterConfig) -> Self {
        let commands = BTreeSet::new();
        let faults = BTreeSet::new();
        let has_checkers = cluster.checkers > 0;
        Self { commands, faults, has_load: false, nodes: cluster.nodes, cluster: cluster.clone(), has_checkers }
    }

    /// Validates a step and records the names that it defines. An unnamed fault gets a numbered name.
    pub fn check(&mut self, step: &mut Step) -> Result<(), String> {
        match step {
            Step::Ctl(ctl) => self.commands.extend(ctl.background.clone()),
            Step::Run(run) => drop(self.commands.insert(run.name.clone())),
            Step::Apply(step) => {
                self.commands.extend(step.background.clone());
                return step.objects.iter().try_for_each(check_object);
            }
            Step::AddNodes(step) => self.nodes = self.nodes.saturating_add(step.count),
            Step::RemoveNode(step) => return self.check_node(&step.node),
            Step::Drain(drain) => return self.check_drain(drain),
            Step::Await(step) => return self.check_condition(&step.condition),
            Step::Sleep(_) | Step::Barrier(_) | Step::Application(_) | Step::ChaosMesh(_) | Step::Record(_) => {}
            Step::Load(_) if self.has_load => {
                return Err("an arm can have only one `load` step; use another arm for another Service".to_owned());
            }
            Step::Load(step) => {
                self.has_load = true;
                return step.load.check();
            }
            Step::Fault(fault) => return self.check_fault(fault),
            Step::Heal(heal) if !self.faults.contains(&heal.fault) => {
                return Err(format!("no earlier step injects a fault named {:?}", heal.fault));
            }
            Step::Heal(_) => {}
            Step::Resume(resume) => return self.check_command(&resume.command),
            Step::Client(client) => {
                return client.steps.iter_mut().chain(&mut client.repair).try_for_each(|it| self.check_in_client(it));
            }
            Step::Program(_) => return Err("a `program` must be a step of a `client`".to_owned()),
        }
        Ok(())
    }

    fn check_in_client(&mut self, step: &mut Step) -> Result<(), String> {
        match step {
            Step::Program(program) if program.args.is_empty() => Err("`program` names no program".to_owned()),
            Step::Program(_) => Ok(()),
            Step::Client(_) | Step::Fault(_) | Step::ChaosMesh(_) => {
                Err("a client cannot contain a fault or another client; put that step before it".to_owned())
            }
            other => self.check(other),
        }
    }

    fn check_fault(&mut self, step: &mut FaultStep) -> Result<(), String> {
        step.fault.check()?;
        if matches!(&step.trigger, Trigger::At(at) if !["POST", "PUT", "PATCH", "DELETE"].contains(&at.method.as_str()))
        {
            return Err("`at` must name a write: POST, PUT, PATCH or DELETE".to_owned());
        }
        if let Some(command) = step.fault.command() {
            self.check_command(command)?;
        }
        step.fault.victims().into_iter().try_for_each(|victim| self.check_victim(victim))?;
        if step.name.is_empty() {
            step.name = format!("fault-{}", self.faults.len() + 1);
        }
        match self.faults.insert(step.name.clone()) {
            true => Ok(()),
            false => Err(format!("duplicate fault name {:?}", step.name)),
        }
    }

    fn check_victim(&self, victim: &Victim) -> Result<(), String> {
        let (index, count, kind) = match victim {
            Victim::Member(MemberName { role: Role::Apiserver, index }) => {
                (*index, self.cluster.apiservers, "apiservers")
            }
            Victim::Member(MemberName { role: Role::ControllerManager, index }) => {
                (*index, self.cluster.controller_managers, "controller-managers")
            }
            // Another arm may add nodes.
            _ => return Ok(()),
        };
        if index < count {
            Ok(())
        } else {
            Err(format!("this cluster has no {victim}: it has {count} {kind}, numbered from 0"))
        }
    }

    fn check_node(&self, name: &str) -> Result<(), String> {
        match name.strip_prefix("node-").and_then(|index| index.parse::<usize>().ok()) {
            Some(index) if index < self.nodes => Ok(()),
            _ => Err(format!("this cluster has no node {name:?}: it has {} nodes", self.nodes)),
        }
    }

    fn check_drain(&mut self, drain: &mut Drain) -> Result<(), String> {
        if drain.node != super::ALL_NODES {
            self.check_node(&drain.node)?;
        }
        if drain.name.is_empty() {
            drain.name.clone_from(&drain.node);
        }
        match self.faults.insert(drain.name.clone()) {
            true => Ok(()),
            false => Err(format!("duplicate fault name {:?}", drain.name)),
        }
    }

    fn check_command(&self, name: &str) -> Result<(), String> {
        match self.commands.contains(name) {
            true => Ok(()),
            false => Err(format!("no earlier step starts a command named {name:?}")),
        }
    }

    /// Rejects a condition that can never hold or that always holds.
    pub fn check_condition(&self, condition: &Condition) -> Result<(), String> {
        match condition {
            Condition::Served { .. } | Condition::FailedRequests(_) | Condition::Requests(_) if !self.has_load => {
                Err("this arm sends no requests: it has no `load` step before this one".to_owned())
            }
            Condition::Objects(objects) => objects.check_fields(),
            Condition::Acknowledged(_) if !self.has_checkers => {
                Err("this scenario has no checkers: set `cluster.checkers`".to_owned())
            }
            Condition::Requests(limits) if *limits == RequestLimits::default() => {
                Err("`requests` needs one of failed, p50, p95, p99 and max".to_owned())
            }
            Condition::Command { name, .. } => self.check_command(name),
            Condition::All(conditions) if conditions.is_empty() => Err("an empty `all` always holds".to_owned()),
            Condition::All(conditions) => conditions.iter().try_for_each(|condition| self.check_condition(condition)),
            Condition::Served { .. }
            | Condition::FailedRequests(_)
            | Condition::Requests(_)
            | Condition::Acknowledged(_)
            | Condition::Settled
            | Condition::AllSettled { .. }
            | Condition::RolledOut(_)
            | Condition::ArgoRollout(_)
            | Condition::Job(_)
            | Condition::Jobs(_)
            | Condition::Claim(_)
            | Condition::NewReplicaSet { .. }
            | Condition::OldReplicaSets { .. }
            | Condition::Controller { .. }
            | Condition::NoController(_)
            | Condition::Pods { .. }
            | Condition::Gone { .. }
            | Condition::Endpoints { .. }
            | Condition::Restarts { .. }
            | Condition::Events { .. } => Ok(()),
        }
    }
}

/// Rejects an object without an `apiVersion` or a `kind`.
fn check_object(object: &Map<String, Value>) -> Result<(), String> {
    let has = |field: &str| object.get(field).is_some_and(Value::is_string);
    match ["apiVersion", "kind"].into_iter().find(|field| !has(field)) {
        Some(field) => Err(format!("an object to apply has no {field}")),
        None => Ok(()),
    }
}
