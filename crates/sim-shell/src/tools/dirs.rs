//! Directory commands: `ls`, `pwd`, `mkdir` and `rmdir`.

use jiff::Timestamp;

use super::Call;
use super::options::Options;
use crate::files::{FileError, FileKind, Info, LastLink, Listing};
use crate::value::{Outcome, Provenance};

/// The names of these commands.
pub const NAMES: &[&str] = &["ls", "mkdir", "pwd", "rmdir"];

/// The directory that `ls` lists without arguments.
const CURRENT_DIR: &[&str] = &["."];

/// The permission bits and their letters.
const PERMISSION_BITS: [(u32, char); 9] = [
    (0o400, 'r'),
    (0o200, 'w'),
    (0o100, 'x'),
    (0o040, 'r'),
    (0o020, 'w'),
    (0o010, 'x'),
    (0o004, 'r'),
    (0o002, 'w'),
    (0o001, 'x'),
];

/// Runs one of the commands in [`NAMES`].
pub fn run(call: &Call<'_>) -> Outcome {
    let options = Options::parse(call.arguments(), "m mode");
    match call.name() {
        "ls" => ls(call, &options),
        "mkdir" => call.for_each_path(&options.operands, |path| mkdir(call, path, options.has(&["p", "parents"]))),
        "rmdir" => call.for_each_path(&options.operands, |path| {
            call.files().remove(path).map_err(|problem| (problem, format!("rmdir: '{path}': {}", problem.message())))
        }),
        _ => {
            call.print(&format!("{}\n", call.files().dir()));
            Outcome::from_code(0)
        }
    }
}

impl Call<'_> {
    /// Applies `act` to each path. Reports each failure and continues.
    pub(super) fn for_each_path(
        &self,
        paths: &[&str],
        act: impl Fn(&str) -> Result<(), (FileError, String)>,
    ) -> Outcome {
        let mut outcome = Outcome::from_code(0);
        for path in paths {
            match act(path) {
                Ok(()) => {}
                // The simulation does not know whether the path exists, but the real image may have it. Assume success.
                Err((FileError::Unknown, _)) => outcome.provenance = Provenance::Assumed,
                Err((_, message)) => outcome = self.fail(1, &message),
            }
        }
        outcome
    }
}

fn mkdir(call: &Call<'_>, path: &str, with_parents: bool) -> Result<(), (FileError, String)> {
    let failed =
        |problem: FileError| (problem, format!("mkdir: can't create directory '{path}': {}", problem.message()));
    if !with_parents {
        return call.files().make_dir(path).map_err(failed);
    }
    let ends = path.char_indices().filter(|(at, ch)| *ch == '/' && *at > 0).map(|(at, _)| at);
    for end in ends.chain([path.len()]) {
        let (part, _) = path.split_at(end);
        match call.files().info(part, LastLink::Follow) {
            Ok(info) if info.kind == FileKind::Directory => {}
            _ => call.files().make_dir(part).map_err(failed)?,
        }
    }
    Ok(())
}

fn ls(call: &Call<'_>, options: &Options<'_>) -> Outcome {
    let paths = if options.operands.is_empty() { CURRENT_DIR } else { options.operands.as_slice() };
    let mut outcome = Outcome::from_code(0);
    let mut dirs = Vec::new();
    for path in paths {
        let last = if options.has(&["l"]) && !path.ends_with('/') { LastLink::NoFollow } else { LastLink::Follow };
        match call.files().info(path, last) {
            Ok(info) if info.kind == FileKind::Directory && !options.has(&["d"]) => dirs.push((*path).to_owned()),
            Ok(info) => call.print(&line(options, path, &info)),
            Err(FileError::Unknown) => outcome.provenance = call.assume().provenance,
            Err(problem) => outcome = call.fail(1, &format!("ls: {path}: {}", problem.message())),
        }
    }
    let has_titles = paths.len() > 1 || options.has(&["R"]);
    // Reverse the list, because it is used as a stack.
    dirs.reverse();
    let mut is_first = paths.len() == dirs.len();
    while let Some(dir) = dirs.pop() {
        if has_titles {
            call.print(&format!("{}{dir}:\n", if is_first { "" } else { "\n" }));
        }
        is_first = false;
        let Ok(listing) = call.files().names(&dir) else { continue };
        if listing.provenance == Provenance::Assumed {
            outcome.provenance = call.assume().provenance;
        }
        let inner = list(call, options, &dir, &listing);
        if options.has(&["R"]) {
            dirs.extend(inner.into_iter().rev());
        }
    }
    outcome
}

/// Prints the entries of a directory, and returns its subdirectories.
fn list(call: &Call<'_>, options: &Options<'_>, dir: &str, listing: &Listing) -> Vec<String> {
    let is_shown = |name: &&str| options.has(&["a", "A"]) || !name.starts_with('.');
    let dots = [".", ".."].into_iter().filter(|_| options.has(&["a"]));
    let names: Vec<&str> = dots.chain(listing.names.iter().map(String::as_str).filter(is_shown)).collect();
    if !options.has(&["l", "R"]) {
        names.iter().for_each(|name| call.print(&format!("{name}\n")));
        return Vec::new();
    }
    let info = |name: &str| call.files().info(&format!("{dir}/{name}"), LastLink::NoFollow).ok();
    // Skip files that have been removed in the meantime.
    let infos: Vec<(&str, Info)> = names.into_iter().filter_map(|name| Some((name, info(name)?))).collect();
    if options.has(&["l"]) {
        let blocks = infos.iter().map(|(_, info)| info.bytes.div_ceil(4_096)).fold(0, u64::saturating_add);
        call.print(&format!("total {}\n", blocks.saturating_mul(4)));
    }
    for (name, info) in &infos {
        call.print(&line(options, name, info));
    }
    let is_inner = |(name, info): &&(&str, Info)| info.kind == FileKind::Directory && !matches!(*name, "." | "..");
    infos.iter().filter(is_inner).map(|(name, _)| format!("{dir}/{name}")).collect()
}

/// Formats one line of `ls` output.
fn line(options: &Options<'_>, name: &str, info: &Info) -> String {
    if !options.has(&["l"]) {
        return format!("{name}\n");
    }
    let time = Timestamp::from_second(info.changed_at).unwrap_or_default().strftime("%b %e %H:%M").to_string();
    let target = if info.kind == FileKind::Link { format!(" -> {}", info.target) } else { String::new() };
    format!("{}    1 root     root     {:>9} {time} {name}{target}\n", format_mode(info), info.bytes)
}

/// Formats a mode, such as `-rw-r--r--`.
pub fn format_mode(info: &Info) -> String {
    let kind = match info.kind {
        FileKind::File => '-',
        FileKind::Directory => 'd',
        FileKind::Link => 'l',
    };
    let permissions = PERMISSION_BITS.iter().map(|(bit, ch)| if info.mode & bit == 0 { '-' } else { *ch });
    std::iter::once(kind).chain(permissions).collect()
}
