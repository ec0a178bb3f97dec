//! An error with an HTTP status, from the region or for a client.

use client::error::ClientError;
#[derive(Clone, Debug)]
pub(crate) struct ApiError {
    pub status: u16,
    pub reason: String,
}

impl ApiError {
    pub(crate) fn new(status: u16, reason: impl ToString) -> Self {
        Self { status, reason: reason.to_string() }
    }

    pub(crate) fn invalid(reason: impl ToString) -> Self {
        Self::new(400, reason)
    }

    pub(crate) fn unavailable(reason: impl ToString) -> Self {
        Self::new(503, reason)
    }
}

impl From<ClientError> for ApiError {
    fn from(error: ClientError) -> Self {
        match error {
            _ if error.is(wire::pulsar::ServerError::AuthorizationError) => Self::new(403, error),
            _ if error.is_permanent() => Self::invalid(error),
            _ => Self::unavailable(error),
        }
    }
}

impl From<ApiError> for ClientError {
    fn from(error: ApiError) -> Self {
        Self::Failed(error.reason)
    }
}
