//! The message IDs that acknowledge a set of messages of one partition.

use super::Position;
use super::decode::Ticket;
use wire::pulsar::MessageIdData;

/// `tickets` are sorted by position.
pub(super) fn individual(tickets: &[Ticket]) -> Vec<MessageIdData> {
    let mut ids = Vec::new();
    for batch in tickets.chunk_by(|a, b| a.entry.position == b.entry.position) {
        ids.extend(batch[0].entry.earlier_chunks.iter().copied().map(whole));
        ids.push(part(&batch[0], batch.iter().map(|ticket| ticket.index)));
    }
    ids
}

pub(super) fn cumulative(last: &Ticket) -> MessageIdData {
    part(last, 0..=last.index)
}

pub(super) fn whole((ledger_id, entry_id): Position) -> MessageIdData {
    MessageIdData { ledger_id, entry_id, ..MessageIdData::default() }
}

/// The set has a bit for each message that is *not* acknowledged.
fn part(of: &Ticket, acknowledged: impl Iterator<Item = u32>) -> MessageIdData {
    let count = of.entry.messages;
    let ack_set = entry::batch::ack_set(count, acknowledged);
    if ack_set.is_empty() {
        return whole(of.entry.position);
    }
    MessageIdData { ack_set, batch_size: Some(count.cast_signed()), ..whole(of.entry.position) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pulsar::decode::Entry;
    use std::sync::Arc;

    #[test]
    fn a_part_of_a_batch_leaves_the_other_messages_unacknowledged() {
        let entry = Arc::new(Entry { messages: 67, ..Entry::default() });
        let ticket = |index| Ticket { entry: Arc::clone(&entry), index, ends_entry: false };
        assert_eq!(individual(&[ticket(0), ticket(65)])[0].ack_set, [-2, 0b101]);
        assert_eq!(cumulative(&ticket(64)).ack_set, [0, 0b110]);
        assert_eq!(cumulative(&ticket(66)), whole((0, 0)));
    }
}
