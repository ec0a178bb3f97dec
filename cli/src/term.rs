//! Terminal I/O: the only module that writes to standard output and standard error.

use crate::exit::Failure;
use crate::logging;
use std::io::{self, IsTerminal, Write};

/// Writes a line to standard output and flushes it, since scripts wait for such lines.
///
/// # Errors
/// If the write fails, e.g. on a closed pipe.
pub(crate) fn line(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.write_all(b"\n")?;
    out.flush()
}

/// Writes a line to standard output, ignoring errors.
pub(crate) fn print_lossy(text: &str) {
    // The reader may have closed the pipe.
    let _ = line(text);
}

/// Writes a command's result. A closed pipe is not a failure: the reader has seen enough.
///
/// # Errors
/// If the write fails otherwise, e.g. on a full disk.
pub(crate) fn output(text: &str) -> Result<(), Failure> {
    match line(text) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(Failure::io("cannot write to standard output", error))
        }
        _ => Ok(()),
    }
}

/// Writes a line to standard error, after any buffered log lines.
pub(crate) fn error_line(text: &str) {
    if !logging::line(text) {
        // There is nowhere to report this error.
        let _ = writeln!(io::stderr().lock(), "{text}");
    }
}

/// Replaces the last line of a terminal by `text`.
pub(crate) fn status_line(text: &str) {
    let mut out = io::stdout().lock();
    // Errors are ignored, as in `print_lossy`.
    let _ = write!(out, "\r\x1b[2K{text}").and_then(|()| out.flush());
}

pub(crate) fn is_terminal() -> bool {
    io::stdout().is_terminal()
}

/// Colors text on a terminal, unless NO_COLOR is set.
pub(crate) fn paint(code: &str, text: &str) -> String {
    if is_terminal() && std::env::var_os("NO_COLOR").is_none() {
        format!("\x1b[{code}m{text}\x1b[0m")
    } else {
        text.to_owned()
    }
}

/// Asks for confirmation on the terminal. `yes_flag` is the flag to suggest if there is no terminal.
///
/// # Errors
/// Unless the reply is yes.
pub(crate) fn confirm(prompt: &str, yes_flag: &str) -> Result<(), Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::usage(format!(
            "{prompt} There is no terminal to confirm on: add {yes_flag}. Nothing was changed"
        )));
    }
    error_line(&format!("{prompt} [y/N]"));
    let mut reply = String::new();
    io::stdin().read_line(&mut reply).map_err(|error| Failure::io("cannot read the answer", error))?;
    match reply.trim().to_ascii_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(Failure::refused("not confirmed: nothing was changed")),
    }
}
