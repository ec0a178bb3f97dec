//! Makes one UPDATE of the delete and the insert of a key update. It keeps unchanged large values, and fires no ON DELETE action.
//!
//! A delete that is put off is stored with the positions, and the next change of its topic completes or executes it.

use super::event::is_partitioned;
use super::{Action, Cells, Change, Converter, Outcome, Refusal};
use crate::postgres::sink::related;
use functions::changes::{NEW_KEY, OLD_KEY};
use functions::message::{INPUT_TOPIC, Message};

impl Converter<'_> {
    /// Returns the pending delete, if it is due, and the outcome of this message. `later` is the rest of the batch.
    pub(super) fn join_key_update(&mut self, message: &Message, later: &[&Message], outcome: Outcome) -> [Outcome; 2] {
        if matches!(outcome, Ok(None) | Err(Refusal::Table(_))) {
            return [Ok(None), outcome];
        }
        let pending = self.pending_keys.remove(&*message.topic);
        let pending: Option<Cells> = pending.map(|values| self.key.iter().copied().zip(values).collect());
        self.is_copy |= pending.is_some();
        let change = match outcome {
            Ok(Some(change)) => change,
            refusal => return [pending.map_or(Ok(None), |old| self.delete_alone(old)), refusal],
        };
        let earlier = match (pending, change.action) {
            (None, _) | (_, Action::Truncate) => Ok(None),
            (Some(old), Action::Write) if self.other_key(message, OLD_KEY, &change).as_ref() == Some(&old) => {
                return [Ok(None), Ok(Some(Change { old, action: Action::Move { replaces: true }, ..change }))];
            }
            // Debezium's tombstone comes between the two events.
            (Some(old), Action::Delete) if old == change.cells => return [Ok(None), self.put_off(message, old)],
            (Some(old), _) => self.delete_alone(old),
        };
        if change.action != Action::Delete || message.property(NEW_KEY).is_none() {
            return [earlier, Ok(Some(change))];
        }
        self.is_copy = true;
        // A function may have dropped the insert, and the next message may be far off.
        let expects_more =
            message.property(INPUT_TOPIC).is_none() || later.iter().any(|next| next.topic == message.topic);
        let is_updatable = self.key.iter().all(|index| self.table.columns[*index].is_updatable);
        let can_join = (self.table.is_referenced || (expects_more && is_updatable))
            && (self.is_verified() || (is_updatable && !self.table.cascades_only_deletes))
            && !is_partitioned(message)
            && self.other_key(message, NEW_KEY, &change).is_some();
        [earlier, if can_join { self.put_off(message, change.cells) } else { self.delete_alone(change.cells) }]
    }

    /// `None` also if the row has another key than its message, because a function has changed it.
    fn other_key(&mut self, message: &Message, property: &str, change: &Change) -> Option<Cells> {
        let other = self.parse_key(message.property(property)?).ok()?;
        self.message_key(message).ok()?.iter().all(|cell| change.cells.contains(cell)).then_some(other)
    }

    fn put_off(&mut self, message: &Message, key: Cells) -> Outcome {
        if key.iter().any(|(_, value)| value.as_ref().is_some_and(|text| text.contains('\0'))) {
            return Err("a key cannot contain the byte 0x00".into());
        }
        self.pending_keys.insert(message.topic.to_string(), key.into_iter().map(|cell| cell.1).collect());
        Ok(None)
    }

    fn delete_alone(&self, key: Cells) -> Outcome {
        if self.table.cascades_to_itself && self.is_verified() {
            return Err(Refusal::Table(format!(
                "the delete of a key update is not followed by its insert, as on a partitioned topic, and would change other rows \
                 of table {}; {}",
                self.table.name,
                related::REMEDY
            )));
        }
        Ok(Some(Change { is_reinserted: true, ..Change::new(Action::Delete, key) }))
    }
}
