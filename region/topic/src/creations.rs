//! A topic's subscriptions whose cursors are not durable yet.
//!
//! **Out of scope**  Creating them (`subscribe`).
//!
//! **Tests**  `tests/scale.rs`.

use super::subscribe::PendingSubscription;
use base::{SubscriptionName, untouched};
use std::collections::BTreeMap;
use subscription::env::SubId;

/// Subscriptions that are being created, by id and by name.
#[derive(Debug, Default)]
pub struct PendingSubscriptions {
    by_id: BTreeMap<SubId, PendingSubscription>,
    by_name: BTreeMap<SubscriptionName, SubId>,
}

untouched!(PendingSubscriptions);

impl PendingSubscriptions {
    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub(super) fn insert(&mut self, id: SubId, creating: PendingSubscription) {
        self.by_name.insert(creating.name.clone(), id);
        self.by_id.insert(id, creating);
    }

    pub(super) fn remove(&mut self, id: SubId) -> Option<PendingSubscription> {
        let creating = self.by_id.remove(&id)?;
        self.by_name.remove(&creating.name);
        Some(creating)
    }

    pub(super) fn get(&self, id: SubId) -> Option<&PendingSubscription> {
        self.by_id.get(&id)
    }

    pub(super) fn contains(&self, name: &SubscriptionName) -> bool {
        self.by_name.contains_key(name)
    }

    pub(super) fn named(&mut self, name: &SubscriptionName) -> Option<&mut PendingSubscription> {
        self.by_id.get_mut(self.by_name.get(name)?)
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut PendingSubscription> {
        self.by_id.values_mut()
    }
}
