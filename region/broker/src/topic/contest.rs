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
//! - I2  at most [`CONTESTS_MAX`] calls wait; further ones are refused at once.
//! - I3  a call waits only for connections that were silent since it came. One that took the place meanwhile has just spoken.
//!
//! **Not here**  The ping and its time (`liveness`), whose place it is (`producers`, `subscription`).

use crate::fact::Why;
use crate::io::ConnId;
use crate::outbox::{Note, Outbox};
use crate::topic::call::{Handle, TopicCall};
use crate::topic::producers::ProducerSpec;
use crate::topic::{Topic, TopicEnv};
use base::OwnerId;
use std::collections::BTreeSet;

/// Calls that may wait on one topic.
const CONTESTS_MAX: usize = 1_000;

/// Connections that hold a place and have been silent since they were asked.
pub(crate) type Silent = BTreeSet<ConnId>;

/// Why a newcomer cannot have its place now, and who holds it.
#[derive(Debug)]
pub(crate) struct Busy {
    pub why: Why,
    pub text: String,
    pub holders: Silent,
}

#[derive(Debug)]
struct Contest {
    call: TopicCall,
    busy: Busy,
}

/// All calls that wait.
#[derive(Debug, Default)]
pub(crate) struct Contests {
    list: Vec<Contest>,
    /// Somebody left: places may be free.
    changed: bool,
}

impl Contests {
    /// Somebody left the topic.
    pub(crate) fn note_left(&mut self) {
        self.changed = !self.list.is_empty();
    }

    /// Producers that wait.
    pub(crate) fn producers(&self) -> impl Iterator<Item = &ProducerSpec> + '_ {
        self.list.iter().filter_map(|contest| match &contest.call {
            TopicCall::Produce(spec) => Some(&**spec),
            TopicCall::Subscribe(_)
            | TopicCall::AckFor { .. }
            | TopicCall::LastMessage { .. }
            | TopicCall::Admin { .. }
            | TopicCall::LinkOpen { .. } => None,
        })
    }

    /// The client that waits is gone, or does not want it any more.
    pub(crate) fn forget(&mut self, handle: Handle) {
        self.list.retain(|contest| contest.call.handle() != Some(handle));
    }

    /// Everything of a connection that has ended.
    pub(crate) fn forget_conn(&mut self, conn: ConnId) {
        self.list.retain(|contest| contest.call.handle().is_none_or(|handle| handle.conn() != conn));
    }

    /// A place of the topic in `slot` is taken: asks the holders whether they live, or refuses at once where that is known. `asked`
    /// are those that this call has waited for already.
    pub(crate) fn contest(&mut self, slot: OwnerId, call: TopicCall, busy: Busy, asked: &Silent, out: &mut Outbox) {
        let own = call.handle().map(Handle::conn);
        let is_known = busy.holders.is_empty()
            || own.is_none_or(|own| busy.holders.contains(&own))
            || (!asked.is_empty() && !busy.holders.is_subset(asked)); // I3
        if is_known || self.list.len() >= CONTESTS_MAX {
            return call.refuse(busy.why, &busy.text, out); // I2
        }
        if asked.is_empty() {
            self.ask_holders(slot, &busy.holders, out);
        }
        self.list.push(Contest { call, busy });
    }

    /// Pings connections; those that are dead lose what they hold within seconds.
    pub(crate) fn ask_holders(&self, slot: OwnerId, holders: &Silent, out: &mut Outbox) {
        for conn in holders {
            out.note(Note::AskLiveness { conn: *conn, slot });
        }
    }

    /// A connection that was asked lives: whoever wanted its place is refused.
    pub(crate) fn refuse_rivals_of(&mut self, conn: ConnId, out: &mut Outbox) {
        let (lost, rest) =
            std::mem::take(&mut self.list).into_iter().partition(|contest| contest.busy.holders.contains(&conn));
        self.list = rest; // I1
        for Contest { call, busy } in lost {
            call.refuse(busy.why, &busy.text, out);
        }
    }

    /// The calls whose place may be free now, with whom they have waited for; `None` when nobody left.
    pub(crate) fn take_changed(&mut self) -> Option<Vec<(TopicCall, Silent)>> {
        let calls = |list: Vec<Contest>| list.into_iter().map(|contest| (contest.call, contest.busy.holders)).collect();
        std::mem::take(&mut self.changed).then(|| calls(std::mem::take(&mut self.list)))
    }

    /// The topic ends: whoever waits looks it up again.
    pub(crate) fn end(&mut self, out: &mut Outbox) {
        for Contest { call, .. } in std::mem::take(&mut self.list) {
            call.refuse(Why::NotReady, "the topic is closing; look it up again", out);
        }
    }
}

impl Topic {
    /// A place is taken ([`Contests::contest`]).
    pub(crate) fn contest(&mut self, call: TopicCall, busy: Busy, asked: &Silent, env: &mut TopicEnv<'_>) {
        self.contests.contest(self.slot, call, busy, asked, env.out);
    }

    pub(crate) fn ask_holders(&self, holders: &Silent, env: &mut TopicEnv<'_>) {
        self.contests.ask_holders(self.slot, holders, env.out);
    }

    /// A connection that was asked lives: its places are taken.
    pub(crate) fn handle_alive(&mut self, conn: ConnId, env: &mut TopicEnv<'_>) {
        self.contests.refuse_rivals_of(conn, env.out);
    }

    /// A connection that was asked has ended. Whatever it held is free, also what its session knew nothing of.
    pub(crate) fn handle_ended(&mut self, conn: ConnId, env: &mut TopicEnv<'_>) {
        self.contests.forget_conn(conn);
        for key in self.producers.keys_of(conn) {
            self.remove_producer(key, env);
        }
        let consumers = self.subs.connected().flat_map(|sub| sub.consumer_keys_of(conn).map(|key| (sub.id(), key)));
        for (id, key) in consumers.collect::<Vec<_>>() {
            self.remove_consumer(id, key, env);
        }
        self.contests.note_left();
    }

    /// Makes the calls again whose place may be free now; those that came first get it. False when nobody left.
    pub(crate) fn settle_contests(&mut self, env: &mut TopicEnv<'_>) -> bool {
        let Some(calls) = self.contests.take_changed() else { return false };
        for (call, asked) in calls {
            match call {
                TopicCall::Produce(spec) => self.handle_produce(*spec, &asked, env),
                TopicCall::Subscribe(spec) => self.handle_subscribe(*spec, &asked, env),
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
    pub(crate) fn end_contests(&mut self, env: &mut TopicEnv<'_>) {
        self.contests.end(env.out);
    }
}
