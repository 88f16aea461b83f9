//! Prints a diagnosis at once, then verifies its fixes and prints those.

use std::time::Duration;

use squall_cluster::own_name;
use squall_lab::faults::ledger::{ActiveFault, Entry};
use squall_objects::escape::shell_word;
use squall_platform::is_simulated;
use squall_platform::time::Instant;
use squall_remedy::{Attempt, CommandLine, InjectedFault, Report, skip_verification, verify};
use squall_why::{Diagnosis, Survey};

use crate::cli::WhyArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::kubeconfig::from_environment;
use crate::output::{is_broken, line, named};

pub struct Printer<'a> {
    context: &'a Context,
    args: &'a WhyArgs,
    is_json: bool,
    /// What is left of `--verify-timeout`, which all objects share.
    time_left: Duration,
    /// Why no fix is tried, if none is.
    skip_reason: Option<&'static str>,
    has_printed: bool,
    /// The faults in force, each with the command that heals it.
    faults: Vec<(ActiveFault, String)>,
    /// The lines about those faults, until they are printed.
    unprinted_faults: Vec<String>,
}

impl<'a> Printer<'a> {
    pub fn new(context: &'a Context, args: &'a WhyArgs) -> Result<Self, Failure> {
        let is_json = match args.output.as_deref() {
            None | Some("") => false,
            Some("json") => true,
            Some(other) => return Err(Failure::error(format!("unknown output format {other:?}: use json"))),
        };
        let skip_reason = (args.no_verify || is_simulated()).then_some("verification is turned off");
        Ok(Self {
            context,
            args,
            is_json,
            skip_reason,
            time_left: args.verify_timeout,
            has_printed: false,
            faults: Vec::new(),
            unprinted_faults: Vec::new(),
        })
    }

    /// Sets the faults of a local cluster, which are printed before anything else.
    pub fn set_faults(&mut self, faults: Vec<(ActiveFault, String)>) {
        for (fault, command) in &faults {
            let effect =
                Some(fault.effect()).filter(|it| !it.is_empty()).map(|it| format!(": {it}")).unwrap_or_default();
            let Entry { id, name, text, .. } = &fault.entry;
            self.unprinted_faults.extend([
                if *id == 0 { format!("{text}.") } else { format!("The fault {name} ({text}) is active{effect}.") },
                format!("  To heal it: {command}"),
            ]);
        }
        self.faults = faults;
    }

    /// Prints the faults, unless that was done. The JSON output has them in each report.
    fn print_faults(&mut self) {
        let lines = std::mem::take(&mut self.unprinted_faults);
        if !self.is_json {
            print_lines(&lines);
        }
    }

    /// Adds the faults to an error that came before any diagnosis. They may be why the cluster does not respond.
    pub fn explain(self, failure: Failure) -> Failure {
        self.unprinted_faults.into_iter().fold(failure, Failure::with_hint)
    }

    /// Returns the name of a fault on a pod in the chain of causes. No change to the objects would help that pod.
    fn fault_behind(&self, diagnosis: &Diagnosis) -> Option<&str> {
        let namespace = &diagnosis.object.meta().namespace;
        let objects = diagnosis
            .chain
            .iter()
            .map(|link| &link.object)
            .chain(diagnosis.explanation.evidence.iter().map(|it| &it.object));
        let pods: Vec<&str> = objects.filter_map(|object| object.strip_prefix("pod/")).collect();
        let mut faults = self.faults.iter().map(|(fault, _)| fault);
        faults
            .find(|fault| pods.iter().any(|pod| fault.hits_pod(namespace, pod)))
            .map(|fault| fault.entry.name.as_str())
    }

    /// Prints all further fixes as unverified, for this reason.
    pub const fn skip_verification(&mut self, reason: &'static str) {
        self.skip_reason = Some(reason);
    }

    /// Prints each root cause once, with what it holds up. The JSON output has a line for each object.
    pub async fn print_survey(&mut self, survey: &Survey) {
        self.print_faults();
        if self.is_json {
            for diagnosis in &survey.diagnoses {
                self.print(diagnosis).await;
            }
            return;
        }
        for group in survey.by_root() {
            let Some((first, others)) = group.split_first() else { continue };
            self.print(first).await;
            let ends = others.iter().filter_map(|other| other.chain.last());
            for end in ends.filter(|end| first.chain.iter().all(|link| link.target != end.target)) {
                let namespace = &end.target.namespace;
                let place = if self.args.all_namespaces && !namespace.is_empty() {
                    format!(" in namespace {namespace}")
                } else {
                    String::new()
                };
                line(&format!("Also held up{place}: {end}."));
            }
        }
    }

    pub async fn print(&mut self, diagnosis: &Diagnosis) {
        self.print_faults();
        let mut report = Report::new(diagnosis, &self.context.name, &command_line(self.context));
        if !self.is_json {
            if std::mem::replace(&mut self.has_printed, true) {
                line("");
            }
            let namespace = &diagnosis.object.meta().namespace;
            if (self.args.all_namespaces || *namespace != self.context.namespace) && !namespace.is_empty() {
                line(&format!("In namespace {namespace}:"));
            }
            print_lines(&report.diagnosis_lines());
        }
        if is_broken() {
            return;
        }
        match self.fault_behind(diagnosis) {
            Some(name) => report.blame_fault(name),
            None => report.set_fixes(self.try_fixes(diagnosis).await, &command_line(self.context)),
        }
        report.faults.extend(self.faults.iter().map(|(fault, command)| InjectedFault {
            name: fault.entry.name.clone(),
            description: fault.entry.text.clone(),
            victims: fault.entry.victims.clone(),
            command: command.clone(),
        }));
        if self.is_json {
            line(&serde_json::json!(report).to_string());
        } else {
            print_lines(&report.fix_lines());
        }
    }

    async fn try_fixes(&mut self, diagnosis: &Diagnosis) -> Vec<Attempt> {
        if let Some(reason) = self.skip_reason {
            return skip_verification(diagnosis, reason);
        }
        if self.args.resource.is_empty() && !self.args.wait {
            let name = shell_word(&named(&diagnosis.object));
            let reason = format!("no object was named; add {name} to the command to try its fixes");
            return skip_verification(diagnosis, &reason);
        }
        let started = Instant::now();
        let secret_names = self.context.secret_names();
        let source = super::lookup::clients(self.context, self.args, secret_names.as_ref());
        let attempts = verify(source, diagnosis, self.time_left).await;
        self.time_left = self.time_left.saturating_sub(started.elapsed());
        attempts
    }
}

fn command_line(context: &Context) -> CommandLine {
    let mut flags = context.connection_flags.clone();
    if !context.is_external {
        let is_named = flags.iter().any(|flag| flag.starts_with("--kubeconfig")) || !from_environment().is_empty();
        let implicit_kubeconfig =
            context.kubeconfig_file().filter(|_| !is_named).map(|file| file.display().to_string());
        return CommandLine { program: vec![own_name().to_owned()], flags, implicit_kubeconfig };
    }
    // KUBECONFIG may be set for this command only, and context names such as `default` are not unique.
    let mut program = vec!["kubectl".to_owned()];
    let files: Vec<String> = from_environment().iter().map(|file| file.display().to_string()).collect();
    match files.as_slice() {
        _ if flags.iter().any(|flag| flag.starts_with("--kubeconfig")) => {}
        [] => {}
        [file] => flags.push(format!("--kubeconfig={file}")),
        _ => program = [vec!["env".to_owned(), format!("KUBECONFIG={}", files.join(":"))], program].concat(),
    }
    CommandLine { program, flags, implicit_kubeconfig: None }
}

fn print_lines(lines: &[String]) {
    lines.iter().for_each(|text| line(text));
}
