//! Checks of deliveries against the properties K1 to K3.

use super::{ModelEntry, World};
use crate::tests_fixture::Delivered;
use api::client::KeyOrder;
use managed::ManagedEvent;

impl World {
    /// Entries can be delivered before the subscription gets their `Persisted` event.
    pub(super) fn record_published(&mut self) {
        let persisted = self.bed.events.iter().filter_map(|event| match event {
            ManagedEvent::Persisted { position, .. } => Some(*position),
            _ => None,
        });
        let news: Vec<_> = persisted.filter(|position| Some(*position) > self.last_published).collect();
        for position in news {
            let (key, batch) = self.drafts.pop_front().expect("only drafts are persisted");
            let all = (1 << batch.max(1)) - 1;
            let known = ModelEntry { key, all, left: all, holder: None, redeliveries: 0 };
            self.entries.insert(position, known);
            self.keys.entry(key).or_default().unsent.push_back(position);
            self.last_published = Some(position);
        }
    }

    /// Checks the deliveries since the last call.
    pub(super) fn check(&mut self) {
        self.record_published();
        self.bed.commands.clear();
        self.bed.bodies.clear();
        for delivered in self.bed.taken() {
            self.check_delivery(&delivered);
        }
    }

    fn check_delivery(&mut self, sent: &Delivered) {
        let id = sent.to.conn.0;
        let position = sent.position;
        let known = self.entries.get_mut(&position).unwrap_or_else(|| panic!("{sent:?} is acknowledged"));
        let of_key = self.keys.get_mut(&known.key).expect("its key is known");
        assert_eq!(known.holder, None, "{sent:?} is pending with another consumer");
        let bits = sent.ack_set.first().map_or(known.all, |word| word.cast_unsigned());
        assert_eq!(bits, known.left, "{sent:?} has what is left of {known:?}");
        assert_eq!(sent.redeliveries, known.redeliveries, "{sent:?}");
        if self.order == KeyOrder::Strict {
            assert!(of_key.held.keys().all(|holder| *holder == id), "K1: {sent:?}, {known:?}: {of_key:?}");
            let failed = of_key.failed.first();
            assert!(failed.is_none_or(|failed| position <= *failed), "K3: {sent:?}, {known:?}: {of_key:?}");
        }
        if of_key.unsent.front() == Some(&position) {
            of_key.unsent.pop_front();
        } else if self.order == KeyOrder::Strict {
            let is_first = of_key.unsent.front().is_some_and(|first| position >= *first);
            assert!(!is_first, "K2: {sent:?} before {:?}", of_key.unsent.front());
        } else {
            of_key.unsent.retain(|unsent| *unsent != position);
        }
        known.holder = Some(id);
        *of_key.held.entry(id).or_default() += 1;
        self.clients.get_mut(&id).expect("only connected consumers get entries").insert(position);
        self.delivered += 1;
    }
}
