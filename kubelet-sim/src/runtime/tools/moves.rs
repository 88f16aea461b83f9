//! Commands that change files: `cp`, `mv`, `rm`, `touch`, `chmod`, `ln`.

use rustix::io::Errno;

use super::Call;
use super::options::Options;
use crate::runtime::files::{How, Last, Nature, Problem};
use crate::runtime::value::{Basis, Outcome};

/// The names of these commands.
pub const NAMES: &[&str] = &["chmod", "cp", "ln", "mv", "rm", "touch"];

/// An error, and the message that the command prints for it.
type Failure = (Problem, String);

/// Runs one of the commands in [`NAMES`].
pub fn run(call: &Call<'_>) -> Outcome {
    let options = Options::read(call.arguments(), "S t");
    let others = &options.others;
    match call.name() {
        "rm" => {
            let (is_deep, is_forced) = (options.has(&["r", "R", "recursive"]), options.has(&["f", "force"]));
            call.each(others, |path| rm(call, path, is_deep, is_forced))
        }
        "touch" => call.each(others, |path| call.files().touch(path).map_err(told(format!("touch: {path}")))),
        "chmod" => chmod(call, &options),
        name => {
            let Some((target, sources)) = others.split_last().filter(|(_, sources)| !sources.is_empty()) else {
                return call.fail(1, &format!("Usage: {name} SOURCE... DEST"));
            };
            let into = matches!(call.files().info(target, Last::Followed), Ok(info) if info.nature == Nature::Folder);
            let is_deep = options.has(&["r", "R", "a", "recursive", "archive"]);
            call.each(sources, |path| {
                let last = path.trim_end_matches('/').rsplit('/').next().unwrap_or(path);
                let new = if into { format!("{}/{last}", target.trim_end_matches('/')) } else { (*target).to_owned() };
                match name {
                    "cp" => copy(call, path, &new, is_deep),
                    "mv" => mv(call, path, &new),
                    _ => ln(call, path, &new, options.has(&["f"])),
                }
            })
        }
    }
}

/// Returns a function that appends an error's description to `prefix`.
fn told(start: String) -> impl Fn(Problem) -> Failure {
    move |problem| (problem, format!("{start}: {}", problem.words()))
}

fn rm(call: &Call<'_>, path: &str, is_deep: bool, is_forced: bool) -> Result<(), Failure> {
    let failed = told(format!("rm: can't remove '{path}'"));
    match call.files().info(path, Last::Kept) {
        Err(Problem::Refused(Errno::NOENT) | Problem::Unknown) if is_forced => return Ok(()),
        Err(problem) => return Err(failed(problem)),
        Ok(info) if info.nature == Nature::Folder && !is_deep => {
            return Err((Errno::ISDIR.into(), format!("rm: '{path}' is a directory")));
        }
        Ok(info) if info.nature == Nature::Folder => {
            for name in call.files().names(path).map_err(&failed)?.names {
                rm(call, &format!("{path}/{name}"), true, is_forced)?;
            }
        }
        Ok(_) => {}
    }
    call.files().remove(path).map_err(failed)
}

/// Copies a file, or a directory recursively.
fn copy(call: &Call<'_>, path: &str, new: &str, is_deep: bool) -> Result<(), Failure> {
    let files = call.files();
    let info = match files.info(path, if is_deep { Last::Kept } else { Last::Followed }) {
        Ok(info) => info,
        Err(Problem::Unknown) => {
            // The content of an image file is unknown.
            files.write(new, How::Replace).map_err(told(format!("cp: can't create '{new}'")))?.assume();
            return Err((Problem::Unknown, String::new()));
        }
        Err(problem) => return Err(told(format!("cp: can't stat '{path}'"))(problem)),
    };
    match info.nature {
        Nature::Folder if !is_deep => Err((Errno::ISDIR.into(), format!("cp: omitting directory '{path}'"))),
        Nature::Folder => {
            let made = files.make_folder(new);
            if made != Err(Errno::EXIST.into()) {
                made.map_err(told(format!("cp: can't create directory '{new}'")))?;
            }
            let listing = files.names(path).map_err(told(format!("cp: {path}")))?;
            for name in &listing.names {
                copy(call, &format!("{path}/{name}"), &format!("{new}/{name}"), true)?;
            }
            if listing.basis == Basis::Assumed { Err((Problem::Unknown, String::new())) } else { Ok(()) }
        }
        Nature::Link => files.make_link(new, &info.target).map_err(told(format!("cp: can't create symlink '{new}'"))),
        Nature::File => {
            let value = files.read(path).map_err(told(format!("cp: can't open '{path}'")))?;
            let file = files.write(new, How::Replace).map_err(told(format!("cp: can't create '{new}'")))?;
            file.print(&value.text);
            if value.basis == Basis::Assumed {
                file.assume();
            }
            if file.has_failed() {
                return Err(told("cp: write error".to_owned())(Errno::NOSPC.into()));
            }
            // Nothing in the simulation depends on the mode being preserved.
            files.set_mode(new, info.mode).ok();
            Ok(())
        }
    }
}

fn mv(call: &Call<'_>, path: &str, new: &str) -> Result<(), Failure> {
    match call.files().rename(path, new) {
        // Across volumes, copy and then remove.
        Err(Problem::Refused(Errno::XDEV)) => {
            copy(call, path, new, true)?;
            rm(call, path, true, true)
        }
        Err(Problem::Unknown) => copy(call, path, new, true),
        other => other.map_err(told(format!("mv: can't rename '{path}'"))),
    }
}

fn ln(call: &Call<'_>, target: &str, path: &str, is_forced: bool) -> Result<(), Failure> {
    if is_forced {
        call.files().remove(path).ok();
    }
    call.files().make_link(path, target).map_err(told(format!("ln: {path}")))
}

fn chmod(call: &Call<'_>, options: &Options<'_>) -> Outcome {
    // Do not use the parsed options, because a mode such as `-x` looks like an option.
    let words: Vec<&str> =
        call.arguments().iter().map(|word| word.text.as_str()).filter(|word| *word != "-R").collect();
    let Some((mode, paths)) = words.split_first().filter(|(_, paths)| !paths.is_empty()) else {
        return call.fail(1, "Usage: chmod [-R] MODE FILE...");
    };
    let is_deep = options.has(&["R"]);
    call.each(paths, |path| set_mode(call, path, mode, is_deep))
}

fn set_mode(call: &Call<'_>, path: &str, mode: &str, is_deep: bool) -> Result<(), Failure> {
    let files = call.files();
    let failed = told(format!("chmod: {path}"));
    let info = files.info(path, Last::Followed).map_err(&failed)?;
    let Some(new) = changed(info.mode, mode) else {
        return Err((Errno::INVAL.into(), format!("chmod: invalid mode '{mode}'")));
    };
    if is_deep && info.nature == Nature::Folder {
        for name in files.names(path).map_err(&failed)?.names {
            set_mode(call, &format!("{path}/{name}"), mode, true)?;
        }
    }
    files.set_mode(path, new).map_err(failed)
}

/// Applies a mode change such as `640`, `u+x`, `go-w` or `a=r`.
fn changed(mode: u32, change: &str) -> Option<u32> {
    if let Ok(new) = u32::from_str_radix(change, 8) {
        return Some(new);
    }
    change.split(',').try_fold(mode, |mode, part| {
        let at = part.find(['+', '-', '='])?;
        let (who, (operator, what)) = (part.get(..at)?, part.get(at..)?.split_at(1));
        let (who, mut whose) = (if matches!(who, "" | "a") { "ugo" } else { who }, 0);
        for letter in who.chars() {
            whose |= match letter {
                'u' => 0o700,
                'g' => 0o070,
                'o' => 0o007,
                _ => return None,
            };
        }
        let mut rights = 0;
        for letter in what.chars() {
            rights |= match letter {
                'r' => 0o444,
                'w' => 0o222,
                'x' | 'X' => 0o111,
                _ => return None,
            };
        }
        Some(match operator {
            "+" => mode | (whose & rights),
            "-" => mode & !(whose & rights),
            _ => (mode & !whose) | (whose & rights),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn modes_change_as_they_are_told() {
        for (change, expected) in [
            ("640", Some(0o640)),
            ("u+x", Some(0o744)),
            ("+x", Some(0o755)),
            ("go-r,u=rwx", Some(0o700)),
            ("a=r", Some(0o444)),
            ("x", None),
            ("z+r", None),
        ] {
            assert_eq!(changed(0o644, change), expected, "{change}");
        }
    }
}
