//! The dispatcher of a subscription, chosen by the type of its first consumer.

use crate::consumer::{Consumer, Consumers};
use crate::cursor_ops::CursorOps;
use crate::deliver::DispatchCtx;
use crate::env::Env;
use crate::filter::Filter;
use crate::route::ByKey;
use crate::shared::Shared;
use crate::single_active::SingleActive;
use api::client::{ConsumerKey, ConsumerSpec, SubType};
use api::insight::DeliveryStage;
use base::Position;
use managed::{CursorId, ManagedLedger};
use txn::participant::Remaining;

/// How entries are given to consumers.
#[derive(Debug)]
pub(crate) enum Dispatcher {
    /// No consumers are connected.
    Idle,
    Single(Box<SingleActive>),
    Shared(Box<Shared>),
}

impl Dispatcher {
    pub(crate) fn new(first: &ConsumerSpec, cx: &DispatchCtx<'_>, env: &Env<'_>) -> Self {
        match first.sub_type {
            SubType::Exclusive | SubType::Failover => {
                Self::Single(Box::new(SingleActive::new(first.sub_type, cx, env)))
            }
            SubType::Shared | SubType::KeyShared => Self::Shared(Box::new(Shared::new(first, cx, env))),
        }
    }

    pub(crate) fn shared(&self) -> Option<&Shared> {
        match self {
            Self::Shared(shared) => Some(shared),
            Self::Idle | Self::Single(_) => None,
        }
    }

    pub(crate) fn by_key(&self) -> Option<&ByKey> {
        self.shared()?.route.by_key()
    }

    /// The active consumer of an Exclusive or Failover subscription.
    pub(crate) fn active<'c>(&self, consumers: &'c Consumers) -> Option<&'c Consumer> {
        match self {
            Self::Single(single) => single.active().and_then(|key| consumers.get(key)),
            Self::Idle | Self::Shared(_) => None,
        }
    }

    /// Where the next read of the log starts; `None` without consumers.
    pub(crate) fn read_position(&self) -> Option<Position> {
        match self {
            Self::Idle => None,
            Self::Single(single) => Some(single.read_from()),
            Self::Shared(shared) => Some(shared.read_from()),
        }
    }

    /// Entries delivered and not yet acknowledged.
    pub(crate) fn unacked(&self, cursor: CursorId, ledger: &ManagedLedger) -> u64 {
        let Some(cursor) = ledger.cursor(cursor) else { return 0 };
        match self {
            Self::Idle => 0,
            Self::Shared(shared) => shared.pending.len() as u64,
            Self::Single(single) => {
                let read_up_to = ledger.chain().previous(single.read_from());
                let passed = ledger
                    .chain()
                    .entries_after(cursor.mark_delete())
                    .saturating_sub(ledger.chain().entries_after(read_up_to));
                passed.saturating_sub(cursor.acked_up_to(read_up_to))
            }
        }
    }

    /// The stage of an entry that the cursor has not acknowledged, and the consumer that holds it.
    pub(crate) fn stage_of(
        &self,
        position: Position,
        consumers: &Consumers,
        filter: &Filter,
        ops: &CursorOps,
    ) -> (DeliveryStage, Option<ConsumerKey>) {
        if self.read_position().is_none_or(|next| position >= next) {
            return (DeliveryStage::Unread, None);
        }
        match self {
            Self::Idle => (DeliveryStage::Unread, None),
            Self::Single(single) => {
                let chooses =
                    filter.has_key_ranges() || single.active().is_some_and(|key| consumers.reads_compacted(key));
                (if chooses { DeliveryStage::Offered } else { DeliveryStage::Delivered }, single.active())
            }
            // By `shared` I1, these are the only possible states.
            Self::Shared(shared) => match shared.pending.holder(position) {
                Some(key) => (DeliveryStage::Delivered, Some(key)),
                None if shared.replay.slot(position).is_some() => (DeliveryStage::Waiting, None),
                None if ops.remaining_after_pending(position) == Remaining::Nothing => {
                    (DeliveryStage::Acknowledged, None)
                }
                None => (DeliveryStage::Delayed, None),
            },
        }
    }
}
