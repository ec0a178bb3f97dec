//! Errors of the Kafka client.

use kafka_protocol::ResponseError as Code;

#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// A retry may succeed.
    #[error("{0}")]
    Unavailable(String),
    #[error("{0}")]
    Failed(String),
}

/// Turns a response's error code into an error about `subject`.
pub(crate) fn check(code: i16, subject: impl std::fmt::Display) -> Result<(), Error> {
    let Some(code) = Code::try_from_code(code) else { return Ok(()) };
    let remedy = match code {
        Code::UnknownTopicOrPartition => "; check the topic's name, or create it",
        Code::TopicAuthorizationFailed
        | Code::GroupAuthorizationFailed
        | Code::ClusterAuthorizationFailed
        | Code::TransactionalIdAuthorizationFailed => "; grant the user access in Kafka",
        Code::OffsetOutOfRange => "; Kafka has deleted the records at that offset",
        Code::IllegalSaslState => "; this port takes no SASL login",
        _ => "",
    };
    let text = format!("{subject}: Kafka responds with {code:?}{remedy}");
    let is_transient = code.is_retriable() || matches!(code, Code::ConcurrentTransactions | Code::OffsetOutOfRange);
    Err(if is_transient { Error::Unavailable(text) } else { Error::Failed(text) })
}
