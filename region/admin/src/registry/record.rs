//! The stored records: one line of JSON, and then the text of the schema, which a replay does not read.

use crate::registry::format::{Format, Source};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

pub(crate) type Object = Map<String, Value>;

/// A record in its encoded form.
#[derive(Clone, Debug)]
pub(crate) struct StoredRecord {
    pub number: u64,
    /// A pseudo-random value that differs from that of any other record, also of an earlier one with this number.
    pub stamp: u64,
    pub bytes: Bytes,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Record {
    Version(Box<Version>),
    /// Names ids, because version numbers can shift when regions merge.
    Delete {
        subject: String,
        ids: Vec<u32>,
        permanent: bool,
    },
    /// The empty subject is the whole registry, and empty values remove the setting.
    Set {
        setting: Setting,
        subject: String,
        values: Object,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Setting {
    Config,
    Mode,
    /// The versions of the topic's schema that were considered for the subject.
    Adopted,
}

/// A schema in a subject. A subject has each id at most once.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Version {
    pub subject: String,
    pub number: u32,
    pub id: u32,
    pub deleted: bool,
    pub definition: Definition,
    /// The numbers of the records that registered and soft-deleted it.
    #[serde(skip)]
    pub records: Vec<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Definition {
    pub format: Format,
    pub references: Vec<Reference>,
    /// `metadata` and `ruleSet`, which only clients interpret. As JSON texts, which take far less memory than trees.
    pub contract: BTreeMap<String, String>,
    /// A hash of all other fields, with the text in its canonical form.
    pub guid: String,
    /// The same with the normalized text.
    pub normalized: String,
    #[serde(skip)]
    pub text: Bytes,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Reference {
    pub name: String,
    pub subject: String,
    pub id: u32,
}

impl Definition {
    pub(crate) fn text(&self) -> &str {
        std::str::from_utf8(&self.text).unwrap_or_default()
    }

    pub(crate) fn source<'a>(&'a self, name: &'a str) -> Source<'a> {
        Source { name, text: self.text() }
    }
}

impl Record {
    pub(crate) fn encode(&self) -> String {
        let text = if let Self::Version(version) = self { version.definition.text() } else { "" };
        format!("{}\n{text}", serde_json::to_string(self).unwrap_or_default())
    }

    pub(crate) fn decode(bytes: &Bytes) -> Option<Self> {
        let end = bytes.iter().position(|byte| *byte == b'\n')?;
        let mut record = serde_json::from_slice(&bytes[..end]).ok()?;
        if let Self::Version(version) = &mut record {
            version.definition.text = bytes.slice(end + 1..);
        }
        Some(record)
    }
}
