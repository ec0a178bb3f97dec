//! Pending takeovers: clients that want a producer name or exclusive access wait while the current holders are probed.
//!
//! A producer name, an exclusive subscription or exclusive access may be held by the same client's previous connection, which
//! broke unnoticed. The holders are pinged (`liveness`). The new client is rejected as soon as one of them responds, and admitted
//! when none is left.
//!
//! **States**  waiting → rejected | admitted | dropped with its client or the topic
//!
//! **Invariants**
//! - I1  a waiting call gets exactly one response, from the code that removes it from the list.
//! - I2  at most [`TAKEOVERS_MAX`] calls wait; further ones are rejected at once.
//! - I3  a call waits only for connections that have been silent since it arrived. A newer holder has just shown that it is
//!   alive.
//!
//! **Out of scope**  The ping and its timeout (`liveness`), detecting conflicts (`producers`, `subscription`).

use crate::call::spec::ProducerSpec;
use crate::call::{ClientHandle, TopicCall};
use api::event::ErrorCode;
use api::io::ConnId;
use base::OwnerId;
use context::outbox::{Outbox, TopicEvent};
use std::collections::BTreeSet;

/// Maximum pending takeovers per topic.
pub const TAKEOVERS_MAX: usize = 1_000;

/// Connections of conflicting holders, which are or were probed for liveness.
pub type ConnSet = BTreeSet<ConnId>;

/// Why a new producer or consumer cannot be admitted now, and the connections that it conflicts with.
#[derive(Debug)]
pub struct Conflict {
    pub code: ErrorCode,
    pub text: String,
    pub holders: ConnSet,
}

#[derive(Debug)]
pub struct PendingTakeover {
    pub call: TopicCall,
    pub conflict: Conflict,
}

/// The pending takeovers of one topic.
#[derive(Debug, Default)]
pub struct PendingTakeovers {
    pub list: Vec<PendingTakeover>,
    /// A producer or consumer has left, so conflicts may be resolved.
    pub changed: bool,
}

impl PendingTakeovers {
    /// Called when a producer or consumer leaves the topic.
    pub fn record_departure(&mut self) {
        self.changed = !self.list.is_empty();
    }

    /// The waiting producers.
    pub(crate) fn producers(&self) -> impl Iterator<Item = &ProducerSpec> + '_ {
        self.list.iter().filter_map(|takeover| match &takeover.call {
            TopicCall::Produce(spec) => Some(&**spec),
            _ => None,
        })
    }

    /// Drops the call of a client that disconnected or cancelled it.
    pub(crate) fn forget(&mut self, handle: ClientHandle) {
        self.list.retain(|takeover| takeover.call.handle() != Some(handle));
    }

    /// Drops all calls of a closed connection.
    pub fn forget_conn(&mut self, conn: ConnId) {
        self.list.retain(|takeover| takeover.call.handle().is_none_or(|handle| handle.conn() != conn));
    }

    /// Queues a conflicting call to the topic in `slot` and probes the holders, or rejects it at once if they are known to be
    /// alive. `probed`: the connections that this call has already waited for.
    pub fn add(&mut self, slot: OwnerId, call: TopicCall, conflict: Conflict, probed: &ConnSet, out: &mut Outbox) {
        let own = call.handle().map(ClientHandle::conn);
        let is_known = conflict.holders.is_empty()
            || own.is_none_or(|own| conflict.holders.contains(&own))
            || (!probed.is_empty() && !conflict.holders.is_subset(probed)); // I3
        if is_known || self.list.len() >= TAKEOVERS_MAX {
            return call.reject(conflict.code, &conflict.text, out); // I2
        }
        if probed.is_empty() {
            self.probe_holders(slot, &conflict.holders, out);
        }
        self.list.push(PendingTakeover { call, conflict });
    }

    /// Pings the connections; dead ones lose their producers and consumers within seconds.
    pub fn probe_holders(&self, slot: OwnerId, holders: &ConnSet, out: &mut Outbox) {
        for conn in holders {
            out.notify(TopicEvent::CheckLiveness { conn: *conn, slot });
        }
    }

    /// Rejects the calls that conflict with a connection that proved to be alive.
    pub fn reject_waiting_for(&mut self, conn: ConnId, out: &mut Outbox) {
        let (lost, rest) =
            std::mem::take(&mut self.list).into_iter().partition(|takeover| takeover.conflict.holders.contains(&conn));
        self.list = rest; // I1
        for PendingTakeover { call, conflict } in lost {
            call.reject(conflict.code, &conflict.text, out);
        }
    }

    /// Takes the calls to retry, each with the connections that it waited for; `None` if no holder has left.
    pub fn take_changed(&mut self) -> Option<Vec<(TopicCall, ConnSet)>> {
        let calls = |list: Vec<PendingTakeover>| {
            list.into_iter().map(|takeover| (takeover.call, takeover.conflict.holders)).collect()
        };
        std::mem::take(&mut self.changed).then(|| calls(std::mem::take(&mut self.list)))
    }

    /// Rejects all waiting calls because the topic ends; their clients repeat the lookup.
    pub fn end(&mut self, out: &mut Outbox) {
        for PendingTakeover { call, .. } in std::mem::take(&mut self.list) {
            call.reject(ErrorCode::NotReady, "the topic is closing; look it up again", out);
        }
    }
}
