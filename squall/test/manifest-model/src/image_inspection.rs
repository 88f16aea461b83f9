//! Reads what an image's configuration and files say about one container, without running it.

use std::collections::BTreeMap;

use squall_api::core::v1::{Container, EnvVar};
use squall_image::{Config, Image};
use squall_workload::hooks::MissingProgram;
use squall_workload::knowledge::DEFAULT_SIGNAL;
use squall_workload::settings::Settings;

use super::configuration;
use super::image::defects::{self, Defect, LaterCommands};
use super::image::files::{Files, Lookup};
use super::image::first_process::{self, FirstProcess};
use super::manifests::Manifests;
use super::spec::WorkloadSpec;

/// The real images to run or inspect, keyed by their names in the manifests.
pub type ImageSet = BTreeMap<String, SelectedImage>;

/// How an image in an [`ImageSet`] is used.
#[derive(Debug, Clone)]
pub enum SelectedImage {
    /// Its containers run.
    Run(Image),
    /// Only its configuration and its files are read.
    Facts(Image),
    /// It could not be obtained.
    Unavailable,
}

/// What a container's image reveals about the container.
#[derive(Debug, Clone)]
pub struct Inspection {
    /// The ID of the image.
    pub id: String,
    /// Whether the user and the host allow the image to run.
    pub may_run: bool,
    /// The container, with the image's default command, variables and stop signal filled in.
    pub effective: Container,
    /// The signal that stops the container.
    pub stop_signal: String,
    /// The TCP ports that the image exposes.
    pub ports: Vec<i32>,
    /// Whether the container has a `sleep` program.
    pub has_sleep: bool,
    /// The process that receives the stop signal.
    pub first_process: FirstProcess,
    /// The lifecycle hooks whose program is missing from the container.
    pub missing_in_hooks: Vec<MissingProgram>,
    /// What else keeps the container from working.
    pub defects: Vec<Defect>,
}

impl Inspection {
    /// Inspects a container. Returns `None` if its image is unavailable.
    pub(super) fn new(
        manifests: &Manifests,
        workload: &WorkloadSpec,
        container: &Container,
        image: &SelectedImage,
    ) -> Option<Self> {
        let may_run = matches!(image, SelectedImage::Run(_));
        let (SelectedImage::Run(image) | SelectedImage::Facts(image)) = image else { return None };
        let config = image.config();
        let settings =
            Settings::unsplit(container, workload.pod(), &workload.object.id(), &configuration::objects(manifests));
        let files = Files::new(image, container, settings.variable("PATH").is_some());
        let line = command_line(config, container);
        let first_process = first_process::find(&files, &line);
        let later = LaterCommands::new(&files, container, &line);
        let hooks = (container.lifecycle.iter())
            .flat_map(|lifecycle| [("postStart", &lifecycle.post_start), ("preStop", &lifecycle.pre_stop)]);
        let missing_in_hooks = hooks.filter_map(|(hook, handler)| {
            let program = later.missing_program(&handler.as_ref()?.exec.as_ref()?.command)?;
            Some(MissingProgram { hook, program, malformed: None })
        });
        let defects = [
            defects::of_user(&files, workload.pod(), container),
            defects::missing_program(&files, &line).map(|program| Defect::MissingProgram { field: "command", program }),
            defects::of_capabilities(&files, container, &first_process),
        ];

        let mut effective = Container { command: line, args: Vec::new(), ..container.clone() };
        let defaults = config.env.iter().filter(|(name, _)| settings.variable(name).is_none());
        effective.env.extend(defaults.cloned().map(|(name, value)| EnvVar { name, value, value_from: None }));
        let declared = &mut effective.lifecycle.get_or_insert_default().stop_signal;
        let stop_signal = declared.get_or_insert_with(|| signal_name(config.stop_signal.as_deref())).clone();
        Some(Self {
            id: image.id().to_owned(),
            may_run,
            effective,
            stop_signal,
            ports: config.ports.iter().filter(|port| port.protocol == "tcp").map(|port| port.number.into()).collect(),
            has_sleep: matches!(files.find("sleep"), Lookup::Found(_)),
            first_process,
            missing_in_hooks: missing_in_hooks.collect(),
            defects: defects.into_iter().flatten().chain(later.of_probes(container)).collect(),
        })
    }
}

/// Combines the command of a container with that of its image, by Kubernetes' rules.
fn command_line(config: &Config, container: &Container) -> Vec<String> {
    match (container.command.as_slice(), container.args.as_slice()) {
        ([], []) => [&config.entrypoint[..], &config.cmd].concat(),
        ([], args) => [&config.entrypoint[..], args].concat(),
        (command, args) => [command, args].concat(),
    }
}

/// Converts a Dockerfile's `STOPSIGNAL`, such as `3` or `quit`, to a signal name such as `SIGQUIT`.
fn signal_name(written: Option<&str>) -> String {
    let written = written.filter(|text| !text.is_empty()).unwrap_or(DEFAULT_SIGNAL).to_ascii_uppercase();
    let name = match written.trim_start_matches("SIG") {
        "1" => "HUP",
        "2" => "INT",
        "3" => "QUIT",
        "9" => "KILL",
        "10" => "USR1",
        "12" => "USR2",
        "15" => "TERM",
        "28" => "WINCH",
        name => name,
    };
    format!("SIG{name}")
}
