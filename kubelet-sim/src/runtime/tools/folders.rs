//! Directory commands: `ls`, `pwd`, `mkdir` and `rmdir`.

use jiff::Timestamp;

use super::Call;
use super::options::Options;
use crate::runtime::files::{Info, Last, Listing, Nature, Problem};
use crate::runtime::value::{Basis, Outcome};

/// The names of these commands.
pub const NAMES: &[&str] = &["ls", "mkdir", "pwd", "rmdir"];

/// The directory that `ls` lists without arguments.
const HERE: &[&str] = &["."];

/// The permission bits and their letters.
const RIGHTS: [(u32, char); 9] = [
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
    let options = Options::read(call.arguments(), "m mode");
    match call.name() {
        "ls" => ls(call, &options),
        "mkdir" => call.each(&options.others, |path| mkdir(call, path, options.has(&["p", "parents"]))),
        "rmdir" => call.each(&options.others, |path| {
            call.files().remove(path).map_err(|problem| (problem, format!("rmdir: '{path}': {}", problem.words())))
        }),
        _ => {
            call.print(&format!("{}\n", call.files().folder()));
            Outcome::of(0)
        }
    }
}

impl Call<'_> {
    /// Applies `act` to each path. Reports each failure and continues.
    pub(super) fn each(&self, paths: &[&str], act: impl Fn(&str) -> Result<(), (Problem, String)>) -> Outcome {
        let mut outcome = Outcome::of(0);
        for path in paths {
            match act(path) {
                Ok(()) => {}
                // The path may be a file of the image, so assume success.
                Err((Problem::Unknown, _)) => outcome.basis = Basis::Assumed,
                Err((_, message)) => outcome = self.fail(1, &message),
            }
        }
        outcome
    }
}

fn mkdir(call: &Call<'_>, path: &str, with_parents: bool) -> Result<(), (Problem, String)> {
    let failed = |problem: Problem| (problem, format!("mkdir: can't create directory '{path}': {}", problem.words()));
    if !with_parents {
        return call.files().make_folder(path).map_err(failed);
    }
    let ends = path.char_indices().filter(|(at, letter)| *letter == '/' && *at > 0).map(|(at, _)| at);
    for end in ends.chain([path.len()]) {
        let (part, _) = path.split_at(end);
        match call.files().info(part, Last::Followed) {
            Ok(info) if info.nature == Nature::Folder => {}
            _ => call.files().make_folder(part).map_err(failed)?,
        }
    }
    Ok(())
}

fn ls(call: &Call<'_>, options: &Options<'_>) -> Outcome {
    let paths = if options.others.is_empty() { HERE } else { options.others.as_slice() };
    let (mut outcome, mut folders) = (Outcome::of(0), Vec::new());
    for path in paths {
        let last = if options.has(&["l"]) && !path.ends_with('/') { Last::Kept } else { Last::Followed };
        match call.files().info(path, last) {
            Ok(info) if info.nature == Nature::Folder && !options.has(&["d"]) => folders.push((*path).to_owned()),
            Ok(info) => call.print(&line(options, path, &info)),
            Err(Problem::Unknown) => outcome.basis = call.assume().basis,
            Err(problem) => outcome = call.fail(1, &format!("ls: {path}: {}", problem.words())),
        }
    }
    let has_titles = paths.len() > 1 || options.has(&["R"]);
    // Use the list as a stack.
    folders.reverse();
    let mut is_first = paths.len() == folders.len();
    while let Some(folder) = folders.pop() {
        if has_titles {
            call.print(&format!("{}{folder}:\n", if is_first { "" } else { "\n" }));
        }
        is_first = false;
        let Ok(listing) = call.files().names(&folder) else { continue };
        if listing.basis == Basis::Assumed {
            outcome.basis = call.assume().basis;
        }
        let inner = list(call, options, &folder, &listing);
        if options.has(&["R"]) {
            folders.extend(inner.into_iter().rev());
        }
    }
    outcome
}

/// Prints the entries of a directory, and returns its subdirectories.
fn list(call: &Call<'_>, options: &Options<'_>, folder: &str, listing: &Listing) -> Vec<String> {
    let is_shown = |name: &&str| options.has(&["a", "A"]) || !name.starts_with('.');
    let dots = [".", ".."].into_iter().filter(|_| options.has(&["a"]));
    let names: Vec<&str> = dots.chain(listing.names.iter().map(String::as_str).filter(is_shown)).collect();
    if !options.has(&["l", "R"]) {
        names.iter().for_each(|name| call.print(&format!("{name}\n")));
        return Vec::new();
    }
    let info = |name: &str| call.files().info(&format!("{folder}/{name}"), Last::Kept).ok();
    // Skip files that have been removed in the meantime.
    let infos: Vec<(&str, Info)> = names.into_iter().filter_map(|name| Some((name, info(name)?))).collect();
    if options.has(&["l"]) {
        let blocks = infos.iter().map(|(_, info)| info.bytes.div_ceil(4_096)).fold(0, u64::saturating_add);
        call.print(&format!("total {}\n", blocks.saturating_mul(4)));
    }
    for (name, info) in &infos {
        call.print(&line(options, name, info));
    }
    let is_inner = |(name, info): &&(&str, Info)| info.nature == Nature::Folder && !matches!(*name, "." | "..");
    infos.iter().filter(is_inner).map(|(name, _)| format!("{folder}/{name}")).collect()
}

/// Formats one line of `ls` output.
fn line(options: &Options<'_>, name: &str, info: &Info) -> String {
    if !options.has(&["l"]) {
        return format!("{name}\n");
    }
    let time = Timestamp::from_second(info.changed_at).unwrap_or_default().strftime("%b %e %H:%M").to_string();
    let target = if info.nature == Nature::Link { format!(" -> {}", info.target) } else { String::new() };
    format!("{}    1 root     root     {:>9} {time} {name}{target}\n", rights(info), info.bytes)
}

/// Formats a mode, such as `-rw-r--r--`.
pub fn rights(info: &Info) -> String {
    let kind = match info.nature {
        Nature::File => '-',
        Nature::Folder => 'd',
        Nature::Link => 'l',
    };
    let permissions = RIGHTS.iter().map(|(bit, letter)| if info.mode & bit == 0 { '-' } else { *letter });
    std::iter::once(kind).chain(permissions).collect()
}
