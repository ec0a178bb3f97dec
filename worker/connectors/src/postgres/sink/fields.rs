//! A JSON object whose values stay unparsed, so that numbers keep all their digits.

use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::fmt;

const FIELDS_MAX: usize = 10_000;

pub(super) struct Fields<'a>(pub(super) Vec<(Cow<'a, str>, &'a str)>);

#[derive(Deserialize)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

/// The content of a JSON string.
pub(super) fn unquote(json: &str) -> Result<Cow<'_, str>, String> {
    serde_json::from_str(json).map(|Text(text)| text).map_err(|error| error.to_string())
}

impl<'a> Fields<'a> {
    pub(super) fn parse(json: &'a str) -> Result<Self, String> {
        serde_json::from_str(json).map_err(|error| format!("a row must be a JSON object: {:.200}", error.to_string()))
    }

    pub(super) fn get(&self, name: &str) -> Option<&'a str> {
        self.0.iter().find(|(own, _)| own == name).map(|(_, json)| *json)
    }

    pub(super) fn text(&self, name: &str) -> Option<Cow<'a, str>> {
        unquote(self.get(name)?).ok()
    }

    pub(super) fn object(&self, name: &str) -> Option<Self> {
        Self::parse(self.get(name)?).ok()
    }

    /// The schema and payload, if this is the envelope of Kafka Connect's JSON converter.
    pub(super) fn envelope(&self) -> Option<(&'a str, &'a str)> {
        if self.0.len() == 2 { self.get("schema").zip(self.get("payload")) } else { None }
    }
}

impl<'a> Deserialize<'a> for Fields<'a> {
    fn deserialize<D: Deserializer<'a>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self(Vec::with_capacity(8)))
    }
}

impl<'a> Visitor<'a> for Fields<'a> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'a>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((Text(name), value)) = map.next_entry::<_, &'a RawValue>()? {
            if self.0.len() == FIELDS_MAX {
                return Err(Error::custom(format!("it has more than {FIELDS_MAX} fields")));
            }
            self.0.push((name, value.get()));
        }
        Ok(self)
    }
}
