//! Avro names: how they resolve in a namespace, and which ones Java accepts.

use super::{Name, NameId};
use crate::hash;

/// A namespace, hashed once where it is written (Definition I2).
#[derive(Clone, Copy)]
pub(super) struct Namespace<'a> {
    text: &'a str,
    /// `None`: there is no namespace.
    id: Option<u64>,
    /// Whether Java accepts each of its parts.
    is_valid: bool,
}

impl<'a> Namespace<'a> {
    pub(super) const NONE: Self = Self { text: "", id: None, is_valid: true };

    pub(super) fn new(text: &'a str) -> Self {
        if text.is_empty() {
            return Self::NONE;
        }
        Self { text, id: Some(hash(&text)), is_valid: text.split('.').all(is_identifier) }
    }

    /// The namespace and the simple name that `name` has when it is written in this namespace.
    pub(super) fn split(self, name: &'a str) -> (Self, &'a str) {
        name.rsplit_once('.').map_or((self, name), |(text, simple)| (Self::new(text), simple))
    }

    /// The full name.
    pub(super) fn resolve(self, name: &'a str) -> NameId {
        let (space, simple) = self.split(name);
        hash(&(space.id, simple))
    }

    /// The name of the type `simple` of this namespace.
    pub(super) fn name(self, simple: &'a str) -> Name {
        let dot = if self.id.is_some() { "." } else { "" };
        let display = format!("{:.100}{dot}{simple:.100}", self.text);
        Name { full: self.resolve(simple), simple: hash(&simple), display }
    }

    /// Whether Java accepts a type `simple` in this namespace.
    pub(super) fn admits(self, simple: &str) -> bool {
        self.is_valid && is_identifier(simple) && (self.id.is_some() || super::primitive(simple).is_none())
    }
}

/// Pulsar's rule for names and symbols. Java tests UTF-16 code units, so no character beyond U+FFFF is a letter.
pub(super) fn is_identifier(name: &str) -> bool {
    let is_allowed = |c: char| matches!(c, '_' | '$') || (c.is_alphanumeric() && c <= '\u{ffff}');
    name.starts_with(|c: char| !c.is_numeric()) && name.chars().all(is_allowed)
}
