//! Finds the reasons why a container cannot work with its image.

use std::collections::BTreeSet;

use squall_api::core::v1::{Container, PodSpec};
use squall_workload::knowledge::COMMANDS;
use squall_workload::shell::parse;
use squall_workload::shell::syntax::{CommandKind, Connector, Word};

use super::files::{Files, Lookup};
use super::first_process::{FirstProcess, inline_script};

/// Shell builtins and keywords. They need no executable file.
const BUILTINS: &str = ". : alias builtin case cd command declare echo eval exec exit export false for function hash \
                        if kill let local printf pwd read set shopt source test time trap true type ulimit umask unset \
                        until wait while";
/// The names of Linux capabilities, in the order of their numbers.
const CAPABILITIES: &str = "CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE \
                            NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO \
                            SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME \
                            SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG \
                            WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE";

/// A reason why a container cannot work with its image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Defect {
    /// The command or a probe runs a program that the container does not have.
    MissingProgram {
        /// `command`, or the name of the probe's field.
        field: &'static str,
        /// The program.
        program: String,
    },
    /// The container has `runAsNonRoot`, but its image runs as root.
    RootUser,
    /// The container has `runAsNonRoot`, but the image gives its user by name. The kubelet can verify only a number.
    NamedUser {
        /// The name.
        name: String,
        /// The number of the user in the image.
        uid: Option<u32>,
    },
    /// The container drops a file capability that its executable requires.
    FileCapabilities {
        /// The path of the program.
        program: String,
        /// The names of the capabilities.
        dropped: Vec<&'static str>,
    },
}

/// Finds missing programs in a container's hooks and probes. These commands run after the container has started.
pub struct LaterCommands<'a> {
    files: &'a Files<'a>,
    /// The words of the container's command, entry script and `postStart` hook. A program named there is not reported
    /// as missing, because this startup code may create it.
    startup_words: BTreeSet<String>,
}

impl<'a> LaterCommands<'a> {
    pub fn new(files: &'a Files<'a>, container: &Container, line: &[String]) -> Self {
        let hook = container.lifecycle.as_ref().and_then(|lifecycle| lifecycle.post_start.as_ref()?.exec.as_ref());
        let script = line.first().and_then(|program| match files.find(program) {
            Lookup::Found(path) => files.script(&path),
            Lookup::Missing | Lookup::Unknown => None,
        });
        let arguments = line.iter().skip(1).chain(hook.iter().flat_map(|hook| hook.command.iter().skip(1)));
        let texts = arguments.chain(script.iter().map(|script| &script.text));
        let lines = texts.flat_map(|text| text.lines()).filter(|line| !line.trim_start().starts_with('#'));
        let words = lines.flat_map(|line| line.split(|c: char| c.is_whitespace() || "/;>\"'".contains(c)));
        Self { files, startup_words: words.map(str::to_owned).collect() }
    }

    /// Returns the missing program that makes a command fail.
    pub fn missing_program(&self, command: &[String]) -> Option<String> {
        let program = missing_program(self.files, command)?;
        let name = program.rsplit('/').next()?;
        let may_be_created = COMMANDS.installers.iter().chain([name]).any(|word| self.startup_words.contains(word));
        (!may_be_created).then_some(program)
    }

    /// Returns the probes that can never succeed.
    pub fn of_probes(&self, container: &Container) -> Vec<Defect> {
        let probes = [
            ("startupProbe", &container.startup_probe),
            ("readinessProbe", &container.readiness_probe),
            ("livenessProbe", &container.liveness_probe),
        ];
        let defects = probes.into_iter().filter_map(|(field, probe)| {
            let program = self.missing_program(&probe.as_ref()?.handler.exec.as_ref()?.command)?;
            Some(Defect::MissingProgram { field, program })
        });
        defects.collect()
    }
}

/// Returns the missing program that makes a command fail.
///
/// The missing program is one of these:
///
/// - the command's first word;
/// - the interpreter, if the first word names a script;
/// - the first command of a `-c` script, if a failure of that command ends the script.
pub fn missing_program(files: &Files<'_>, command: &[String]) -> Option<String> {
    let first = command.first()?;
    let path = match files.find(first) {
        Lookup::Found(path) => path,
        Lookup::Missing => return Some(first.clone()),
        Lookup::Unknown => return None,
    };
    if let Some(script) = files.script(&path) {
        return Some(script.interpreter).filter(|interpreter| files.find(interpreter) == Lookup::Missing);
    }
    let program = decisive_program(inline_script(command)?)?;
    let is_file = program.chars().all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c))
        && !BUILTINS.split(' ').any(|builtin| builtin == program);
    (is_file && files.find(&program) == Lookup::Missing && !files.may_have_applet(&path, &program)).then_some(program)
}

/// Returns the first program of a script, if the script fails whenever that program does.
fn decisive_program(script: &str) -> Option<String> {
    let list = parse(script)?;
    let [item] = &list.items[..] else { return None };
    let [command] = &item.first.commands[..] else { return None };
    let CommandKind::Simple(simple) = &command.kind else { return None };
    let may_recover = item.then.iter().any(|(connector, next)| *connector == Connector::Or && next.text != "exit 1");
    if may_recover || item.in_background || item.first.is_negated || !simple.assignments.is_empty() {
        return None;
    }
    simple.words.iter().map_while(Word::as_text).find(|word| word != "exec")
}

/// Applies the kubelet's check of `runAsNonRoot` to the user of the image.
pub fn of_user(files: &Files<'_>, pod: &PodSpec, container: &Container) -> Option<Defect> {
    let (own, shared) = (container.security_context.as_ref(), pod.security_context.as_ref());
    let is_non_root = own.and_then(|own| own.run_as_non_root).or_else(|| shared?.run_as_non_root)?;
    if !is_non_root || own.and_then(|own| own.run_as_user).or_else(|| shared?.run_as_user).is_some() {
        return None;
    }
    let name = files.image.config().user.as_deref().unwrap_or_default().split(':').next()?;
    if let Ok(uid) = name.parse::<i64>() {
        return (uid == 0).then_some(Defect::RootUser);
    }
    let uid = files.image.resolve_user(name).ok().map(|user| user.uid);
    let is_root = ["", "root"].contains(&name) || uid == Some(0);
    Some(if is_root { Defect::RootUser } else { Defect::NamedUser { name: name.to_owned(), uid } })
}

/// Finds the capabilities that the executable needs but the container drops. Linux refuses to execute a file if the
/// bounding set of the process lacks any of the file's effective capabilities.
pub fn of_capabilities(files: &Files<'_>, container: &Container, first_process: &FirstProcess) -> Option<Defect> {
    let context = container.security_context.as_ref().filter(|context| context.privileged != Some(true))?;
    let stated = context.capabilities.as_ref()?;
    let FirstProcess::Program(line) = first_process else { return None };
    let Lookup::Found(path) = files.find(line.first()?) else { return None };
    let demanded = files.image.file_metadata(&path).ok()??.capabilities.filter(|file| file.effective)?;
    let dropped = dropped_capabilities(demanded.permitted, &stated.add, &stated.drop);
    (!dropped.is_empty()).then(|| Defect::FileCapabilities { program: path.display().to_string(), dropped })
}

fn dropped_capabilities(demanded: u64, add: &[String], drop: &[String]) -> Vec<&'static str> {
    let has =
        |list: &[String], name: &str| list.iter().any(|one| one.to_uppercase().trim_start_matches("CAP_") == name);
    let names =
        CAPABILITIES.split(' ').enumerate().filter(|(bit, _)| demanded & (1_u64 << *bit) != 0).map(|(_, name)| name);
    names.filter(|name| has(drop, name) || (has(drop, "ALL") && !has(add, name) && !has(add, "ALL"))).collect()
}
