//! The error of a connector.

/// Why a connector has failed.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{text}")]
pub struct Error {
    /// Names the object, the rule and the remedy. The tenant sees it.
    pub text: String,
    /// The error code, if PostgreSQL has rejected a request.
    pub sql_state: Option<String>,
}

impl Error {
    pub fn new(reason: impl ToString) -> Self {
        Self::from(reason.to_string())
    }

    pub(crate) fn has_sql_state(&self, code: &str) -> bool {
        self.sql_state.as_deref() == Some(code)
    }
}

impl From<String> for Error {
    fn from(text: String) -> Self {
        Self { text, sql_state: None }
    }
}
