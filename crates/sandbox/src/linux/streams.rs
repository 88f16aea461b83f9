//! Creates the standard streams of a program. This happens inside its container, so that the program finds its terminal
//! in `/dev/pts`.

use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;

use rustix::fs::Mode;
use rustix::pty::{self, OpenptFlags};
use rustix::termios::{Winsize, tcsetwinsize};

use crate::linux::wire::Launch;

const TERMINAL_SIZE: Winsize = Winsize { ws_row: 24, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 };

/// Both ends of standard input, output and error.
pub struct Streams {
    pub program: [OwnedFd; 3],
    pub runtime: [OwnedFd; 3],
}

impl Streams {
    /// Opens pipes, or a terminal that becomes the controlling terminal of this process.
    pub fn open(launch: &Launch) -> io::Result<Self> {
        if launch.is_terminal {
            let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
            let master = pty::openpt(flags)?;
            pty::unlockpt(&master).and_then(|()| tcsetwinsize(&master, TERMINAL_SIZE))?;
            let slave = pty::ioctl_tiocgptpeer(&master, flags)?;
            rustix::process::ioctl_tiocsctty(&slave)?;
            let thrice = |end: OwnedFd| io::Result::Ok([end.try_clone()?, end.try_clone()?, end]);
            return Ok(Self { program: thrice(slave)?, runtime: thrice(master)? });
        }
        let (input, input_writer) = pipe()?;
        let (output_reader, output) = pipe()?;
        let (error_reader, error) = pipe()?;
        let input = if launch.has_input { input } else { File::open("/dev/null")?.into() };
        Ok(Self { program: [input, output, error], runtime: [input_writer, output_reader, error_reader] })
    }
}

/// Creates a pipe that a program can open again as `/dev/stdout`, even after it has switched to another user.
fn pipe() -> io::Result<(OwnedFd, OwnedFd)> {
    let (reader, writer) = io::pipe()?;
    rustix::fs::fchmod(&reader, Mode::from_raw_mode(0o666))?;
    Ok((reader.into(), writer.into()))
}
