//! The error of a connector.

/// Names the object, the rule and the remedy. The tenant sees it.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
pub struct Error(pub String);

impl Error {
    pub fn new(reason: impl ToString) -> Self {
        Self(reason.to_string())
    }
}

impl From<String> for Error {
    fn from(reason: String) -> Self {
        Self(reason)
    }
}
