//! Command failures: the exit codes of docs/reference/exit-codes.md, each with a message.

use crate::cause::Cause;
use std::fmt::Display;
use std::process::ExitCode;

/// A reason with its exit code.
#[derive(Debug)]
pub struct Failure {
    code: u8,
    /// Only for people.
    reason: String,
    /// Of the admin API's response, if the failure is one.
    status: Option<u16>,
    cause: Option<Cause>,
}

impl Failure {
    fn new(code: u8, reason: String) -> Self {
        Self { code, reason, status: None, cause: None }
    }

    /// The server rejected the request.
    pub fn refused(reason: impl Display) -> Self {
        Self::new(1, reason.to_string())
    }

    /// The arguments parse but are invalid.
    pub fn usage(reason: impl Display) -> Self {
        Self::new(2, reason.to_string())
    }

    /// The command exists but is not implemented in this version.
    pub fn unsupported(what: &str) -> Self {
        Self::new(64, format!("{what}: not built yet"))
    }

    /// The server cannot be reached.
    pub fn unreachable(reason: impl Display) -> Self {
        Self::new(69, reason.to_string())
    }

    pub fn is_unreachable(&self) -> bool {
        self.code == 69
    }

    /// Files or sockets of this machine failed.
    pub fn io(what: impl Display, error: impl Display) -> Self {
        Self::new(70, format!("{what}: {error}"))
    }

    /// A setting cannot be used.
    pub fn config(reason: impl Display) -> Self {
        Self::new(78, reason.to_string())
    }

    /// A documented exit code chosen by a library.
    pub fn with_code(code: i32, reason: impl Display) -> Self {
        Self::new(u8::try_from(code).unwrap_or(70), reason.to_string())
    }

    /// Appends a line of advice.
    pub fn hint(mut self, hint: &str) -> Self {
        self.reason = format!("{}\n{hint}", self.reason);
        self
    }

    /// Rewrites the message and keeps the code.
    pub fn map_reason(self, rewrite: impl FnOnce(&str) -> String) -> Self {
        Self { reason: rewrite(&self.reason), ..self }
    }

    pub(crate) fn with_status(self, status: u16) -> Self {
        Self { status: Some(status), ..self }
    }

    pub fn with_cause(self, cause: Option<Cause>) -> Self {
        Self { cause, ..self }
    }

    /// The HTTP status, if the admin API has rejected the request.
    pub fn status(&self) -> Option<u16> {
        self.status
    }

    pub fn cause(&self) -> Option<Cause> {
        self.cause
    }

    /// The exit code of the process.
    pub fn exit_code(&self) -> ExitCode {
        ExitCode::from(self.code)
    }

    pub fn reason(&self) -> &str {
        &self.reason
    }
}

impl Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.reason)
    }
}
