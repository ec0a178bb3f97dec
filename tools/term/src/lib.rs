//! Terminal I/O for commands: the only code that writes to standard output and standard error, apart from the log. The flags that
//! commands share are in `flags` (connection), `format` (output) and `duration`.
//!
//! **Out of scope**  Formatting of results (`cli`), exit codes (`exit`).

pub mod duration;
pub mod flags;
pub mod format;
pub mod progress;

pub use parity::{format_bytes, pluralize};

use client::exit::Failure;
use client::notice::Notice;
use std::io;
use std::io::{IsTerminal, Write};
use std::sync::OnceLock;

static ERROR_SINK: OnceLock<fn(&str)> = OnceLock::new();

/// Writes a line to standard output and flushes it, since scripts wait for such lines.
///
/// # Errors
/// If the write fails, e.g. on a closed pipe.
pub fn line(text: &str) -> io::Result<()> {
    byte_line(text.as_bytes())
}

/// Like [`line`], for bytes in any encoding.
pub fn byte_line(bytes: &[u8]) -> io::Result<()> {
    progress::suspend(|| {
        let mut out = io::stdout().lock();
        out.write_all(bytes)?;
        out.write_all(b"\n")?;
        out.flush()
    })
}

/// Writes a line to standard output, ignoring errors.
pub fn print_lossy(text: &str) {
    // The reader may have closed the pipe.
    let _ = line(text);
}

/// Writes a command's result. A closed pipe is not a failure: the reader has seen enough.
///
/// # Errors
/// If the write fails otherwise, e.g. on a full disk.
pub fn output(text: &str) -> Result<(), Failure> {
    line(text).or_else(ignore_closed_pipe)
}

/// Classifies an error of [`line`].
///
/// # Errors
/// Unless the reader has closed the pipe.
pub fn ignore_closed_pipe(error: io::Error) -> Result<(), Failure> {
    if error.kind() == io::ErrorKind::BrokenPipe {
        Ok(())
    } else {
        Err(Failure::io("cannot write to standard output", error))
    }
}

/// Sends all later [`error_line`]s to `sink`, so that they stay in order with a buffered log. The first call wins.
pub fn redirect_errors(sink: fn(&str)) {
    ERROR_SINK.get_or_init(|| sink);
}

/// Writes a line to standard error, after any buffered log lines.
pub fn error_line(text: &str) {
    match ERROR_SINK.get() {
        Some(sink) => sink(text),
        // There is nowhere to report this error.
        None => progress::suspend(|| drop(writeln!(io::stderr().lock(), "{text}"))),
    }
}

/// Prints a library's notice to standard error.
pub fn print_notice(notice: Notice<'_>) {
    error_line(&match notice {
        Notice::TlsWarning(text) => format!("meridian: warning: {text}"),
        Notice::ServerWarning(text) => escape_controls(&format!("warning: {text}")),
        Notice::InputWarning(text) => escape_controls(&format!("meridian: warning: {text}")),
        Notice::Note(text) => escape_controls(&format!("meridian: note: {text}")),
    });
}

/// Prints a note for a person: only if standard error is a terminal.
pub fn terminal_note(text: &str) {
    if has_terminal_notes() {
        print_notice(Notice::Note(text));
    }
}

pub fn has_terminal_notes() -> bool {
    io::stderr().is_terminal()
}

/// Replaces the last line of a terminal by `text`.
pub fn status_line(text: &str) {
    let mut out = io::stdout().lock();
    // Errors are ignored, as in `print_lossy`.
    let _ = write!(out, "\r\x1b[2K{text}").and_then(|()| out.flush());
}

pub fn is_terminal() -> bool {
    io::stdout().is_terminal()
}

/// Colors text on a terminal, unless NO_COLOR is set.
pub fn paint(code: &str, text: &str) -> String {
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
pub fn confirm(prompt: &str, yes_flag: &str) -> Result<(), Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::usage(format!(
            "{prompt} There is no terminal to confirm on: add {yes_flag}. Nothing was changed"
        )));
    }
    error_line(&format!("{prompt} [y/N]"));
    let mut reply = String::new();
    io::stdin().read_line(&mut reply).map_err(|error| Failure::io("cannot read the response", error))?;
    match reply.trim().to_ascii_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(Failure::refused("not confirmed: nothing was changed")),
    }
}

/// Escapes control characters as JSON does, except newlines and tabs.
pub fn escape_controls(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        if letter.is_control() && !matches!(letter, '\n' | '\t') {
            out.push_str(&format!("\\u{:04x}", u32::from(letter)));
        } else {
            out.push(letter);
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn control_characters_are_escaped_and_json_keeps_its_value() {
        let text = "a\x1b[2J\r\u{9b}\x7f\n\tü";
        assert_eq!(escape_controls(text), "a\\u001b[2J\\u000d\\u009b\\u007f\n\tü");
        assert_eq!(serde_json::from_str::<String>(&escape_controls(&json!(text).to_string())).unwrap(), text);
    }
}
