//! Errors of Pulsar-protocol connections, and their exit codes.

use wire::frame::FrameError;
use wire::payload::PayloadError;
use wire::pulsar::ServerError;

#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    #[error("cannot reach {url}: {source}")]
    Unreachable {
        url: String,
        #[source]
        source: std::io::Error,
    },
    #[error("the connection ended: {0}")]
    Io(#[from] std::io::Error),
    #[error("the server closed the connection")]
    Closed,
    #[error("the server rejected the request: {message} ({code})")]
    Refused { code: String, message: String },
    #[error("the server sent an invalid Pulsar frame: {0}")]
    Frame(#[from] FrameError),
    #[error("a message cannot be read: {0}")]
    Payload(#[from] PayloadError),
    #[error("{0}")]
    Unsupported(String),
    /// A local configuration problem, not a server error.
    #[error("{0}")]
    Config(String),
    #[error("no response within {0} s")]
    Timeout(u64),
    #[error("the server did not accept the data within {0} s")]
    WriteTimeout(u64),
    /// The server responds, but incorrectly.
    #[error("{0}")]
    Misbehaved(String),
}

impl ClientError {
    /// Whether the server rejected the request with this error code.
    pub(crate) fn has_code(&self, wanted: ServerError) -> bool {
        matches!(self, Self::Refused { code, .. } if *code == format!("{wanted:?}"))
    }
}

impl From<ClientError> for crate::exit::Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Refused { .. } => Self::refused(error),
            ClientError::Unsupported(what) => Self::unsupported(&what),
            ClientError::Config(_) => Self::config(error),
            ClientError::Unreachable { .. }
            | ClientError::Io(_)
            | ClientError::Closed
            | ClientError::Timeout(_)
            | ClientError::WriteTimeout(_) => Self::unreachable(error),
            ClientError::Frame(_) | ClientError::Payload(_) | ClientError::Misbehaved(_) => Self::refused(error),
        }
    }
}
