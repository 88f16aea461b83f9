//! `tar`, which `kubectl cp` uses to copy files into and out of a container.

use super::Call;
use super::archive::{Entry, Kind, read, write};
use super::options::Options;
use crate::runtime::files::{How, Last, Nature, Problem};
use crate::runtime::value::{Basis, Outcome, Value, bytes_of, text};

/// The options that take a value.
const VALUED: &str = "f C b T X directory exclude file";

/// Returns the arguments with a dash added to the first one, where `tar` allows omitting it.
fn dashed<T: AsRef<str>>(arguments: &[T]) -> Vec<String> {
    let mut words: Vec<String> = arguments.iter().map(|word| text(word).to_owned()).collect();
    if let Some(first) = words.first_mut().filter(|first| !first.starts_with('-')) {
        first.insert(0, '-');
    }
    words
}

/// Returns whether `tar` is simulated with these arguments. Compression is not simulated.
pub fn simulates<T: AsRef<str>>(arguments: &[T]) -> bool {
    let words = dashed(arguments);
    let options = Options::read(&words, VALUED);
    options.has(&["c", "x", "t"]) && !options.has(&["z", "j", "J", "gzip", "bzip2", "xz", "zstd"])
}

/// Returns whether `tar` reads standard input with these arguments.
pub fn reads<T: AsRef<str>>(arguments: &[T]) -> bool {
    let words = dashed(arguments);
    let options = Options::read(&words, VALUED);
    !options.has(&["c"]) && matches!(options.get(&["f", "file"]), None | Some("-"))
}

/// Runs `tar`.
pub fn run(call: &Call<'_>) -> Outcome {
    let words = dashed(call.arguments());
    let options = Options::read(&words, VALUED);
    let file = options.get(&["f", "file"]).unwrap_or("-");
    let folder = options.get(&["C", "directory"]).map_or(String::new(), |folder| format!("{folder}/"));
    if options.has(&["c"]) {
        return pack(call, &options.others, file, &folder);
    }
    let archive = match call.read(file) {
        Ok(value) if value.basis == Basis::Simulated => value,
        Ok(_) | Err(Problem::Unknown) => {
            // An unknown archive could contain any file.
            call.place.files.open_up();
            return call.assume();
        }
        Err(problem) => return call.fail(1, &format!("tar: can't open '{file}': {}", problem.words())),
    };
    let entries = match read(&bytes_of(&archive.text)) {
        Ok(entries) => entries,
        Err(problem) => return call.fail(1, &format!("tar: {problem}")),
    };
    let mut outcome = Outcome::of(0);
    for entry in &entries {
        if options.has(&["v", "t"]) {
            call.print(&format!("{}\n", entry.name));
        }
        if options.has(&["x"])
            && let Err(problem) = unpack(call, &folder, entry)
        {
            outcome = call.fail(1, &format!("tar: can't open '{}': {}", entry.name, problem.words()));
        }
    }
    outcome
}

fn unpack(call: &Call<'_>, folder: &str, entry: &Entry) -> Result<(), Problem> {
    let files = call.files();
    let path = format!("{folder}{}", entry.name.trim_start_matches('/'));
    let ends = path.char_indices().filter(|(at, letter)| *letter == '/' && *at > 0).map(|(at, _)| at);
    for end in ends {
        let (above, _) = path.split_at(end);
        if files.info(above, Last::Followed).is_err() {
            files.make_folder(above)?;
        }
    }
    match &entry.kind {
        Kind::Folder if files.info(&path, Last::Followed).is_ok() => Ok(()),
        Kind::Folder => files.make_folder(path.trim_end_matches('/')),
        Kind::Link(target) => {
            files.remove(&path).ok();
            files.make_link(&path, target)
        }
        Kind::File(data) => {
            let file = files.write(&path, How::Replace)?;
            file.print(&Value::of_bytes(data).text);
            if file.has_failed() {
                return Err(rustix::io::Errno::NOSPC.into());
            }
            files.set_mode(&path, entry.mode)
        }
    }
}

fn pack(call: &Call<'_>, paths: &[&str], file: &str, folder: &str) -> Outcome {
    let (mut entries, mut outcome) = (Vec::new(), Outcome::of(0));
    for path in paths {
        if let Err((at, problem)) = add(call, folder, path, &mut entries) {
            outcome = match problem {
                Problem::Unknown => call.assume(),
                problem => call.fail(1, &format!("tar: {at}: {}", problem.words())),
            };
        }
    }
    let archive = Value::of_bytes(&write(&entries)).text;
    if file == "-" {
        call.print(&archive);
        return outcome;
    }
    match call.files().write(file, How::Replace) {
        Ok(written) => written.print(&archive),
        Err(problem) => outcome = call.fail(1, &format!("tar: can't open '{file}': {}", problem.words())),
    }
    outcome
}

/// Adds a file, or a directory recursively. The error includes the path that could not be read.
fn add(call: &Call<'_>, folder: &str, path: &str, entries: &mut Vec<Entry>) -> Result<(), (String, Problem)> {
    let at = if path.starts_with('/') { path.to_owned() } else { format!("{folder}{path}") };
    let failed = |problem: Problem| (path.to_owned(), problem);
    let info = call.files().info(&at, Last::Kept).map_err(failed)?;
    let kind = match info.nature {
        Nature::Folder => Kind::Folder,
        Nature::Link => Kind::Link(info.target),
        Nature::File => Kind::File(bytes_of(&call.files().read(&at).map_err(failed)?.text).into_owned()),
    };
    let is_folder = kind == Kind::Folder;
    let name = path.trim_start_matches('/').to_owned();
    entries.push(Entry { name, kind, mode: info.mode, changed_at: info.changed_at });
    if is_folder {
        for inner in call.files().names(&at).map_err(failed)?.names {
            add(call, folder, &format!("{}/{inner}", path.trim_end_matches('/')), entries)?;
        }
    }
    Ok(())
}
