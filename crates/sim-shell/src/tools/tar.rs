//! `tar`, which `kubectl cp` uses to copy files into and out of a container.

use super::Call;
use super::archive::{Entry, Kind, read, write};
use super::options::Options;
use crate::files::{FileError, FileKind, LastLink, WriteMode};
use crate::value::{Outcome, Provenance, Value, bytes_of, text};

/// The options that take a value.
const VALUE_OPTIONS: &str = "f C b T X directory exclude file";

/// Returns the arguments with a leading dash on the first one. `tar` allows omitting that dash, as in `tar cf`.
fn dashed<T: AsRef<str>>(arguments: &[T]) -> Vec<String> {
    let mut args: Vec<String> = arguments.iter().map(|word| text(word).to_owned()).collect();
    if let Some(first) = args.first_mut().filter(|first| !first.starts_with('-')) {
        first.insert(0, '-');
    }
    args
}

/// Returns whether `tar` is simulated with these arguments. Compression is not simulated.
pub fn simulates<T: AsRef<str>>(arguments: &[T]) -> bool {
    let args = dashed(arguments);
    let options = Options::parse(&args, VALUE_OPTIONS);
    options.has(&["c", "x", "t"]) && !options.has(&["z", "j", "J", "gzip", "bzip2", "xz", "zstd"])
}

/// Returns whether `tar` reads standard input with these arguments.
pub fn reads_stdin<T: AsRef<str>>(arguments: &[T]) -> bool {
    let args = dashed(arguments);
    let options = Options::parse(&args, VALUE_OPTIONS);
    !options.has(&["c"]) && matches!(options.get(&["f", "file"]), None | Some("-"))
}

/// Runs `tar`.
pub fn run(call: &Call<'_>) -> Outcome {
    let args = dashed(call.arguments());
    let options = Options::parse(&args, VALUE_OPTIONS);
    let file = options.get(&["f", "file"]).unwrap_or("-");
    let dir = options.get(&["C", "directory"]).map_or(String::new(), |dir| format!("{dir}/"));
    if options.has(&["c"]) {
        return pack(call, &options.operands, file, &dir);
    }
    let archive = match call.read(file) {
        Ok(value) if value.provenance == Provenance::Simulated => value,
        Ok(_) | Err(FileError::Unknown) => {
            // The content of the archive is unknown, so unpacking it could write any file.
            call.environment.files.mark_unknown_writes();
            return call.assume();
        }
        Err(problem) => return call.fail(1, &format!("tar: can't open '{file}': {}", problem.message())),
    };
    let entries = match read(&bytes_of(&archive.text)) {
        Ok(entries) => entries,
        Err(problem) => return call.fail(1, &format!("tar: {problem}")),
    };
    let mut outcome = Outcome::from_code(0);
    for entry in &entries {
        if options.has(&["v", "t"]) {
            call.print(&format!("{}\n", entry.name));
        }
        if options.has(&["x"])
            && let Err(problem) = unpack(call, &dir, entry)
        {
            outcome = call.fail(1, &format!("tar: can't open '{}': {}", entry.name, problem.message()));
        }
    }
    outcome
}

fn unpack(call: &Call<'_>, dir: &str, entry: &Entry) -> Result<(), FileError> {
    let files = call.files();
    let path = format!("{dir}{}", entry.name.trim_start_matches('/'));
    let ends = path.char_indices().filter(|(at, ch)| *ch == '/' && *at > 0).map(|(at, _)| at);
    for end in ends {
        let (parent, _) = path.split_at(end);
        if files.info(parent, LastLink::Follow).is_err() {
            files.make_dir(parent)?;
        }
    }
    match &entry.kind {
        Kind::Directory if files.info(&path, LastLink::Follow).is_ok() => Ok(()),
        Kind::Directory => files.make_dir(path.trim_end_matches('/')),
        Kind::Link(target) => {
            files.remove(&path).ok();
            files.make_link(&path, target)
        }
        Kind::File(data) => {
            let file = files.write(&path, WriteMode::Replace)?;
            file.print(&Value::of_bytes(data).text);
            if file.has_failed() {
                return Err(rustix::io::Errno::NOSPC.into());
            }
            files.set_mode(&path, entry.mode)
        }
    }
}

fn pack(call: &Call<'_>, paths: &[&str], file: &str, dir: &str) -> Outcome {
    let mut entries = Vec::new();
    let mut outcome = Outcome::from_code(0);
    for path in paths {
        if let Err((at, problem)) = add(call, dir, path, &mut entries) {
            outcome = match problem {
                FileError::Unknown => call.assume(),
                problem => call.fail(1, &format!("tar: {at}: {}", problem.message())),
            };
        }
    }
    let archive = match write(&entries) {
        Ok(bytes) => Value::of_bytes(&bytes).text,
        Err(error) => return call.fail(1, &format!("tar: {error}")),
    };
    if file == "-" {
        call.print(&archive);
        return outcome;
    }
    match call.files().write(file, WriteMode::Replace) {
        Ok(written) => written.print(&archive),
        Err(problem) => outcome = call.fail(1, &format!("tar: can't open '{file}': {}", problem.message())),
    }
    outcome
}

/// Adds a file, or a directory recursively. The error includes the path that could not be read.
fn add(call: &Call<'_>, dir: &str, path: &str, entries: &mut Vec<Entry>) -> Result<(), (String, FileError)> {
    let at = if path.starts_with('/') { path.to_owned() } else { format!("{dir}{path}") };
    let failed = |problem: FileError| (path.to_owned(), problem);
    let info = call.files().info(&at, LastLink::NoFollow).map_err(failed)?;
    let kind = match info.kind {
        FileKind::Directory => Kind::Directory,
        FileKind::Link => Kind::Link(info.target),
        FileKind::File => Kind::File(bytes_of(&call.files().read(&at).map_err(failed)?.text).into_owned()),
    };
    let is_dir = kind == Kind::Directory;
    let name = path.trim_start_matches('/').to_owned();
    entries.push(Entry { name, kind, mode: info.mode, changed_at: info.changed_at });
    if is_dir {
        for inner in call.files().names(&at).map_err(failed)?.names {
            add(call, dir, &format!("{}/{inner}", path.trim_end_matches('/')), entries)?;
        }
    }
    Ok(())
}
