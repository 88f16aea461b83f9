//! Static analysis of a container's commands and `preStop` hook.

use std::time::Duration;

use squall_api::core::v1::{Container, LifecycleHandler};
use squall_sim_shell::shell::{names_shell, parse};
pub use squall_sim_shell::tools::base_name;

use crate::knowledge::COMMANDS;
use crate::known_images;
use crate::script::{Command, Script, UNKNOWN};

/// What the `preStop` hook of a container does.
#[derive(Debug, Clone, PartialEq)]
pub enum PreStop {
    /// There is no hook.
    None,
    /// The hook only sleeps.
    Sleep {
        /// The duration of the sleep.
        time: Duration,
        /// Where the duration is written: the index of the `exec.command` item, and the text of the duration. `None` if
        /// the hook is a `sleep` action.
        argument: Option<(usize, String)>,
    },
    /// The hook runs commands that return at once, such as `nginx -s quit`, and perhaps sleeps between them.
    Brief {
        /// The total duration of the hook's `sleep` commands.
        sleeps: Duration,
    },
    /// The hook runs any other program, or sends a request. Its duration is unknown.
    Opaque {
        /// The total duration of the hook's `sleep` commands.
        sleeps: Duration,
    },
}

/// A `sleep` command that fails at once, regardless of the image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MalformedSleep {
    /// Describes the mistake. The text completes the sentence "the `preStop` hook of container web ...".
    pub mistake: &'static str,
    /// The intended duration. Set only if the hook contains nothing but the `sleep` command.
    pub intended: Option<Duration>,
}

/// A hook that fails at once, because its program does not exist or rejects its arguments.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MissingProgram {
    /// `preStop` or `postStart`.
    pub hook: &'static str,
    /// The name of the program.
    pub program: String,
    /// The mistake in the command; `None` if the failure depends on the image.
    pub malformed: Option<MalformedSleep>,
}

impl PreStop {
    /// Analyzes the hook of a container.
    #[must_use]
    pub fn of(container: &Container) -> Self {
        container.lifecycle.as_ref().and_then(|lifecycle| lifecycle.pre_stop.as_ref()).map_or(Self::None, Self::of_hook)
    }

    /// Analyzes a hook.
    #[must_use]
    pub fn of_hook(hook: &LifecycleHandler) -> Self {
        if let Some(sleep) = &hook.sleep {
            return Self::Sleep { time: Duration::from_secs(sleep.seconds.max(0).unsigned_abs()), argument: None };
        }
        let command = hook.exec.as_ref().map_or(&[][..], |exec| &exec.command);
        let script = Script::read(command, &|_| None);
        let waits = script.runs(&["wait"]);
        let time = |it: &Command| sleep_time(&it.words).filter(|_| it.is_awaited || (waits && !it.is_conditional));
        let sleeps = script.programs().filter_map(time).fold(Duration::ZERO, Duration::saturating_add);
        let is_known = !script.is_partial && script.programs().all(|it| time(it).is_some() || returns_at_once(it));
        let Some(text) = command.last().filter(|_| is_known) else { return Self::Opaque { sleeps } };
        match Vec::from_iter(script.programs())[..] {
            // A fix replaces the duration in the text, so its place must be unambiguous.
            [only] if time(only).is_some() && text.matches(&only.words[1]).count() == 1 => {
                Self::Sleep { time: sleeps, argument: Some((command.len() - 1, only.words[1].clone())) }
            }
            _ => Self::Brief { sleeps },
        }
    }

    /// Returns the total duration of the hook's sleeps.
    #[must_use]
    pub const fn sleeps(&self) -> Duration {
        match self {
            Self::None => Duration::ZERO,
            Self::Sleep { time, .. } | Self::Brief { sleeps: time } | Self::Opaque { sleeps: time } => *time,
        }
    }
}

/// Returns the shell or the standard utility that a hook starts; `None` for a program of the app.
#[must_use]
pub fn standard_program(hook: &LifecycleHandler) -> Option<&str> {
    let path = hook.exec.as_ref()?.command.first()?.as_str();
    let name = ["/usr/bin/", "/bin/"].into_iter().find_map(|directory| path.strip_prefix(directory)).unwrap_or(path);
    ((names_shell(name) && !name.contains('/')) || COMMANDS.utilities.contains(name)).then_some(name)
}

/// Returns the mistake in a hook's `sleep` command; `None` if no mistake is found.
#[must_use]
pub fn malformed_sleep(hook: &LifecycleHandler) -> Option<MalformedSleep> {
    let command = &hook.exec.as_ref()?.command;
    let is_sleep = |word: &str| base_name(word) == "sleep";
    let words: Vec<&str> =
        command.iter().flat_map(|item| item.split_whitespace()).map(|word| word.trim_matches(['"', '\''])).collect();
    let (first, sleep) = match words.as_slice() {
        [shell, "-c", rest @ ..] if names_shell(shell) => (*shell, rest),
        all => (*all.first()?, all),
    };
    if !is_sleep(sleep.first()?) {
        return None;
    }
    let items: Vec<&str> = command.iter().map(|item| item.trim()).collect();
    let (mistake, intended) = match items.as_slice() {
        [program, ..] if program.contains(' ') && (names_shell(first) || is_sleep(first)) => {
            ("has a whole command line as the name of its program", sleep_time(sleep))
        }
        [shell, "-c", script, ..] if names_shell(shell) && !script.contains(char::is_whitespace) => {
            ("runs `sleep` without a duration, because `-c` takes only one item as the script", sleep_time(sleep))
        }
        [shell, "-c", _] if names_shell(shell) && fails_in_first_statement(command) => {
            ("passes its next command to `sleep` as arguments", None)
        }
        [program, operands @ ..]
            if is_sleep(program) && sleep.len() > 2 && !operands.iter().copied().all(is_duration) =>
        {
            ("has no shell, and passes its next command to `sleep` as arguments", None)
        }
        _ => return None,
    };
    Some(MalformedSleep { mistake, intended })
}

/// Whether a script starts with an invalid `sleep` command, and no later command could wait instead.
fn fails_in_first_statement(line: &[String]) -> bool {
    let script = Script::read(line, &|_| None);
    let Some(first) = script.statements().next().filter(|first| is_literal(first)) else { return false };
    let [_, time, operands @ ..] = first.words.as_slice() else { return false };
    let is_one_list = line.last().and_then(|text| parse(text)).is_some_and(|list| list.items.len() == 1);
    let ends_script = is_one_list && first.is_awaited && !first.is_conditional;
    is_duration(time)
        && !operands.iter().all(|word| is_duration(word))
        && (ends_script || script.statements().skip(1).all(returns_at_once))
}

fn is_duration(word: &str) -> bool {
    word.trim_matches(['"', '\'']).trim_end_matches(['s', 'm', 'h', 'd']).parse::<f64>().is_ok()
}

/// Whether a container certainly exits as soon as it starts.
#[must_use]
pub fn exits_at_once(container: &Container) -> bool {
    let line: Vec<String> = container.command.iter().chain(&container.args).cloned().collect();
    let is_base_image =
        known_images::identify(&container.image).is_some_and(|known| known.value.starts_shell && !known.is_guessed());
    if line.is_empty() {
        return is_base_image && !container.stdin && !container.tty;
    }
    let script = Script::read(&line, &|_| None);
    let is_trivial = |it: &Command| match it.is_wrapper {
        true => names_shell(it.name()),
        false => {
            COMMANDS.trivial.contains(it.name()) && is_literal(it) && !it.is_conditional && it.redirects.is_empty()
        }
    };
    (is_base_image || !container.command.is_empty()) && !script.is_partial && script.commands.iter().all(is_trivial)
}

fn is_literal(command: &Command) -> bool {
    !command.words.iter().any(|word| word.contains(UNKNOWN))
}

fn returns_at_once(command: &Command) -> bool {
    is_literal(command) && !command.is_conditional && COMMANDS.brief.contains(command.name())
}

fn sleep_time(words: &[impl AsRef<str>]) -> Option<Duration> {
    let [program, argument] = words else { return None };
    let (program, argument) = (program.as_ref(), argument.as_ref());
    let (number, unit) = argument.strip_suffix('m').map_or((argument.trim_end_matches('s'), 1.0), |rest| (rest, 60.0));
    let seconds: f64 = number.parse().ok().filter(|_| base_name(program) == "sleep")?;
    Duration::try_from_secs_f64(seconds * unit).ok()
}

#[cfg(test)]
mod tests {
    use squall_api::manifest;

    use super::*;

    fn container(fields: &str) -> Container {
        serde_json::from_value(manifest::parse(&format!("{{name: a, {fields}}}")).unwrap()).unwrap()
    }

    #[test]
    fn hook_counts_as_sleep_only_if_it_does_nothing_else() {
        let seconds = Duration::from_secs;
        for (hook, expected) in [
            ("sleep: {seconds: 7}", PreStop::Sleep { time: seconds(7), argument: None }),
            (
                "exec: {command: [/bin/sleep, '3']}",
                PreStop::Sleep { time: seconds(3), argument: Some((1, "3".into())) },
            ),
            (
                "exec: {command: [sh, -c, sleep 1m]}",
                PreStop::Sleep { time: seconds(60), argument: Some((2, "1m".into())) },
            ),
            ("exec: {command: [sh, -c, sleep 2; /deregister]}", PreStop::Opaque { sleeps: seconds(2) }),
            ("exec: {command: [sh, -c, sleep $DELAY]}", PreStop::Opaque { sleeps: Duration::ZERO }),
            ("exec: {command: [/usr/sbin/nginx, -s, quit]}", PreStop::Brief { sleeps: Duration::ZERO }),
            ("exec: {command: [sh, -c, sleep 9 && kill 1]}", PreStop::Brief { sleeps: seconds(9) }),
            ("exec: {command: [sh, -c, 'echo \"a; sleep 9; b\"']}", PreStop::Brief { sleeps: Duration::ZERO }),
            ("exec: {command: [sh, -c, 'sleep 9 # 9 is enough']}", PreStop::Brief { sleeps: seconds(9) }),
            ("exec: {command: [sh, -c, 'sleep 9 &']}", PreStop::Opaque { sleeps: Duration::ZERO }),
            ("exec: {command: [sh, -c, 'sleep 9 & wait']}", PreStop::Opaque { sleeps: seconds(9) }),
            ("exec: {command: [sh, -c, 'if a; then b; sleep 9; fi']}", PreStop::Opaque { sleeps: Duration::ZERO }),
            (
                "exec: {command: [sh, -e, -c, 'exec sleep \"4\"']}",
                PreStop::Sleep { time: seconds(4), argument: Some((3, "4".into())) },
            ),
            ("exec: {command: [/wait-shutdown]}", PreStop::Opaque { sleeps: Duration::ZERO }),
            ("httpGet: {path: /drain, port: 80}", PreStop::Opaque { sleeps: Duration::ZERO }),
        ] {
            assert_eq!(PreStop::of(&container(&format!("lifecycle: {{preStop: {{{hook}}}}}"))), expected, "{hook}");
        }
    }

    #[test]
    fn sleep_is_malformed_only_if_it_fails_in_any_image() {
        for (command, expected) in [
            ("sh, -c, sleep, '20'", Some(Some(20))),
            ("sleep 20", Some(Some(20))),
            ("/bin/sh -c sleep 20", Some(Some(20))),
            ("sleep, '20', '&&', nginx, -s, quit", Some(None)),
            ("sh, -c, sleep 20 /usr/sbin/nginx -s quit", Some(None)),
            ("sleep, '20'", None),
            ("sleep, 1m, 5s", None),
            ("sh, -c, sleep 20 && nginx -s quit", None),
            ("sh, -c, 'sleep 20 2>/dev/null'", None),
            ("sh, -c, 'sleep 20 # wait'", None),
            ("sh, -c, 'sleep 20 | cat'", None),
            ("sh, -c, 'sleep 20 $MORE'", None),
            ("sh, -c, 'sleep 20 seconds; /drain'", None),
        ] {
            let container = container(&format!("lifecycle: {{preStop: {{exec: {{command: [{command}]}}}}}}"));
            let found = malformed_sleep(container.lifecycle.as_ref().unwrap().pre_stop.as_ref().unwrap());
            assert_eq!(found.map(|sleep| sleep.intended.map(|time| time.as_secs())), expected, "{command}");
        }
    }

    #[test]
    fn container_exits_at_once_only_if_every_command_is_trivial() {
        for (fields, expected) in [
            ("image: 'busybox:1'", true),
            ("image: web, command: [sh, -c, 'echo no; exit 1']", true),
            ("image: alpine, args: [echo, hello]", true),
            ("image: busybox, stdin: true", false),
            ("image: web, args: [echo]", false),
            ("image: example.com/alpine", false),
            ("image: web, command: [sh, -c, 'echo starting && exec ./web']", false),
            ("image: web, command: [sh, -c, 'echo $(./web)']", false),
            ("image: dex, command: [/shared/dex, rundex]", false),
        ] {
            assert_eq!(exits_at_once(&container(fields)), expected, "{fields}");
        }
    }
}
