//! Orders requests after earlier messages. A barrier has passed when every message that was published before it, by any protocol,
//! has been routed. Barriers are numbered from 1 and run one at a time, so many requests share each.

use crate::log::Log;
use service::{ClientId, Env, Ticket};
use std::collections::BTreeSet;

#[derive(Clone, Copy, Default)]
enum Stage {
    #[default]
    Idle,
    /// Waits for the service's own publishes up to this one, and for the consumer to read.
    Publishing(Option<Ticket>),
    Reading {
        ticket: Ticket,
        interruptions: u64,
    },
    /// Waits until this many messages are routed.
    Routing(u64),
}

#[derive(Default)]
pub(crate) struct Barrier {
    stage: Stage,
    requested: u64,
    passed: u64,
    waiters: BTreeSet<(u64, ClientId)>,
    by_ticket: BTreeSet<(Option<Ticket>, ClientId)>,
}

/// The place of a client's request among the messages.
#[derive(Clone, Copy)]
pub(crate) struct Waiter {
    pub(crate) barrier: u64,
    /// The service's last publish before the request.
    after: Option<Ticket>,
}

impl Barrier {
    pub(crate) fn request(&mut self) -> u64 {
        self.requested = self.passed + if matches!(self.stage, Stage::Idle) { 1 } else { 2 };
        self.requested
    }

    pub(crate) fn has_passed(&self, barrier: u64) -> bool {
        barrier <= self.passed
    }

    /// With `is_required`, only the barrier ends the wait: the log may have partitions that no message has come from yet.
    pub(crate) fn add_waiter(&mut self, client: ClientId, is_required: bool, log: &Log) -> Waiter {
        let waiter = Waiter { barrier: self.request(), after: log.last_published };
        self.waiters.insert((waiter.barrier, client));
        self.by_ticket.extend((!is_required).then_some((waiter.after, client)));
        waiter
    }

    pub(crate) fn remove_waiter(&mut self, waiter: Waiter, client: ClientId) {
        self.waiters.remove(&(waiter.barrier, client));
        self.by_ticket.remove(&(waiter.after, client));
    }

    /// A client whose request arrived before the log's next message was published. It need not wait for its barrier.
    pub(crate) fn preceding(&self, log: &Log) -> Option<ClientId> {
        let (after, client) = *self.by_ticket.first()?;
        (after < log.next_ticket()).then_some(client)
    }

    /// The clients whose barriers have passed.
    pub(crate) fn take_waiters(&mut self) -> impl Iterator<Item = ClientId> {
        self.waiters.extract_if(..(self.passed + 1, ClientId(0)), |_| true).map(|(_, client)| client)
    }

    pub(crate) fn on_synced(&mut self, synced: Ticket, unread: u64, log: &Log) {
        if let Stage::Reading { ticket, interruptions } = self.stage
            && ticket == synced
        {
            // The host gives up on messages behind an open transaction or a quota.
            let is_complete = unread == 0 && interruptions == log.interruptions;
            self.stage = if is_complete { Stage::Routing(log.received) } else { Stage::Publishing(None) };
        }
    }

    /// The number of messages after which routing stops, so that the waiting requests precede later messages.
    pub(crate) fn position(&self) -> Option<u64> {
        if let Stage::Routing(count) = self.stage { Some(count) } else { None }
    }

    pub(crate) fn advance(&mut self, log: &Log, routed: u64, env: &mut dyn Env) {
        loop {
            self.stage = match (self.stage, log.reader()) {
                (Stage::Idle, _) if self.requested > self.passed => Stage::Publishing(log.pending().next_back()),
                (Stage::Publishing(last), Some(consumer))
                    if log.pending().next().is_none_or(|first| Some(first) > last) =>
                {
                    Stage::Reading { ticket: env.sync(consumer), interruptions: log.interruptions }
                }
                (Stage::Routing(count), _) if routed >= count => {
                    self.passed += 1;
                    Stage::Idle
                }
                _ => return,
            };
        }
    }
}
