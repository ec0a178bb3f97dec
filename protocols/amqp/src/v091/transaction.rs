//! The publishes and acknowledgements that wait for `tx.commit`.

use crate::queues::Outcome;
use crate::v091::content::Publish;
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Transaction {
    pub publishes: Vec<Publish>,
    pub outcomes: BTreeMap<u64, Outcome>,
    /// Every unsettled delivery below this tag has an outcome, so that `multiple` need not visit it again.
    pub first_open_tag: u64,
    /// Of the publishes. The limit on unsettled deliveries bounds the outcomes.
    pub bytes: usize,
}

impl Transaction {
    pub(crate) fn publish(&mut self, publish: Publish) {
        self.bytes += publish.exchange.len() + publish.message.size();
        self.publishes.push(publish);
    }
}
