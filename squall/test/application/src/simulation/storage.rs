//! Checks the variables, files and data directories that a simulated program needs when it starts.

use std::sync::Arc;

use parking_lot::Mutex;
use squall_sim_shell::files::{FileError, FileKind, LastLink};
use squall_sim_shell::shell::{self, RunResult};
use squall_sim_shell::streams::{Sink, Streams};
use squall_sim_shell::value::{Provenance, Value};
use squall_workload::fact::{Evidence, Fact, Premise};
use squall_workload::program::{DataDirectory, Resource};

use super::script::READ_ONLY;
use super::world::{Container, Obstacle};
use crate::failure::{Event, Failure, Outcome};
use crate::plan::digest;

#[derive(PartialEq, Eq)]
enum Written {
    Yes,
    ReadOnly,
    /// The path is not a directory in the simulation. This happens after a script copies files out of its image, whose
    /// contents Squall does not know.
    Unknown,
}

impl Container {
    /// Checks that the container has everything it needs. Fails at the first unmet need.
    pub async fn check_needs(&self) -> Result<(), Obstacle> {
        for need in &self.program.needs {
            let is_met = match &need.resource {
                Resource::Variable(name) => self
                    .environment
                    .variables
                    .iter()
                    .any(|variable| variable.name == *name && !variable.value.is_empty()),
                Resource::File(path) => self.has_file(path),
                Resource::WritableDirectory(path) => self.write(path, ".squall").await != Written::ReadOnly,
            };
            let hint = "Provide what the container needs, or change its configuration with it.";
            let obstacle =
                Obstacle { premise: need.premise.clone(), ..Obstacle::new(&need.lack, need.lack.clone(), hint) };
            match self.unless_tolerated(if is_met { Ok(()) } else { Err(obstacle) }) {
                // This need is uncertain. Report it and continue, because stopping could hide a later failure.
                Err(obstacle) if obstacle.premise.is_guessed() => {
                    let subject = format!("container {}", self.program.name);
                    self.world.report(obstacle.into_failure(Outcome::PodsStart, self.program.site.clone(), &subject));
                }
                result => result?,
            }
        }
        Ok(())
    }

    /// Checks that data survives. Looks for an earlier pod's marker file in the data directory. Then writes a marker
    /// file for the next pod.
    pub async fn open_data(&self, data: &DataDirectory) -> Result<(), Obstacle> {
        let (id, path) = (self.component.id(), &data.path);
        let pod = &self.environment.network.pod().name;
        let ordinal = pod.rsplit('-').next().filter(|_| id.is("StatefulSet")).unwrap_or("0");
        let marker = format!("{}-{ordinal}", marker_prefix(&id.namespace, &id.name, data));
        let written = self.world.state.lock().markers.get(&marker).cloned();
        match (written, &data.format) {
            (Some(_), _) if !self.has_file(&format!("{path}/{marker}")) => {
                let message = format!("a new pod of {} does not find the data in {path}: {}", id.name, data.storage);
                let hint = "Mount the volume that has the data at the directory which the app uses. Copy the data out of \
                            the running pod first, because any change replaces that pod.";
                let failure = Failure::new(
                    Outcome::DataSurvives,
                    self.program.site.join("/volumeMounts"),
                    &data.key,
                    message,
                    hint,
                );
                self.world.report(failure.resting_on(data.premise.clone()));
            }
            (Some(Some(old)), Some(format @ Fact { value: new, .. })) if old != *new => {
                let text = format!("has version {new}, and cannot read the data that version {old} wrote to {path}");
                let obstacle =
                    Obstacle::new(Failure::DATA_FORMAT, text, "Convert the data first, or keep the major version.");
                return Err(Obstacle { premise: Premise::presumed().and(format), ..obstacle });
            }
            _ => {}
        }
        // A `hostPath` volume is often scratch space, so a mount alone is no evidence of data there.
        if data.stays_on_node && data.premise.evidence > Evidence::Presumed {
            self.check_node(data, &marker);
        }
        let written = self.write(path, &marker).await;
        // If Squall only guesses that the app keeps data, a read-only directory suggests that the guess is wrong.
        if written != Written::ReadOnly || data.premise.is_guessed() {
            self.world
                .state
                .lock()
                .markers
                .extend((written == Written::Yes).then(|| (marker, data.format.as_ref().map(|it| it.value.clone()))));
            return Ok(());
        }
        let obstacle =
            Obstacle::new(path, format!("cannot write its data to {path}"), "Mount a writable volume there.");
        self.unless_tolerated(Err(Obstacle { premise: data.premise.clone(), ..obstacle }))
    }

    /// Reports a pod that a drain has moved away from its data.
    fn check_node(&self, data: &DataDirectory, marker: &str) {
        let node = &self.environment.network.pod().node_address;
        let earlier = self.world.state.lock().marker_nodes.insert(marker.to_owned(), node.clone());
        if self.world.event() == Some(Event::Drain) && earlier.is_some_and(|earlier| earlier != *node) {
            let (name, path) = (&self.component.id().name, &data.path);
            let message =
                format!("{name} moves to another node, but its data in {path} stays behind on a `hostPath` volume");
            let hint = "Copy the data to a PersistentVolumeClaim, or keep the pod on its node with a `nodeSelector`.";
            let (site, key) = (self.component.site.join("/volumes"), format!("{} on node", data.key));
            let premise = Premise::only_if("the cluster has several nodes, which do not share that directory");
            self.world.report(Failure::new(Outcome::DataSurvives, site, key, message, hint).resting_on(premise));
        }
    }

    fn has_file(&self, path: &str) -> bool {
        match self.environment.files.seen_from("/").info(path, LastLink::Follow) {
            // A kubelet creates a directory for a `subPath` that the volume lacks.
            Ok(info) => info.provenance == Provenance::Simulated && info.kind != FileKind::Directory,
            Err(FileError::Os(_) | FileError::Unknown) => false,
        }
    }

    async fn write(&self, directory: &str, file: &str) -> Written {
        let argv = ["sh", "-c", r#"mkdir -p "$0"; echo > "$0/$1""#, directory, file].map(str::to_owned);
        let errors = Arc::new(Mutex::new(Value::default()));
        let streams =
            Streams { input: None, client_input: None, output: Sink::Discard, errors: Sink::Buffer(errors.clone()) };
        match shell::run(&argv, &self.environment, streams).await {
            RunResult::Exited(outcome) if outcome.code == 0 => Written::Yes,
            _ if errors.lock().text.contains(READ_ONLY) => Written::ReadOnly,
            RunResult::Exited(_) | RunResult::Serves => Written::Unknown,
        }
    }
}

/// Returns the common name prefix of a workload's marker files in one data directory.
pub fn marker_prefix(namespace: &str, workload: &str, data: &DataDirectory) -> String {
    digest(&(namespace, workload, &data.key))
}
