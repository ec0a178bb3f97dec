//! Clients that want a place which others hold, while it is found out whether those still live.
//!
//! **What**  A name, an exclusive subscription or exclusive access may belong to the newcomer's own former self, whose connection
//! broke unnoticed. The holders are asked (`liveness`), and the newcomer waits: as soon as one of them answers it is refused,
//! and when none is left it gets the place.
//!
//! **States**  waiting → refused | admitted | gone, with its client or with the topic
//!
//! **Invariants**
//! - I1  a call that waits is answered once: by what takes it off the list.
//! - I2  at most [`TAKEOVERS_MAX`] calls wait; further ones are refused at once.
//! - I3  a call waits only for connections that were silent since it came. One that took the place meanwhile has just spoken.
//!
//! **Not here**  The ping and its time (`liveness`), whose place it is (`producers`, `subscription`).

use crate::event::ErrorCode;
use crate::io::ConnId;
use crate::outbox::{Outbox, TopicEvent};
use crate::topic::call::{ClientHandle, TopicCall};
use crate::topic::producers::ProducerSpec;
use crate::topic::{Topic, TopicEnv};
use base::OwnerId;
use std::collections::BTreeSet;

/// Calls that may wait on one topic.
const TAKEOVERS_MAX: usize = 1_000;

/// Connections that hold a place and have been silent since they were asked.
pub(crate) type ConnSet = BTreeSet<ConnId>;

/// Why a newcomer cannot have its place now, and who holds it.
#[derive(Debug)]
pub(crate) struct Conflict {
    pub code: ErrorCode,
    pub text: String,
    pub holders: ConnSet,
}

#[derive(Debug)]
struct PendingTakeover {
    call: TopicCall,
    conflict: Conflict,
}

/// All calls that wait.
#[derive(Debug, Default)]
pub(crate) struct PendingTakeovers {
    list: Vec<PendingTakeover>,
    /// Somebody left: places may be free.
    changed: bool,
}

impl PendingTakeovers {
    /// Somebody left the topic.
    pub(crate) fn record_departure(&mut self) {
        self.changed = !self.list.is_empty();
    }

    /// Producers that wait.
    pub(crate) fn producers(&self) -> impl Iterator<Item = &ProducerSpec> + '_ {
        self.list.iter().filter_map(|takeover| match &takeover.call {
            TopicCall::Produce(spec) => Some(&**spec),
            TopicCall::Subscribe(_)
            | TopicCall::AckFor { .. }
            | TopicCall::LastMessage { .. }
            | TopicCall::Admin { .. }
            | TopicCall::LinkOpen { .. } => None,
        })
    }

    /// The client that waits is gone, or does not want it any more.
    pub(crate) fn forget(&mut self, handle: ClientHandle) {
        self.list.retain(|takeover| takeover.call.handle() != Some(handle));
    }

    /// Everything of a connection that has ended.
    pub(crate) fn forget_conn(&mut self, conn: ConnId) {
        self.list.retain(|takeover| takeover.call.handle().is_none_or(|handle| handle.conn() != conn));
    }

    /// A place of the topic in `slot` is taken: asks the holders whether they live, or refuses at once where that is known. `asked`
    /// are those that this call has waited for already.
    pub(crate) fn add(
        &mut self,
        slot: OwnerId,
        call: TopicCall,
        conflict: Conflict,
        probed: &ConnSet,
        out: &mut Outbox,
    ) {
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

    /// Pings connections; those that are dead lose what they hold within seconds.
    pub(crate) fn probe_holders(&self, slot: OwnerId, holders: &ConnSet, out: &mut Outbox) {
        for conn in holders {
            out.notify(TopicEvent::CheckLiveness { conn: *conn, slot });
        }
    }

    /// A connection that was asked lives: whoever wanted its place is refused.
    pub(crate) fn reject_waiting_for(&mut self, conn: ConnId, out: &mut Outbox) {
        let (lost, rest) =
            std::mem::take(&mut self.list).into_iter().partition(|takeover| takeover.conflict.holders.contains(&conn));
        self.list = rest; // I1
        for PendingTakeover { call, conflict } in lost {
            call.reject(conflict.code, &conflict.text, out);
        }
    }

    /// The calls whose place may be free now, with whom they have waited for; `None` when nobody left.
    pub(crate) fn take_changed(&mut self) -> Option<Vec<(TopicCall, ConnSet)>> {
        let calls = |list: Vec<PendingTakeover>| {
            list.into_iter().map(|takeover| (takeover.call, takeover.conflict.holders)).collect()
        };
        std::mem::take(&mut self.changed).then(|| calls(std::mem::take(&mut self.list)))
    }

    /// The topic ends: whoever waits looks it up again.
    pub(crate) fn end(&mut self, out: &mut Outbox) {
        for PendingTakeover { call, .. } in std::mem::take(&mut self.list) {
            call.reject(ErrorCode::NotReady, "the topic is closing; look it up again", out);
        }
    }
}

impl Topic {
    /// A place is taken ([`PendingTakeovers::contest`]).
    pub(crate) fn try_takeover(&mut self, call: TopicCall, busy: Conflict, probed: &ConnSet, env: &mut TopicEnv<'_>) {
        self.takeovers.add(self.slot, call, busy, probed, env.out);
    }

    pub(crate) fn probe_holders(&self, holders: &ConnSet, env: &mut TopicEnv<'_>) {
        self.takeovers.probe_holders(self.slot, holders, env.out);
    }

    /// A connection that was asked lives: its places are taken.
    pub(crate) fn handle_conn_alive(&mut self, conn: ConnId, env: &mut TopicEnv<'_>) {
        self.takeovers.reject_waiting_for(conn, env.out);
    }

    /// A connection that was asked has ended. Whatever it held is free, also what its session knew nothing of.
    pub(crate) fn handle_conn_ended(&mut self, conn: ConnId, env: &mut TopicEnv<'_>) {
        self.takeovers.forget_conn(conn);
        for key in self.producers.keys_of(conn) {
            self.remove_producer(key, env);
        }
        let consumers = self.subs.connected().flat_map(|sub| sub.consumer_keys_of(conn).map(|key| (sub.id(), key)));
        for (id, key) in consumers.collect::<Vec<_>>() {
            self.remove_consumer(id, key, env);
        }
        self.takeovers.record_departure();
    }

    /// Makes the calls again whose place may be free now; those that came first get it. False when nobody left.
    pub(crate) fn settle_takeovers(&mut self, env: &mut TopicEnv<'_>) -> bool {
        let Some(calls) = self.takeovers.take_changed() else { return false };
        for (call, probed) in calls {
            match call {
                TopicCall::Produce(spec) => self.handle_produce(*spec, &probed, env),
                TopicCall::Subscribe(spec) => self.handle_subscribe(*spec, &probed, env),
                // They want no place.
                TopicCall::AckFor { .. }
                | TopicCall::LastMessage { .. }
                | TopicCall::Admin { .. }
                | TopicCall::LinkOpen { .. } => (),
            }
        }
        true
    }

    /// The topic ends: whoever waits looks it up again.
    pub(crate) fn end_takeovers(&mut self, env: &mut TopicEnv<'_>) {
        self.takeovers.end(env.out);
    }
}
