//! Static analysis of a container's commands and `preStop` hook.

use std::time::Duration;

use squall_api::core::v1::{Container, LifecycleHandler};

use crate::knowledge::COMMANDS;
use crate::known_images;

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
        let statements = statements(command);
        let sleeps: Vec<Duration> = statements.iter().filter_map(|words| sleep_time(words)).collect();
        match (statements.as_slice(), sleeps.as_slice()) {
            ([words], [time]) => {
                let number = words.last().copied().unwrap_or_default().to_owned();
                Self::Sleep { time: *time, argument: Some((command.len() - 1, number)) }
            }
            _ => {
                let is_known = |words: &Vec<&str>| sleep_time(words).is_some() || returns_at_once(words);
                let sleeps = sleeps.into_iter().fold(Duration::ZERO, Duration::saturating_add);
                if statements.iter().all(is_known) { Self::Brief { sleeps } } else { Self::Opaque { sleeps } }
            }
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
    (COMMANDS.shells.contains(name) || COMMANDS.utilities.contains(name)).then_some(name)
}

/// Returns the mistake in a hook's `sleep` command; `None` if no mistake is found.
#[must_use]
pub fn malformed_sleep(hook: &LifecycleHandler) -> Option<MalformedSleep> {
    let command = &hook.exec.as_ref()?.command;
    let is_shell = |word: &str| COMMANDS.shells.contains(base_name(word));
    let is_sleep = |word: &str| base_name(word) == "sleep";
    let words: Vec<&str> =
        command.iter().flat_map(|item| item.split_whitespace()).map(|word| word.trim_matches(['"', '\''])).collect();
    let (first, sleep) = match words.as_slice() {
        [shell, "-c", rest @ ..] if is_shell(shell) => (*shell, rest),
        all => (*all.first()?, all),
    };
    if !is_sleep(sleep.first()?) {
        return None;
    }
    let items: Vec<&str> = command.iter().map(|item| item.trim()).collect();
    let (mistake, intended) = match items.as_slice() {
        [program, ..] if program.contains(' ') && (is_shell(first) || is_sleep(first)) => {
            ("has a whole command line as the name of its program", sleep_time(sleep))
        }
        [shell, "-c", script, ..] if is_shell(shell) && !script.contains(char::is_whitespace) => {
            ("runs `sleep` without a duration, because `-c` takes only one item as the script", sleep_time(sleep))
        }
        [shell, "-c", script] if is_shell(shell) && fails_in_first_statement(script, &statements(command)) => {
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
fn fails_in_first_statement(script: &str, statements: &[Vec<&str>]) -> bool {
    let [first, rest @ ..] = statements else { return false };
    let [_, time, operands @ ..] = first.as_slice() else { return false };
    let is_plain = !first.iter().any(|word| word.contains(['$', '`', '|', '>', '<', '#', '\\']));
    let may_go_on = script.trim_end_matches(';').contains([';', '\n', '|']);
    is_plain
        && is_duration(time)
        && !operands.iter().copied().all(is_duration)
        && (!may_go_on || rest.iter().all(|words| returns_at_once(words)))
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
    let is_plain = !line.iter().any(|word| word.contains(['$', '`', '|', '>', '<']));
    let is_trivial = |words: &Vec<&str>| words.first().is_some_and(|first| COMMANDS.trivial.contains(base_name(first)));
    (is_base_image || !container.command.is_empty()) && is_plain && statements(&line).iter().all(is_trivial)
}

/// Returns the last part of a path.
pub fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

/// Splits a command into simple statements, each a list of words. Quoting is ignored, so a statement may be split into
/// too many parts. The extra parts only make the analysis more conservative.
fn statements(command: &[String]) -> Vec<Vec<&str>> {
    match command {
        [shell, flags, script] if shell.ends_with("sh") && flags.starts_with('-') && flags.contains('c') => {
            let words =
                script.split([';', '&', '\n']).map(|statement| statement.split_whitespace().collect::<Vec<_>>());
            words.filter(|words| !words.is_empty()).collect()
        }
        words => vec![words.iter().map(String::as_str).collect()],
    }
}

fn returns_at_once(words: &[&str]) -> bool {
    let has_substitution = words.iter().any(|word| word.contains(['$', '`', '|']));
    !has_substitution && words.first().is_some_and(|program| COMMANDS.brief.contains(base_name(program)))
}

fn sleep_time(words: &[&str]) -> Option<Duration> {
    let [program, argument] = words else { return None };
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
