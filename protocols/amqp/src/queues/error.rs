//! Why a request or a publish failed.

use service::{LimitValues, ObjectLimit};

/// The first four are AMQP's conditions of the same names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorKind {
    AccessRefused,
    NotFound,
    ResourceLocked,
    PreconditionFailed,
    /// A limit of the virtual host, a quota, or the maximum length of a queue.
    LimitExceeded,
    Unavailable,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Error {
    pub kind: ErrorKind,
    /// It may be longer than a short string.
    pub text: String,
    is_queue_full: bool,
}

impl Error {
    pub(crate) fn queue_full(queue: &str) -> Self {
        let text = format!("queue '{queue}' is at its maximum length; retry later");
        Self { kind: ErrorKind::LimitExceeded, text, is_queue_full: true }
    }

    /// Whether a queue has refused the message because of `x-overflow`.
    pub(crate) fn is_queue_full(&self) -> bool {
        self.is_queue_full
    }
}

pub(crate) type Result<T> = std::result::Result<T, Error>;

impl ErrorKind {
    pub(crate) fn because(self, text: impl Into<String>) -> Error {
        Error { kind: self, text: text.into(), is_queue_full: false }
    }
}

impl From<service::Error> for Error {
    fn from(error: service::Error) -> Self {
        let kind = match error.kind {
            service::ErrorKind::NotFound => ErrorKind::NotFound,
            service::ErrorKind::TooLarge => ErrorKind::PreconditionFailed,
            service::ErrorKind::QuotaExceeded => ErrorKind::LimitExceeded,
            service::ErrorKind::NotAllowed => ErrorKind::AccessRefused,
            service::ErrorKind::Unavailable => ErrorKind::Unavailable,
        };
        kind.because(error.text)
    }
}

pub(crate) fn invalid<T>(text: impl Into<String>) -> Result<T> {
    Err(ErrorKind::PreconditionFailed.because(text))
}

pub(crate) fn not_found(kind: &str, name: &str) -> Error {
    ErrorKind::NotFound.because(format!("no {kind} '{name:.255}' in this virtual host; declare it first"))
}

/// Like [`check_limit`], for a limit that is a setting.
pub(crate) fn check_setting(used: usize, limit: ObjectLimit, values: &LimitValues) -> Result<()> {
    values.check(limit, used).map_err(|text| ErrorKind::LimitExceeded.because(text))
}

/// Fails if `used` leaves no room for more.
pub(crate) fn check_limit(used: usize, limit: usize, what: &str) -> Result<()> {
    if used < limit {
        return Ok(());
    }
    Err(ErrorKind::LimitExceeded.because(format!("the limit of {limit} {what} is reached; release some and retry")))
}
