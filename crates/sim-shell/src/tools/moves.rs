//! Commands that change files: `cp`, `mv`, `rm`, `touch`, `chmod`, `ln`.

use rustix::io::Errno;

use super::Call;
use super::options::Options;
use crate::files::{FileError, FileKind, LastLink, WriteMode};
use crate::value::{Outcome, Provenance};

/// The names of these commands.
pub const NAMES: &[&str] = &["chmod", "cp", "ln", "mv", "rm", "touch"];

/// An error, and the message that the command prints for it.
type Failure = (FileError, String);

/// Runs one of the commands in [`NAMES`].
pub fn run(call: &Call<'_>) -> Outcome {
    let options = Options::parse(call.arguments(), "S t");
    let operands = &options.operands;
    match call.name() {
        "rm" => {
            let is_recursive = options.has(&["r", "R", "recursive"]);
            let is_forced = options.has(&["f", "force"]);
            call.for_each_path(operands, |path| rm(call, path, is_recursive, is_forced))
        }
        "touch" => call
            .for_each_path(operands, |path| call.files().touch(path).map_err(with_message(format!("touch: {path}")))),
        "chmod" => chmod(call, &options),
        name => {
            let Some((target, sources)) = operands.split_last().filter(|(_, sources)| !sources.is_empty()) else {
                return call.fail(1, &format!("Usage: {name} SOURCE... DEST"));
            };
            let into =
                matches!(call.files().info(target, LastLink::Follow), Ok(info) if info.kind == FileKind::Directory);
            let is_recursive = options.has(&["r", "R", "a", "recursive", "archive"]);
            call.for_each_path(sources, |path| {
                let last = path.trim_end_matches('/').rsplit('/').next().unwrap_or(path);
                let new = if into { format!("{}/{last}", target.trim_end_matches('/')) } else { (*target).to_owned() };
                match name {
                    "cp" => copy(call, path, &new, is_recursive),
                    "mv" => mv(call, path, &new),
                    _ => ln(call, path, &new, options.has(&["f"])),
                }
            })
        }
    }
}

/// Returns a function that appends an error's description to `prefix`.
fn with_message(prefix: String) -> impl Fn(FileError) -> Failure {
    move |problem| (problem, format!("{prefix}: {}", problem.message()))
}

fn rm(call: &Call<'_>, path: &str, is_recursive: bool, is_forced: bool) -> Result<(), Failure> {
    let failed = with_message(format!("rm: can't remove '{path}'"));
    match call.files().info(path, LastLink::NoFollow) {
        Err(FileError::Os(Errno::NOENT) | FileError::Unknown) if is_forced => return Ok(()),
        Err(problem) => return Err(failed(problem)),
        Ok(info) if info.kind == FileKind::Directory && !is_recursive => {
            return Err((Errno::ISDIR.into(), format!("rm: '{path}' is a directory")));
        }
        Ok(info) if info.kind == FileKind::Directory => {
            for name in call.files().names(path).map_err(&failed)?.names {
                rm(call, &format!("{path}/{name}"), true, is_forced)?;
            }
        }
        Ok(_) => {}
    }
    call.files().remove(path).map_err(failed)
}

/// Copies a file, or a directory recursively.
fn copy(call: &Call<'_>, path: &str, new: &str, is_recursive: bool) -> Result<(), Failure> {
    let files = call.files();
    let info = match files.info(path, if is_recursive { LastLink::NoFollow } else { LastLink::Follow }) {
        Ok(info) => info,
        Err(FileError::Unknown) => {
            // The source may be a file of the real image, whose content is unknown. Create the copy and mark its
            // content as unknown.
            files
                .write(new, WriteMode::Replace)
                .map_err(with_message(format!("cp: can't create '{new}'")))?
                .mark_unknown();
            return Err((FileError::Unknown, String::new()));
        }
        Err(problem) => return Err(with_message(format!("cp: can't stat '{path}'"))(problem)),
    };
    match info.kind {
        FileKind::Directory if !is_recursive => Err((Errno::ISDIR.into(), format!("cp: omitting directory '{path}'"))),
        FileKind::Directory => {
            let made = files.make_dir(new);
            if made != Err(Errno::EXIST.into()) {
                made.map_err(with_message(format!("cp: can't create directory '{new}'")))?;
            }
            let listing = files.names(path).map_err(with_message(format!("cp: {path}")))?;
            for name in &listing.names {
                copy(call, &format!("{path}/{name}"), &format!("{new}/{name}"), true)?;
            }
            if listing.provenance == Provenance::Assumed { Err((FileError::Unknown, String::new())) } else { Ok(()) }
        }
        FileKind::Link => {
            files.make_link(new, &info.target).map_err(with_message(format!("cp: can't create symlink '{new}'")))
        }
        FileKind::File => {
            let value = files.read(path).map_err(with_message(format!("cp: can't open '{path}'")))?;
            let file =
                files.write(new, WriteMode::Replace).map_err(with_message(format!("cp: can't create '{new}'")))?;
            file.print(&value.text);
            if value.provenance == Provenance::Assumed {
                file.mark_unknown();
            }
            if file.has_failed() {
                return Err(with_message("cp: write error".to_owned())(Errno::NOSPC.into()));
            }
            // Ignore errors, because nothing in the simulation depends on the mode being preserved.
            files.set_mode(new, info.mode).ok();
            Ok(())
        }
    }
}

fn mv(call: &Call<'_>, path: &str, new: &str) -> Result<(), Failure> {
    match call.files().rename(path, new) {
        // Across volumes, copy and then remove.
        Err(FileError::Os(Errno::XDEV)) => {
            copy(call, path, new, true)?;
            rm(call, path, true, true)
        }
        Err(FileError::Unknown) => copy(call, path, new, true),
        other => other.map_err(with_message(format!("mv: can't rename '{path}'"))),
    }
}

fn ln(call: &Call<'_>, target: &str, path: &str, is_forced: bool) -> Result<(), Failure> {
    if is_forced {
        call.files().remove(path).ok();
    }
    call.files().make_link(path, target).map_err(with_message(format!("ln: {path}")))
}

fn chmod(call: &Call<'_>, options: &Options<'_>) -> Outcome {
    // Do not use the parsed options, because a mode such as `-x` looks like an option.
    let args: Vec<&str> = call.arguments().iter().map(|word| word.text.as_str()).filter(|word| *word != "-R").collect();
    let Some((mode, paths)) = args.split_first().filter(|(_, paths)| !paths.is_empty()) else {
        return call.fail(1, "Usage: chmod [-R] MODE FILE...");
    };
    let is_recursive = options.has(&["R"]);
    call.for_each_path(paths, |path| set_mode(call, path, mode, is_recursive))
}

fn set_mode(call: &Call<'_>, path: &str, mode: &str, is_recursive: bool) -> Result<(), Failure> {
    let files = call.files();
    let failed = with_message(format!("chmod: {path}"));
    let info = files.info(path, LastLink::Follow).map_err(&failed)?;
    let Some(new) = apply_mode(info.mode, mode) else {
        return Err((Errno::INVAL.into(), format!("chmod: invalid mode '{mode}'")));
    };
    if is_recursive && info.kind == FileKind::Directory {
        for name in files.names(path).map_err(&failed)?.names {
            set_mode(call, &format!("{path}/{name}"), mode, true)?;
        }
    }
    files.set_mode(path, new).map_err(failed)
}

/// Applies a mode change such as `640`, `u+x`, `go-w` or `a=r`.
fn apply_mode(mode: u32, change: &str) -> Option<u32> {
    if let Ok(new) = u32::from_str_radix(change, 8) {
        return Some(new);
    }
    change.split(',').try_fold(mode, |mode, part| {
        let at = part.find(['+', '-', '='])?;
        let who = part.get(..at)?;
        let (operator, letters) = part.get(at..)?.split_at(1);
        let who = if matches!(who, "" | "a") { "ugo" } else { who };
        let mut who_mask = 0;
        for ch in who.chars() {
            who_mask |= match ch {
                'u' => 0o700,
                'g' => 0o070,
                'o' => 0o007,
                _ => return None,
            };
        }
        let mut permissions = 0;
        for ch in letters.chars() {
            permissions |= match ch {
                'r' => 0o444,
                'w' => 0o222,
                'x' | 'X' => 0o111,
                _ => return None,
            };
        }
        Some(match operator {
            "+" => mode | (who_mask & permissions),
            "-" => mode & !(who_mask & permissions),
            _ => (mode & !who_mask) | (who_mask & permissions),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn apply_mode_handles_octal_and_symbolic_modes() {
        for (change, expected) in [
            ("640", Some(0o640)),
            ("u+x", Some(0o744)),
            ("+x", Some(0o755)),
            ("go-r,u=rwx", Some(0o700)),
            ("a=r", Some(0o444)),
            ("x", None),
            ("z+r", None),
        ] {
            assert_eq!(apply_mode(0o644, change), expected, "{change}");
        }
    }
}
