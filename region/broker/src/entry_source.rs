//! What another node needs to know to read a delivered entry from storage itself (ADR 0057).

use crate::broker::Broker;
use api::client::ConsumerKey;
use base::{Position, TopicName};
use crypt::KeyParams;

/// How the ledger of an entry is stored. Contains no secret.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EntrySource {
    /// The ledger is offloaded, and no longer on bookies or in a journal.
    pub is_released: bool,
    /// For an encrypted ledger, what its key is derived from.
    pub key: Option<(TopicName, KeyParams)>,
}

impl Broker {
    /// With the entry's address. `None` unless the log of the consumer's topic has this position.
    pub fn entry_source(&self, consumer: ConsumerKey, position: Position) -> Option<(Position, EntrySource)> {
        let handle = self.clients.handles.consumers.get(consumer.conn, consumer.consumer_id)?;
        let log = self.topics.by_slot.get(&handle.slot)?.path.log.ledger();
        let record = log.chain().contains(position).then(|| log.store().record())?;
        let ledger = record.ledger_at(position)?;
        let key = ledger.key.map(|params| (handle.topic.clone(), params));
        Some((ledger.address_of(position), EntrySource { is_released: ledger.id <= record.offloaded().released, key }))
    }
}
