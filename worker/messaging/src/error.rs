//! Errors of the client.

use wire::pulsar::ServerError;

#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    #[error("{1}")]
    Refused(ServerError, String),
    /// The outcome of a request is unknown.
    #[error("{0}")]
    Failed(String),
}

impl Error {
    pub fn failed(reason: impl ToString) -> Self {
        Self::Failed(reason.to_string())
    }

    pub(crate) fn refused(code: i32, message: String) -> Self {
        Self::Refused(ServerError::try_from(code).unwrap_or_default(), message)
    }

    pub(crate) fn unexpected() -> Self {
        Self::failed("the server sent an unexpected response")
    }

    pub fn is(&self, code: ServerError) -> bool {
        matches!(self, Self::Refused(found, _) if *found == code)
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
}

impl From<String> for Error {
    fn from(reason: String) -> Self {
        Self::Failed(reason)
    }
}
