//! A routed request and its parameters.

use crate::registry::error::{Code, Error};
use bytes::Bytes;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;

const SUBJECT_BYTES_MAX: usize = 512;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Endpoint {
    #[default]
    Root,
    Types,
    Contexts,
    Subjects,
    Schemas,
    ById,
    TextById,
    SubjectsById,
    VersionsById,
    Versions,
    Version,
    VersionText,
    ReferencedBy,
    Lookup,
    Register,
    Compatibility,
    DeleteSubject,
    DeleteVersion,
    GetConfig,
    SetConfig,
    DeleteConfig,
    GetMode,
    SetMode,
    DeleteMode,
    Export,
    Import,
}

/// Parts that the path lacks are empty.
#[derive(Clone, Debug, Default)]
pub(crate) struct Request {
    pub endpoint: Endpoint,
    pub subject: String,
    pub version: String,
    /// An id or a GUID.
    pub id: String,
    pub query: BTreeMap<String, String>,
    pub body: Bytes,
    /// For [`Endpoint::Subjects`]: those of the topics whose latest schema [is adoptable](crate::registry::is_adoptable).
    pub topic_subjects: Vec<String>,
}

impl Request {
    pub(crate) fn param(&self, name: &str) -> &str {
        self.query.get(name).map_or("", String::as_str)
    }

    pub(crate) fn flag(&self, name: &str) -> bool {
        self.param(name).eq_ignore_ascii_case("true")
    }

    /// Applies `offset` and `limit`. A negative limit is none.
    pub(crate) fn page<T>(&self, items: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
        items
            .into_iter()
            .skip(self.param("offset").parse().unwrap_or(0))
            .take(self.param("limit").parse().unwrap_or(usize::MAX))
    }

    /// `None` is the latest version.
    pub(crate) fn version(&self) -> Result<Option<u32>, Error> {
        match (self.version.as_str(), self.version.parse::<i32>()) {
            ("latest" | "-1", _) => Ok(None),
            (_, Ok(number @ 1..)) => Ok(Some(number.unsigned_abs())),
            (text, _) => {
                Err(Code::InvalidVersion.with(format!("'{text}' is not a version: use a number from 1, or latest")))
            }
        }
    }

    pub(crate) fn json<T: DeserializeOwned>(&self) -> Result<T, Error> {
        let body = self.body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&self.body);
        serde_json::from_slice(body).map_err(|error| Code::BadRequest.with(format!("the body is not valid: {error}")))
    }

    /// Checks the subject's name before it is stored.
    pub(crate) fn check_subject(&self) -> Result<(), Error> {
        let subject = &self.subject;
        if subject.len() > SUBJECT_BYTES_MAX || subject.contains(char::is_control) || subject.starts_with(":.") {
            let rule =
                format!("a subject has at most {SUBJECT_BYTES_MAX} bytes, no control character and no context prefix");
            return Err(Code::InvalidSubject.with(rule));
        }
        Ok(())
    }
}
