//! Warnings and notes that do not fail an operation. The libraries report them here, and the binary decides how to show them.

use std::sync::OnceLock;

/// A message for the user. Its text may come from a server, so it may contain control characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Notice<'a> {
    /// A problem with the local TLS settings.
    TlsWarning(&'a str),
    /// A `Warning` header of the admin API.
    ServerWarning(&'a str),
    /// A flag or a file is read, or a command ends, in a way that the user may not expect.
    InputWarning(&'a str),
    /// A remark about a running operation.
    Note(&'a str),
}

static HANDLER: OnceLock<fn(Notice<'_>)> = OnceLock::new();

/// Installs the handler of this process; the first call wins. Without a handler, notices are dropped.
pub fn set_handler(handler: fn(Notice<'_>)) {
    HANDLER.get_or_init(|| handler);
}

impl Notice<'_> {
    /// Passes the notice to the handler.
    pub fn emit(self) {
        if let Some(handler) = HANDLER.get() {
            handler(self);
        }
    }
}
