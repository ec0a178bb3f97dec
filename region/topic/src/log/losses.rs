//! How a log continues after a recorded loss (ADR 0063).
//!
//! **Tests**  `region/broker/src/topic_tests/lost_data.rs`.

use super::TopicLog;
use crate::TopicEnv;
use base::{Loss, LossKind, Position, TopicName};
use managed::{SalvageOptions, SalvageScope};

/// `None` if another node owns the topic.
pub fn salvage_options(name: &TopicName, scope: SalvageScope, env: &mut TopicEnv<'_>) -> Option<SalvageOptions> {
    let log = env.settings.of(name, env.core).managed_options(name, env.core);
    let view = env.core.cluster.view();
    if view.is_some() && log.guard.is_none() {
        return None;
    }
    Some(SalvageOptions {
        key: tenancy::keys::managed_ledger_key(name),
        scope,
        log: log.into(),
        keys: env.core.keyring.log_keys(name.tenant()),
        members: view.map(|view| view.bookies().map(|(node, ..)| node).collect()),
    })
}

impl TopicLog {
    /// Where a read or a recovery has failed since the last call.
    pub fn take_suspected(&mut self) -> Option<Position> {
        self.ledger.context_mut().take_suspected()
    }

    /// Whether a recorded loss or a power loss may have raised the next offset since the last entry was added.
    pub(crate) fn ends_with_lost_offsets(&self) -> bool {
        let last = self.ledger.chain().last_confirmed();
        self.state.trailing_gap().is_some() || self.has_loss_after(last)
    }

    /// A loss is recorded by address, which is not its position in an exact copy.
    fn has_loss_after(&self, position: Position) -> bool {
        let record = self.ledger.store().record();
        let mut lost = record.losses().iter().filter_map(|loss| record.lost_positions(loss));
        lost.any(|(ledger, entries)| (ledger, entries.end) > (position.ledger, position.entry.count()))
    }

    /// The last message whose loss is recorded here. The end of the trimmed entries stands for one among those.
    pub(crate) fn last_lost_entry(&self) -> Option<Position> {
        let record = self.ledger.store().record();
        let chain = self.ledger.chain();
        let last_of = |loss: &Loss| {
            let Some((ledger, entries)) = record.lost_positions(loss) else { return chain.dropped_up_to() };
            // A lost end has no last entry.
            let last = if entries.end == u64::MAX { entries.start } else { entries.end.saturating_sub(1) };
            Position::new(ledger, last.cast_signed())
        };
        record.losses().iter().filter(|loss| loss.kind == LossKind::Messages).map(last_of).max()
    }

    /// Called when the log is loaded, and its next offset is above those of the lost messages.
    pub(super) fn resume_after_losses(&mut self) {
        let saved = self.ledger.checkpointed_up_to();
        if !self.ledger.store().record().losses().iter().any(|loss| loss.kind == LossKind::Messages) {
            return;
        }
        // The replay has missed these batches, so their producers are further than it knows.
        if self.has_loss_after(saved)
            && let Some(idempotence) = self.state.idempotence.if_used()
        {
            idempotence.allow_gaps();
        }
        if let Some(map) = &mut self.state.offsets {
            map.skip_to(self.state.next_index);
        }
        let last = self.ledger.chain().last_confirmed();
        self.terminated.iter_mut().for_each(|end| **end = last.min(**end));
    }
}
