//! The error of a denied operation.

/// An authorization denial.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{who} may not {verb} {object}: {missing}; {remedy}")]
pub struct Denied {
    pub(crate) who: String,
    pub(crate) verb: &'static str,
    pub(crate) object: String,
    pub(crate) missing: String,
    pub(crate) remedy: String,
}

impl Denied {
    /// For an action that needs the same permission as the denied operation.
    #[must_use]
    pub fn with_verb(self, verb: &'static str) -> Self {
        Self { verb, ..self }
    }
}

/// Accessors for audit records.
impl Denied {
    pub fn who(&self) -> &str {
        &self.who
    }

    pub fn verb(&self) -> &'static str {
        self.verb
    }

    pub fn object(&self) -> &str {
        &self.object
    }
}
