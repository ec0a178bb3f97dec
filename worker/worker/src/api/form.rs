//! Multipart forms.

use super::http::{Request, parse_json};
use crate::error::ApiError;
use bytes::Bytes;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::convert::Infallible;

const FIELDS_MAX: usize = 16;

#[derive(Default)]
pub(super) struct Form {
    fields: BTreeMap<String, Bytes>,
    /// Of the field `data`.
    pub file_name: Option<String>,
}

impl Form {
    pub(super) async fn parse(request: &Request) -> Result<Self, ApiError> {
        let invalid = |error| ApiError::invalid(format!("the request must be multipart/form-data: {error}"));
        let boundary = multer::parse_boundary(&request.content_type).map_err(invalid)?;
        let mut parts =
            multer::Multipart::new(futures_util::stream::iter([Ok::<_, Infallible>(request.body.clone())]), boundary);
        let mut form = Self::default();
        while let Some(field) = parts.next_field().await.map_err(invalid)? {
            if field.index() >= FIELDS_MAX {
                return Err(ApiError::invalid(format!("a form has at most {FIELDS_MAX} fields")));
            }
            let name = field.name().unwrap_or_default().to_owned();
            if name == "data" {
                form.file_name = field.file_name().map(str::to_owned);
            }
            form.fields.insert(name, field.bytes().await.map_err(invalid)?);
        }
        Ok(form)
    }

    pub(super) fn bytes(&self, name: &str) -> Option<Bytes> {
        self.fields.get(name).cloned()
    }

    /// `None` if it is missing or blank.
    pub(super) fn text(&self, name: &str) -> Option<&str> {
        Some(str::from_utf8(self.fields.get(name)?).ok()?.trim()).filter(|text| !text.is_empty())
    }

    pub(super) fn json<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, ApiError> {
        self.fields.get(name).map(|text| parse_json(name, text)).transpose()
    }
}
