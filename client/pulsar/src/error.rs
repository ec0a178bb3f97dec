//! Errors of the Pulsar client, and their exit codes.

use crate::cause::Cause;
use crate::exit::Failure;
use wire::pulsar::ServerError;

#[derive(Clone, Debug, thiserror::Error)]
pub enum ClientError {
    #[error("cannot reach {url}: {reason}")]
    Unreachable { url: String, reason: String },
    #[error("the connection ended: {0}")]
    Io(String),
    #[error("the server closed the connection")]
    Closed,
    /// The server closed one producer or consumer, and not its connection.
    #[error("{0}")]
    Detached(&'static str),
    #[error("{1}")]
    Refused(ServerError, String),
    #[error("{0}")]
    Unsupported(String),
    /// A local configuration problem, not a server error.
    #[error("{0}")]
    Config(String),
    #[error("no response within {0} s")]
    Timeout(u64),
    #[error("the server did not accept the data within {0} s")]
    WriteTimeout(u64),
    /// The time for reconnecting is up. The text names the loss and the last attempt's error.
    #[error("{0}")]
    ReconnectTimeout(String),
    /// Any other error, such as an invalid response or an unreadable message.
    #[error("{0}")]
    Failed(String),
}

impl ClientError {
    pub fn failed(reason: impl ToString) -> Self {
        Self::Failed(reason.to_string())
    }

    pub(crate) fn refused(code: i32, message: String) -> Self {
        Self::Refused(ServerError::try_from(code).unwrap_or_default(), message)
    }

    pub(crate) fn unexpected() -> Self {
        Self::failed("the server sent an unexpected response")
    }

    /// Whether the server rejected the request with this error code.
    pub fn is(&self, code: ServerError) -> bool {
        matches!(self, Self::Refused(found, _) if *found == code)
    }

    /// Whether the server asks to repeat the request later.
    pub fn is_throttled(&self) -> bool {
        self.is(ServerError::ServiceNotReady) || self.is(ServerError::TooManyRequests)
    }

    /// What a rejection says beyond its error code.
    pub fn cause(&self) -> Option<Cause> {
        match self {
            Self::Refused(code, message) => Cause::of_pulsar(*code, message),
            _ => None,
        }
    }

    pub(crate) fn is_over_lookup_quota(&self) -> bool {
        self.cause() == Some(Cause::LookupQuota)
    }

    /// Whether a connection, producer or consumer was lost, or the server could not be reached.
    pub fn is_disconnect(&self) -> bool {
        use ClientError::{Closed, Detached, Io, ReconnectTimeout, Timeout, Unreachable, WriteTimeout};
        matches!(
            self,
            Unreachable { .. } | Io(_) | Closed | Detached(_) | Timeout(_) | WriteTimeout(_) | ReconnectTimeout(_)
        )
    }

    /// Whether the request fails until someone changes a setting or a permission.
    pub fn is_permanent(&self) -> bool {
        use ServerError::{
            AuthorizationError, IncompatibleSchema, InvalidTopicName, NotAllowedError, TopicNotFound,
            TopicTerminatedError,
        };
        [
            AuthorizationError,
            IncompatibleSchema,
            InvalidTopicName,
            NotAllowedError,
            TopicNotFound,
            TopicTerminatedError,
            ServerError::SubscriptionNotFound,
        ]
        .into_iter()
        .any(|code| self.is(code))
    }

    /// The text that command-line tools print. It includes the server's error code.
    pub fn describe(&self) -> String {
        match self {
            Self::Refused(code, message) => format!("the server rejected the request: {message} ({code:?})"),
            Self::Detached(_) => Self::Closed.to_string(),
            other => other.to_string(),
        }
    }
}

impl From<String> for ClientError {
    fn from(reason: String) -> Self {
        Self::Failed(reason)
    }
}

impl From<std::io::Error> for ClientError {
    fn from(error: std::io::Error) -> Self {
        Self::Io(error.to_string())
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Unsupported(what) => Self::unsupported(&what),
            ClientError::Config(_) => Self::config(error),
            _ if error.is_disconnect() => Self::unreachable(error.describe()),
            _ => Self::refused(error.describe()).with_cause(error.cause()),
        }
    }
}
