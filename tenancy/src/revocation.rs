//! Token revocation: rejects tokens that are validly signed and unexpired.
//!
//! A revocation names one token by its id, or all tokens of a subject, optionally only those issued before a time; it may expire.
//! Each is one metadata record; [`Revocations`] is the local cache.
//!
//! **Invariants**
//! - I1  a token without an issue time counts as issued before any time.
//! - I2  an unreadable record revokes everything that its key names: corruption fails closed.
//!
//! **Out of scope**  Closing connections (`broker::session`), limiting the number of revocations and deleting expired ones
//! (`admin`).
//!
//! **Tests**  `tests/caller.rs`.

use auth::{AuthMethod, Principal};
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
    /// The role that revoked the tokens.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revoked_by: Option<String>,
    /// Tokens issued at this time or later stay valid.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub issued_before: Option<u64>,
    /// When the revocation expires.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<u64>,
    /// A free-text note for operators.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// When the first of the records that this one has replaced was written. Not for clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_revoked_at: Option<u64>,
}

impl Revocation {
    pub fn has_expired(&self, wall_ms: u64) -> bool {
        self.until.is_some_and(|until| until <= wall_ms)
    }

    /// This record as the successor of `before`. Of two regions' records the later one wins, so its time must be later.
    #[must_use]
    pub fn replacing(self, before: Option<&Self>) -> Self {
        let earliest = before.map_or(0, |before| before.revoked_at.saturating_add(1));
        Self { revoked_at: self.revoked_at.max(earliest), first_revoked_at: before.map(Self::began_at), ..self }
    }

    /// The record of a lifted revocation, which keeps another region from sending the revocation back.
    pub fn lifted(now_ms: u64) -> Self {
        Self { revoked_at: now_ms, until: Some(0), ..Self::default() }
    }

    pub fn is_lifted(&self) -> bool {
        self.until == Some(0)
    }

    fn began_at(&self) -> u64 {
        self.first_revoked_at.unwrap_or(self.revoked_at)
    }

    /// Merges another region's record. Of two versions of one revocation, the later wins. Two that were made independently are
    /// combined, so that the merge makes no token valid.
    #[must_use]
    pub fn merged(&self, theirs: &Self) -> Self {
        let scope = |one: &Self| (one.until.unwrap_or(u64::MAX), one.issued_before.unwrap_or(u64::MAX));
        let rank = |one: &&Self| (one.revoked_at, scope(one), one.revoked_by.clone(), one.reason.clone());
        let later = std::cmp::max_by_key(self, theirs, rank);
        if self.began_at() == theirs.began_at() {
            return later.clone();
        }
        let active = [self, theirs].into_iter().filter(|one| !one.has_expired(later.revoked_at)).map(scope);
        let (until, issued_before) = active.reduce(|a, b| (a.0.max(b.0), a.1.max(b.1))).unwrap_or_else(|| scope(later));
        let limit = |time| (time != u64::MAX).then_some(time);
        let first_revoked_at = Some(self.began_at().min(theirs.began_at()));
        Self { until: limit(until), issued_before: limit(issued_before), first_revoked_at, ..later.clone() }
    }

    /// Whether this record for `tokens` revokes the token of `principal` at `wall_ms`.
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

/// A client presented a revoked token.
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

/// All revocations of a region.
#[derive(Debug, Default)]
pub struct Revocations {
    by_id: BTreeMap<String, Revocation>,
    by_subject: BTreeMap<String, Revocation>,
    /// The expiry and the digest of each record.
    digests: BTreeMap<RevocationTarget, (u64, u64)>,
}

impl Revocations {
    /// Applies a change to the record of `tokens`.
    pub(crate) fn apply(&mut self, tokens: &RevocationTarget, value: Option<&[u8]>) -> Result<(), String> {
        let (map, name) = match tokens {
            RevocationTarget::Id(id) => (&mut self.by_id, id),
            RevocationTarget::Subject(subject) => (&mut self.by_subject, subject),
        };
        let Some(bytes) = value else {
            map.remove(name);
            self.digests.remove(tokens);
            return Ok(());
        };
        let read = serde_json::from_slice::<Revocation>(bytes).map_err(|error| error.to_string());
        let (record, outcome) = match read {
            Ok(record) => (record, Ok(())),
            Err(reason) => (Revocation::default(), Err(reason)), // I2
        };
        // Operators who revoke in each region give other times for "issued until now".
        let digest =
            crate::digest_of(&(matches!(tokens, RevocationTarget::Id(_)), name, record.issued_before.is_some()));
        self.digests.insert(tokens.clone(), (record.until.unwrap_or(u64::MAX), digest));
        map.insert(name.clone(), record);
        outcome
    }

    /// All revocations in order, including expired ones.
    pub fn iter(&self) -> impl Iterator<Item = (RevocationTarget, &Revocation)> {
        let ids = self.by_id.iter().map(|(id, record)| (RevocationTarget::Id(id.clone()), record));
        ids.chain(self.by_subject.iter().map(|(subject, record)| (RevocationTarget::Subject(subject.clone()), record)))
    }

    pub fn get(&self, tokens: &RevocationTarget) -> Option<&Revocation> {
        match tokens {
            RevocationTarget::Id(id) => self.by_id.get(id),
            RevocationTarget::Subject(subject) => self.by_subject.get(subject),
        }
    }

    /// Equal in two regions that refuse the same tokens at `wall_ms`.
    pub fn digest(&self, wall_ms: u64) -> u64 {
        self.digests.values().filter(|(until, _)| *until > wall_ms).fold(0, |all, (_, one)| all ^ one)
    }

    pub fn len(&self) -> usize {
        self.by_id.len() + self.by_subject.len()
    }

    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty() && self.by_subject.is_empty()
    }

    /// Checks that the token of `principal` is not revoked at `wall_ms`.
    ///
    /// # Errors
    /// [`RevokedToken`] with what was revoked and the remedy.
    pub fn check(&self, principal: &Principal, wall_ms: u64) -> Result<(), RevokedToken> {
        // For an original principal that a proxy only names, just the role is known.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_successor_of_a_revocation_narrows_it() {
        let permanent = Revocation { revoked_at: 10, ..Revocation::default() };
        for later in [Revocation { revoked_at: 20, until: Some(30), ..Revocation::default() }, Revocation::lifted(20)] {
            let both = permanent.merged(&later);
            assert_eq!((both.until, both.issued_before), (None, None));
            assert!(
                [later.merged(&permanent), later.merged(&both), permanent.merged(&both)].iter().all(|one| *one == both)
            );
            let successor = later.replacing(Some(&both));
            assert_eq!([permanent.merged(&successor), successor.merged(&both)], [successor.clone(), successor]);
        }
    }
}
