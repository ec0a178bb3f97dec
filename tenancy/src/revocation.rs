//! Tokens that are no longer believed although their signature is good and their time has not come.
//!
//! **What**  A revocation names one token by its id or all tokens of a subject, perhaps only those issued before a time, and may
//! end by itself. They stand in the metadata, one record each; [`Revocations`] is the local view.
//!
//! **Invariants**
//! - I1  a token that does not say when it was issued counts as issued before any time.
//! - I2  a record that cannot be read revokes all that its key names: nobody is let in by a damaged record.
//!
//! **Not here**  Ending connections (`broker::session`), the bound on how many there are and the deletion of those that have
//! ended (`admin`).
//!
//! **Tests**  `tests/caller.rs`.

use auth::{AuthMethod, Principal};
use base::ErrorClass;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Which tokens a revocation is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RevocationTarget {
    /// The one with this id, in its claim `jti`.
    Id(String),
    /// Those that have this role, as the primary one or as a further one.
    Subject(String),
}

/// The record of a revocation. Times are Unix milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Revocation {
    pub revoked_at: u64,
    /// The role that did it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revoked_by: Option<String>,
    /// Tokens issued at this time or later are good.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub issued_before: Option<u64>,
    /// From when on the revocation no longer counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<u64>,
    /// For those who read the list.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reason: String,
}

impl Revocation {
    /// Whether it counts no longer.
    pub fn has_expired(&self, wall_ms: u64) -> bool {
        self.until.is_some_and(|until| until <= wall_ms)
    }

    /// Whether the token that proved `principal` is refused at `wall_ms` because of this record of `tokens`.
    pub fn covers(&self, tokens: &RevocationTarget, principal: &Principal, wall_ms: u64) -> bool {
        let named = match tokens {
            RevocationTarget::Id(id) => principal.token_id.as_ref() == Some(id),
            RevocationTarget::Subject(subject) => principal.roles().any(|role| role == subject),
        };
        named && principal.method == AuthMethod::Token && self.applies(principal, wall_ms)
    }

    fn applies(&self, principal: &Principal, wall_ms: u64) -> bool {
        let before = |time: u64| principal.issued_at_ms.is_none_or(|issued| issued < time); // I1
        !self.has_expired(wall_ms) && self.issued_before.is_none_or(before)
    }
}

/// Somebody came with a token that was revoked.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RevokedToken {
    #[error("the token with the id '{id}' was revoked: ask for a new token")]
    Id { id: String },
    #[error("the tokens of '{subject}' issued until now were revoked: ask for a new token")]
    Older { subject: String },
    #[error(
        "all tokens of '{subject}' are revoked: a super user lifts that with `meridian admin tokens restore --subject \
         {subject}`"
    )]
    Subject { subject: String },
}

impl RevokedToken {
    pub fn class(&self) -> ErrorClass {
        ErrorClass::Reject
    }
}

/// All revocations of a region.
#[derive(Debug, Default)]
pub struct Revocations {
    by_id: BTreeMap<String, Revocation>,
    by_subject: BTreeMap<String, Revocation>,
}

impl Revocations {
    /// Takes over what the record of `tokens` says now.
    pub(crate) fn apply(&mut self, tokens: &RevocationTarget, value: Option<&[u8]>) -> Result<(), String> {
        let (map, name) = match tokens {
            RevocationTarget::Id(id) => (&mut self.by_id, id),
            RevocationTarget::Subject(subject) => (&mut self.by_subject, subject),
        };
        let Some(bytes) = value else {
            map.remove(name);
            return Ok(());
        };
        let read = serde_json::from_slice(bytes).map_err(|error| error.to_string());
        let (record, outcome) = match read {
            Ok(record) => (record, Ok(())),
            Err(reason) => (Revocation::default(), Err(reason)), // I2
        };
        map.insert(name.clone(), record);
        outcome
    }

    /// All of them, those that have ended as well, in order.
    pub fn iter(&self) -> impl Iterator<Item = (RevocationTarget, &Revocation)> {
        let ids = self.by_id.iter().map(|(id, record)| (RevocationTarget::Id(id.clone()), record));
        ids.chain(self.by_subject.iter().map(|(subject, record)| (RevocationTarget::Subject(subject.clone()), record)))
    }

    pub fn len(&self) -> usize {
        self.by_id.len() + self.by_subject.len()
    }

    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty() && self.by_subject.is_empty()
    }

    /// Whether the token that proved `principal` is still believed at `wall_ms`.
    ///
    /// # Errors
    /// [`RevokedToken`] with what was revoked and the remedy.
    pub fn check(&self, principal: &Principal, wall_ms: u64) -> Result<(), RevokedToken> {
        // Of somebody whom a proxy only names, the role is all that is known.
        if principal.method == AuthMethod::Anonymous
            && let Some(record) = self.by_subject.get(&principal.role)
            && record.issued_before.is_none()
            && !record.has_expired(wall_ms)
        {
            return Err(RevokedToken::Subject { subject: principal.role.clone() });
        }
        if self.is_empty() || principal.method != AuthMethod::Token {
            return Ok(());
        }
        if let Some(id) = &principal.token_id
            && self.by_id.get(id).is_some_and(|record| record.applies(principal, wall_ms))
        {
            return Err(RevokedToken::Id { id: id.clone() });
        }
        let mut records = principal.roles().filter_map(|role| self.by_subject.get_key_value(role));
        match records.find(|(_, record)| record.applies(principal, wall_ms)) {
            None => Ok(()),
            Some((subject, Revocation { issued_before: Some(_), .. })) => {
                Err(RevokedToken::Older { subject: subject.clone() })
            }
            Some((subject, _)) => Err(RevokedToken::Subject { subject: subject.clone() }),
        }
    }
}
