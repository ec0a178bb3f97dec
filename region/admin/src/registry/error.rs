//! Confluent's error codes. The first three digits are the HTTP status.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Code {
    BadRequest = 400,
    SubjectNotFound = 40401,
    VersionNotFound = 40402,
    SchemaNotFound = 40403,
    SubjectSoftDeleted = 40404,
    SubjectNotSoftDeleted = 40405,
    VersionSoftDeleted = 40406,
    VersionNotSoftDeleted = 40407,
    NoSubjectConfig = 40408,
    NoSubjectMode = 40409,
    Incompatible = 409,
    InvalidSchema = 42201,
    InvalidVersion = 42202,
    InvalidConfig = 42203,
    InvalidMode = 42204,
    NotPermitted = 42205,
    ReferenceExists = 42206,
    InvalidSubject = 42208,
    SchemaTooLarge = 42209,
}

impl Code {
    /// Truncates the message, which may quote a schema.
    pub(crate) fn with(self, message: impl AsRef<str>) -> Error {
        Error { code: self as u16, message: format!("{:.2000}", message.as_ref()) }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Error {
    pub code: u16,
    pub message: String,
}

impl Error {
    pub(crate) fn status(&self) -> u16 {
        if self.code < 1000 { self.code } else { self.code / 100 }
    }

    pub(crate) fn invalid_schema(reason: String) -> Self {
        Code::InvalidSchema.with(format!("Invalid schema: {reason}"))
    }
}
