//! Command failures: the exit codes of docs/reference/exit-codes.md, each with a message.

use std::fmt::Display;
use std::process::ExitCode;

/// A reason with its exit code.
#[derive(Debug)]
pub(crate) struct Failure {
    code: u8,
    reason: String,
}

impl Failure {
    /// The server rejected the request.
    pub(crate) fn refused(reason: impl Display) -> Self {
        Self { code: 1, reason: reason.to_string() }
    }

    /// The arguments parse but are invalid.
    pub(crate) fn usage(reason: impl Display) -> Self {
        Self { code: 2, reason: reason.to_string() }
    }

    /// The command exists but is not implemented in this version.
    pub(crate) fn unsupported(what: &str) -> Self {
        Self { code: 64, reason: format!("{what}: not built yet") }
    }

    /// The server cannot be reached.
    pub(crate) fn unreachable(reason: impl Display) -> Self {
        Self { code: 69, reason: reason.to_string() }
    }

    pub(crate) fn is_unreachable(&self) -> bool {
        self.code == 69
    }

    /// Files or sockets of this machine failed.
    pub(crate) fn io(what: impl Display, error: impl Display) -> Self {
        Self { code: 70, reason: format!("{what}: {error}") }
    }

    /// A setting cannot be used.
    pub(crate) fn config(reason: impl Display) -> Self {
        Self { code: 78, reason: reason.to_string() }
    }

    /// A documented exit code chosen by a library.
    pub(crate) fn with_code(code: i32, reason: impl Display) -> Self {
        Self { code: u8::try_from(code).unwrap_or(70), reason: reason.to_string() }
    }

    /// Appends a line of advice.
    pub(crate) fn hint(mut self, hint: &str) -> Self {
        self.reason = format!("{}\n{hint}", self.reason);
        self
    }

    /// Rewrites the message and keeps the code.
    pub(crate) fn map_reason(self, rewrite: impl FnOnce(&str) -> String) -> Self {
        Self { reason: rewrite(&self.reason), ..self }
    }

    pub(crate) fn reason(&self) -> &str {
        &self.reason
    }
}

impl Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.reason)
    }
}

/// Prints a failure to standard error and returns the exit code.
pub(crate) fn report(done: Result<(), Failure>) -> ExitCode {
    let code = match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            crate::term::error_line(&format!("meridian: {}", failure.reason()));
            ExitCode::from(failure.code)
        }
    };
    crate::logging::flush();
    code
}
