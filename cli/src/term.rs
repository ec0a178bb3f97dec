//! The terminal: the only place that writes to standard output and error.

use crate::exit::Failure;
use crate::logging;
use std::io::{self, IsTerminal, Write};

/// Writes a line to standard output and flushes it: scripts wait for such lines.
///
/// # Errors
/// When nobody reads any more.
pub(crate) fn line(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.write_all(b"\n")?;
    out.flush()
}

/// Writes lines where a closed pipe is no reason to fail.
pub(crate) fn print_lossy(text: &str) {
    // Whoever closed the pipe does not want to read on.
    let _ = line(text);
}

/// Writes what a command was asked for. Whoever has closed the pipe has seen enough, which is no failure.
///
/// # Errors
/// When it cannot be written, to a full disk for instance.
pub(crate) fn output(text: &str) -> Result<(), Failure> {
    match line(text) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(Failure::io("cannot write to standard output", error))
        }
        _ => Ok(()),
    }
}

/// Writes a line to standard error, behind what the log says there.
pub(crate) fn error_line(text: &str) {
    if !logging::line(text) {
        // There is no third place to complain to.
        let _ = writeln!(io::stderr().lock(), "{text}");
    }
}

/// Replaces the last line of a terminal by `text`.
pub(crate) fn status_line(text: &str) {
    let mut out = io::stdout().lock();
    // As in `say`.
    let _ = write!(out, "\r\x1b[2K{text}").and_then(|()| out.flush());
}

pub(crate) fn is_terminal() -> bool {
    io::stdout().is_terminal()
}

/// Colour only where a person looks at it, and never with NO_COLOR.
pub(crate) fn paint(code: &str, text: &str) -> String {
    if is_terminal() && std::env::var_os("NO_COLOR").is_none() {
        format!("\x1b[{code}m{text}\x1b[0m")
    } else {
        text.to_owned()
    }
}

/// Asks the person at the terminal. `instead` is the flag that says yes where nobody is.
///
/// # Errors
/// Unless the answer is yes.
pub(crate) fn confirm(prompt: &str, yes_flag: &str) -> Result<(), Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::usage(format!("{prompt} Nobody can be asked here: add {yes_flag}. Nothing was changed")));
    }
    error_line(&format!("{prompt} [y/N]"));
    let mut reply = String::new();
    io::stdin().read_line(&mut reply).map_err(|error| Failure::io("cannot read the answer", error))?;
    match reply.trim().to_ascii_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(Failure::refused("not confirmed: nothing was changed")),
    }
}
