//! Refusals that come late for a tenant that keeps asking.
//!
//! **What**  A refusal costs the node as much as an answer, and a client in a loop asks again as soon as it has one. So beside other
//! tenants, a tenant hears of its limits at most once in [`EVERY`], a second's worth at once.
//!
//! **Invariants**
//! - I1  no refusal waits longer than [`WAIT_MAX`], and at most [`WAITING_MAX`] wait.
//!
//! **Tests**  `tests/storms.rs`.

use crate::broker::Broker;
use crate::fact::{Fact, Refusal, Why};
use crate::io::ConnId;
use crate::payers::Payer;
use base::{Mono, Now, TopicName};
use std::collections::BTreeMap;
use std::time::Duration;

const EVERY: Duration = Duration::from_millis(10);
const WAIT_MAX: Duration = Duration::from_secs(1);
const WAITING_MAX: usize = 10_000;

#[derive(Debug, Default)]
pub(crate) struct Refusals {
    /// When each would have heard all of its refusals, one in [`EVERY`].
    heard_by: BTreeMap<Payer, Mono>,
    waiting: BTreeMap<(Mono, u64), (ConnId, Fact)>,
    count: u64,
}

impl Refusals {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.waiting.first_key_value().map(|((at, _), _)| *at)
    }

    /// How long the next one of this payer waits.
    fn take_wait(&mut self, now: Mono, payer: Payer) -> Duration {
        if !self.heard_by.contains_key(&payer) {
            self.heard_by.retain(|_, at| *at > now);
        }
        let heard_by = self.heard_by.entry(payer).or_insert(now);
        *heard_by = ((*heard_by).max(now) + EVERY).min(now + 2 * WAIT_MAX); // I1
        heard_by.since(now + WAIT_MAX)
    }
}

/// Whether asking again at once cannot help.
pub(crate) fn is_final(why: Why) -> bool {
    matches!(why, Why::NotAllowed | Why::ProducerBusy | Why::ConsumerBusy)
}

impl Broker {
    /// Tells a client that it met a limit.
    pub(crate) fn turn_down(&mut self, now: Now, conn: ConnId, refusal: Fact) {
        let (payer, is_shared) = (self.share_of_connection(conn).payer, self.is_shared(now.mono));
        let refusals = &mut self.sessions.refusals;
        let wait = if is_shared { refusals.take_wait(now.mono, payer) } else { Duration::ZERO };
        if wait.is_zero() || refusals.waiting.len() >= WAITING_MAX {
            return self.out.tell(conn, refusal);
        }
        refusals.count += 1;
        refusals.waiting.insert((now.mono + wait, refusals.count), (conn, refusal));
    }

    pub(crate) fn tell_refusals(&mut self, now: Now) {
        while let Some(first) = self.sessions.refusals.waiting.first_entry().filter(|first| first.key().0 <= now.mono) {
            let (conn, refusal) = first.remove();
            self.out.tell(conn, refusal);
        }
    }

    /// Counts a connection that begins to produce or consume for a tenant.
    ///
    /// # Errors
    /// The tenant's rate of new connections is used up.
    pub(crate) fn take_connection(&mut self, now: Now, conn: ConnId, name: &TopicName) -> Result<(), Refusal> {
        if self.sessions.get(&conn).is_none_or(|session| session.tenants.contains(name.tenant())) {
            return Ok(());
        }
        self.limits.take_connection(now, name, &self.core.directory)
    }
}
