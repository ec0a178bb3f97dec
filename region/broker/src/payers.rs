//! Which tenant pays for a connection or a topic where tenants meet, and whether several are at work.
//!
//! **What**  A connection is the tenant's whose topic it last named with the right to; before that it is nobody's, with all other
//! strangers. Shares are kept only while several tenants are at work: one that is alone pays nothing for them.
//!
//! **Invariants**
//! - I1  only tenants that exist have an account, so names that clients make up cost nothing.
//!
//! **Tests**  `session/tests/storms.rs`.

use crate::broker::Broker;
use crate::io::ConnId;
use crate::topic::record::TOPIC_OWN;
use base::{FixedMap, Mono, OwnerId, TenantName, TopicName};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::Directory;

/// A tenant that was at work is expected back for so long.
pub(crate) const SHARED_FOR: Duration = Duration::from_secs(10);

/// A tenant, by a number that is cheap to compare and means nothing to another process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Payer(pub(crate) u64);

impl Payer {
    /// All connections that have named no tenant yet.
    pub const NOBODY: Self = Self(0);
    /// All requests of the admin API.
    pub const OPERATORS: Self = Self(u64::MAX);
}

/// A payer and its part beside others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Share {
    pub payer: Payer,
    pub weight: u32,
}

/// See [`Broker::take_largest_touched_topic`].
#[derive(Debug, Default)]
pub(crate) struct LargestTopic(Option<(usize, TopicName)>);

impl LargestTopic {
    pub(crate) fn offer(&mut self, size: usize, name: &TopicName) {
        if self.0.as_ref().is_none_or(|(largest, _)| size > *largest) {
            self.0 = Some((size, name.clone()));
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Payers {
    by_name: BTreeMap<TenantName, Payer>,
    weights: FixedMap<Payer, u32>,
    of_topics: FixedMap<OwnerId, Payer>,
    numbers_given: u64,
    last_at_work: (Payer, Mono),
    shared_until: Mono,
}

impl Payers {
    pub(crate) fn enter(&mut self, tenant: &TenantName, directory: &Directory) -> Payer {
        if !self.by_name.contains_key(tenant) && directory.tenant(tenant).is_some() {
            self.numbers_given += 1;
            self.by_name.insert(tenant.clone(), Payer(self.numbers_given));
            self.follow(tenant, directory);
        }
        self.named(tenant).unwrap_or(Payer::NOBODY)
    }

    /// The tenant's record changed, or is gone (I1).
    pub(crate) fn follow(&mut self, tenant: &TenantName, directory: &Directory) {
        let Some(payer) = self.named(tenant) else { return };
        if let Some(info) = directory.tenant(tenant) {
            self.weights.insert(payer, info.share_weight.unwrap_or(1).max(1));
        } else {
            self.by_name.remove(tenant);
            self.weights.remove(&payer);
        }
        assert!(self.weights.len() == self.by_name.len(), "Payers I1: each has one account");
    }

    pub(crate) fn attach(&mut self, slot: OwnerId, tenant: &TenantName, directory: &Directory) {
        let payer = self.enter(tenant, directory);
        self.of_topics.insert(slot, payer);
    }

    pub(crate) fn detach(&mut self, slot: OwnerId) {
        self.of_topics.remove(&slot);
    }

    pub(crate) fn note_at_work(&mut self, now: Mono, payer: Payer) {
        if payer != Payer::NOBODY {
            let (before, at) = std::mem::replace(&mut self.last_at_work, (payer, now));
            if before != payer && before != Payer::NOBODY {
                self.shared_until = at + SHARED_FOR;
            }
        }
    }

    pub(crate) fn named(&self, tenant: &TenantName) -> Option<Payer> {
        self.by_name.get(tenant).copied()
    }

    pub(crate) fn of_topic(&self, slot: OwnerId) -> Payer {
        self.of_topics.get(&slot).copied().unwrap_or(Payer::NOBODY)
    }

    pub(crate) fn share(&self, payer: Payer) -> Share {
        Share { payer, weight: self.weights.get(&payer).copied().unwrap_or(1) }
    }
}

impl Broker {
    /// Whether tenants take turns at this node now.
    pub fn is_shared(&self, now: Mono) -> bool {
        now < self.limits.payers.shared_until && self.core.directory.defaults().shared_window_bytes > 0
    }

    pub fn share_of_connection(&self, conn: ConnId) -> Share {
        self.limits.payers.share(self.sessions.get(&conn).map_or(Payer::NOBODY, |session| session.payer))
    }

    /// The tenant behind a payer. Scans all tenants.
    pub fn tenant_of(&self, payer: Payer) -> Option<&TenantName> {
        self.limits.payers.by_name.iter().find(|(_, known)| **known == payer).map(|(tenant, _)| tenant)
    }

    /// Of the topics touched since the last call, the one with the most subscriptions and producers: the likely cause of a slow step.
    pub fn take_largest_touched_topic(&mut self) -> Option<TopicName> {
        self.topics.largest_touched.0.take().map(|(_, name)| name)
    }

    /// Who pays for what a topic asks of disks or the metadata; `None`: it is no topic, or nobody has to wait.
    pub fn share_of_request(&mut self, now: Mono, OwnerId(owner): OwnerId) -> Option<Share> {
        let payer = self.limits.payers.of_topic(OwnerId(owner & !TOPIC_OWN));
        self.limits.payers.note_at_work(now, payer);
        (payer != Payer::NOBODY && self.is_shared(now)).then(|| self.limits.payers.share(payer))
    }

    /// A connection has named a topic of this tenant, with the right to.
    pub(crate) fn set_payer(&mut self, conn: ConnId, tenant: &TenantName) {
        let payer = self.limits.payers.enter(tenant, &self.core.directory);
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        if payer != Payer::NOBODY && std::mem::replace(&mut session.payer, payer) != payer {
            self.out.set_payer(conn, payer);
            self.ingress.set_payer(conn, payer);
        }
    }

    pub(crate) fn note_at_work(&mut self, now: Mono, conn: ConnId) {
        if let Some(session) = self.sessions.get(&conn) {
            self.limits.payers.note_at_work(now, session.payer);
        }
    }
}
