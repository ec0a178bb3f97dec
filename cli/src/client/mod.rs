//! A small Pulsar client for the playground's load, `produce`, `consume` and `bench`.
//!
//! [`Connection`] is one socket after the handshake; [`Producer`] and [`Consumer`] use one each. A single task drives each: there
//! is no background work, no shared state and no automatic resend.
//!
//! **Out of scope**  Compression, encryption, chunking, partitioned topics, schemas: this is not a client library.

mod connection;
mod consumer;
mod producer;

pub(crate) use connection::{Connection, Incoming, producer_command, server_error};
pub(crate) use consumer::{Consumer, ConsumerOptions, Received};
pub(crate) use producer::{Batch, Producer};

use wire::frame::FrameError;
use wire::payload::PayloadError;

#[derive(Debug, thiserror::Error)]
pub(crate) enum ClientError {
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
    #[error("the server did not take what was sent within {0} s")]
    WriteTimeout(u64),
    /// The server responds, but incorrectly.
    #[error("{0}")]
    Misbehaved(String),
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

/// Expands a short topic name: `orders` is `persistent://public/default/orders`.
pub(crate) fn full_topic(text: &str) -> String {
    if text.contains("://") {
        text.to_owned()
    } else if text.matches('/').count() == 2 {
        format!("persistent://{text}")
    } else {
        format!("persistent://public/default/{text}")
    }
}

#[cfg(test)]
mod tests {
    use super::full_topic;

    #[test]
    fn short_topic_names_are_completed() {
        assert_eq!(full_topic("orders"), "persistent://public/default/orders");
        assert_eq!(full_topic("a/b/c"), "persistent://a/b/c");
        assert_eq!(full_topic("non-persistent://a/b/c"), "non-persistent://a/b/c");
    }
}
