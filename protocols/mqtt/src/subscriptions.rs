//! The subscriptions of all sessions, by session and by filter.

use crate::limits::Budget;
use crate::queues::Options;
use crate::rows::{self, Table};
use crate::topic;
use crate::trie::{NODE_BYTES, Trie};
use serde::{Deserialize, Serialize};
use service::Env;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A stored row.
#[derive(Serialize, Deserialize)]
pub(crate) struct Subscription {
    /// As the client wrote it, with any `$share/GROUP/`.
    pub(crate) name: Arc<str>,
    pub(crate) qos: u8,
    pub(crate) no_local: bool,
    pub(crate) retain_as_published: bool,
    pub(crate) id: Option<u32>,
    pub(crate) group: Option<u64>,
}

impl Subscription {
    /// Stands for a group in the trie.
    pub(crate) fn of_group(name: Arc<str>, group: u64) -> Self {
        Self { name, qos: 2, no_local: false, retain_as_published: true, id: None, group: Some(group) }
    }

    pub(crate) fn filter(&self) -> &str {
        topic::shared_filter(&self.name).unwrap_or(&self.name)
    }

    /// For a message that was published with this QoS and flag.
    pub(crate) fn options(&self, qos: u8, retain: bool) -> Options {
        let subscription_ids = self.id.into_iter().collect();
        Options { qos: qos.min(self.qos), retain: retain && self.retain_as_published, subscription_ids }
    }

    /// Roughly its memory, without the nodes of the trie.
    fn bytes(&self) -> usize {
        256 + 4 * self.name.len()
    }

    /// Its memory if it shares no node with other filters.
    pub(crate) fn bytes_max(&self) -> usize {
        self.bytes() + topic::levels(&self.name) * NODE_BYTES
    }
}

pub(crate) fn key(session: u64, name: &str) -> Vec<u8> {
    Table::Subscriptions.key_with(session, name.as_bytes())
}

#[derive(Default)]
pub(crate) struct Subscriptions {
    /// By holder. A shared group is in it once, with the subscription of its first member.
    pub(crate) trie: Trie<Arc<Subscription>>,
    by_session: BTreeMap<(u64, Arc<str>), Arc<Subscription>>,
    bytes: usize,
}

impl Subscriptions {
    pub(crate) fn len(&self) -> usize {
        self.by_session.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes + self.trie.bytes()
    }

    pub(crate) fn get(&self, session: u64, name: &Arc<str>) -> Option<&Arc<Subscription>> {
        self.by_session.get(&(session, name.clone()))
    }

    pub(crate) fn of(&self, session: u64) -> impl Iterator<Item = &Arc<Subscription>> {
        let from = self.by_session.range((session, Arc::default())..);
        from.take_while(move |((own, _), _)| *own == session).map(|(_, subscription)| subscription)
    }

    /// Returns whether it is new, and not a replacement.
    pub(crate) fn insert(&mut self, session: u64, subscription: &Arc<Subscription>) -> bool {
        if subscription.group.is_none() {
            self.trie.insert(&subscription.name, session, subscription.clone());
        }
        let is_new = self.by_session.insert((session, subscription.name.clone()), subscription.clone()).is_none();
        self.bytes += if is_new { subscription.bytes() } else { 0 };
        is_new
    }

    pub(crate) fn remove(&mut self, session: u64, name: Arc<str>, env: &mut dyn Env) -> Option<Arc<Subscription>> {
        let subscription = self.by_session.remove(&(session, name))?;
        if subscription.group.is_none() {
            self.trie.remove(&subscription.name, session);
        }
        self.bytes -= subscription.bytes();
        if base::seeded::is_active("MqttUnsubscribeNotStored") {
            return Some(subscription);
        }
        for table in [Table::Subscriptions, Table::Scans] {
            rows::remove(&table.key_with(session, subscription.name.as_bytes()), env);
        }
        Some(subscription)
    }

    /// Removes a session's subscriptions while the budget lasts.
    pub(crate) fn purge(&mut self, session: u64, budget: &mut Budget, env: &mut dyn Env) {
        while budget.remains() {
            let Some(name) = self.of(session).next().map(|subscription| subscription.name.clone()) else { return };
            budget.spend_on_indexed_row(&name);
            self.remove(session, name, env);
        }
    }
}
