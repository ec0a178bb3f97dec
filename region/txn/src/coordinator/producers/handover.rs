//! Moves a transactional id from a region's coordinator to its namespace's transaction log, after the conversion (ADR 0065).
//!
//! The log passes a request for an id that it lacks to the region's coordinator. That one handles it while the id has an unfinished
//! transaction. Otherwise it returns the request with the id's row, which the log adopts.
//!
//! **Invariants**
//! - I1  a producer keeps its id, its epoch and its open transaction through the conversion.
//! - I2  a region's coordinator that knows of the log begins no transaction for the namespace, so an id has at most one.
//! - I3  two coordinators never continue the epochs of one producer id. A topic would take the second one's batches for retries.
//!
//! **Tests**  `tests.rs`; `chaos/live/python/geo/conversion.py`.

use super::{Producers, key_of};
use crate::coordinator::id_store::IdRow;
use crate::coordinator::{Coordinator, OwnLog};
use api::producer_txn::{Handover, ProducerCall, ProducerOp};
use api::txn::{TxnMessage, coordinator_for};
use api::txn_log;
use base::Now;

impl Producers {
    /// The request as a message to the other coordinator, if this one must not handle it. `has_log`: this node knows that the
    /// namespace has a transaction log.
    pub fn pass_on(
        &mut self,
        call: &ProducerCall,
        has_log: bool,
        coordinator: &mut Coordinator,
        now: Now,
    ) -> Option<TxnMessage> {
        if call.handover.is_some() || matches!(call.op, ProducerOp::List { .. }) {
            return None;
        }
        let key = key_of(call);
        let row = self.ids.get(&key, &coordinator.table);
        let row = row.as_ref();
        if !has_log {
            if row.is_some_and(|row| row.is_handed_over) {
                self.ids.remove(&key, &mut coordinator.table); // I3
            }
            return None;
        }
        let is_busy = row.is_some_and(|row| coordinator.unfinished.contains_key(&row.txn));
        if is_busy {
            return None; // I1
        }

        let Some(OwnLog { copies, .. }) = &coordinator.own_log else {
            let handover = Handover { row: row.and_then(|row| serde_json::to_string(row).ok()) };
            // The row stays, because this message may be lost.
            if let Some(row) = row.filter(|row| !row.is_handed_over).cloned() {
                self.ids.put(&key, &IdRow { is_handed_over: true, ..row }, &mut coordinator.table);
            }
            let call = ProducerCall { handover: Some(Box::new(handover)), ..call.clone() };
            return TxnMessage::request(txn_log::COORDINATOR, &call.namespace.clone(), call); // I2
        };
        // A row of an earlier protection may be out of date.
        let is_known = row.is_some_and(|row| row.tenure >= copies.first_tenure);
        if is_known || copies.tenure != copies.first_tenure || now.wall_ms >= copies.earlier_ids_until_ms {
            return None;
        }
        TxnMessage::request(coordinator_for(&call.namespace, &call.transactional_id), &call.namespace, call.clone())
    }

    /// Stores the row that a request carries, unless the log has a newer one.
    pub(super) fn adopt(&mut self, call: &ProducerCall, coordinator: &mut Coordinator) {
        let text = call.handover.as_ref().and_then(|handover| handover.row.as_deref());
        let Some(row) = text.and_then(|text| serde_json::from_str::<IdRow>(text).ok()) else { return };
        let key = key_of(call);
        let tenure = coordinator.tenure();
        match self.ids.get(&key, &coordinator.table) {
            Some(own) if own.tenure >= tenure || own.used_ms > row.used_ms => return,
            Some(own) if coordinator.unfinished.contains_key(&own.txn) => return,
            Some(_) | None => (),
        }
        // The number of its last transaction means nothing here.
        let adopted = IdRow { txn: 0, revision: None, tenure, is_handed_over: false, ..row };
        self.ids.put(&key, &adopted, &mut coordinator.table);
    }
}
