//! Subscribe requests that wait in a standby region until the primary region has the subscription.
//!
//! The standby region polls with [`ControlFrame::Create`]. Until the first response, each request is followed by a probe that
//! every version answers. A primary region that answers probes but no request predates the frame. `W` is a waiting client.
//!
//! **Invariants**
//! - I1  every waiter leaves exactly once: with a response, at its deadline, or because the owner removes it.
//!
//! **Out of scope**  Sending the frames and responding to the clients (`broker`).

use crate::cursors::{ControlFrame, CreateStatus, NewSubscription};
use base::{Mono, earliest};
use std::collections::BTreeMap;
use std::time::Duration;

/// Interval between requests that get no response.
const RETRY: Duration = Duration::from_millis(500);
/// Delay of the next request while the primary region writes the cursor.
const POLL: Duration = Duration::from_millis(10);
/// Probe responses that identify an older version. One is not enough: it may answer a frame sent before the request.
const PROBES_OF_OLDER_VERSION: u8 = 2;

#[derive(Debug)]
struct Pending<W> {
    subscription: NewSubscription,
    waiters: Vec<W>,
    send_at: Mono,
    deadline: Mono,
    /// `None` once the primary region has responded to a request.
    probes_answered: Option<u8>,
}

/// The waiting requests of one topic, one for each subscription name.
#[derive(Debug)]
pub struct Forwarder<W> {
    pending: BTreeMap<u64, Pending<W>>,
    last_request: u64,
    /// Nothing is due before this instant.
    due: Option<Mono>,
}

/// The result of a poll: requests to send and waiters that timed out.
#[derive(Debug)]
pub struct ForwardActions<W> {
    pub requests: Vec<ControlFrame>,
    /// A probe is to follow the requests.
    pub probe: bool,
    pub expired: Vec<W>,
}

impl<W> Default for Forwarder<W> {
    fn default() -> Self {
        Self { pending: BTreeMap::new(), last_request: 0, due: None }
    }
}

impl<W> Forwarder<W> {
    /// Subscriptions that clients wait for.
    pub fn len(&self) -> usize {
        self.pending.len()
    }

    pub fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.due.filter(|_| !self.is_empty())
    }

    /// Adds a waiter. It shares the request and the deadline of an earlier one for the same name.
    pub fn add(&mut self, now: Mono, deadline: Mono, subscription: NewSubscription, waiter: W) {
        if let Some(pending) = self.pending.values_mut().find(|other| other.subscription.name == subscription.name) {
            return pending.waiters.push(waiter);
        }
        self.last_request += 1;
        let pending = Pending { subscription, waiters: vec![waiter], send_at: now, deadline, probes_answered: Some(0) };
        self.pending.insert(self.last_request, pending);
        self.due = Some(now);
    }

    /// A link has opened: every request is sent again.
    pub fn resend(&mut self, now: Mono) {
        self.pending.values_mut().for_each(|pending| pending.send_at = now);
        self.due = Some(now);
    }

    pub fn poll(&mut self, now: Mono) -> ForwardActions<W> {
        let mut due = ForwardActions { requests: Vec::new(), probe: false, expired: Vec::new() };
        if self.due.is_none_or(|at| at > now) {
            return due;
        }
        due.expired = self.take_if(|pending| pending.deadline <= now); // I1
        for (request, pending) in self.pending.iter_mut().filter(|(_, pending)| pending.send_at <= now) {
            pending.send_at = now + RETRY;
            due.probe |= pending.probes_answered.is_some();
            due.requests.push(ControlFrame::Create { request: *request, subscription: pending.subscription.clone() });
        }
        self.due = self.pending.values().map(|pending| pending.send_at.min(pending.deadline)).min();
        due
    }

    /// Returns the waiters for which this status is final.
    pub fn handle_status(&mut self, now: Mono, request: u64, status: &CreateStatus) -> Vec<W> {
        if *status != CreateStatus::Creating {
            return self.pending.remove(&request).map(|pending| pending.waiters).unwrap_or_default();
        }
        if let Some(pending) = self.pending.get_mut(&request) {
            pending.send_at = now + POLL;
            pending.probes_answered = None;
            self.due = earliest(self.due, Some(pending.send_at));
        }
        Vec::new()
    }

    /// The primary region answered a probe. Returns the waiters whose request it has evidently not understood.
    pub fn handle_probe_response(&mut self) -> Vec<W> {
        self.pending.values_mut().filter_map(|pending| pending.probes_answered.as_mut()).for_each(|count| *count += 1);
        self.take_if(|pending| pending.probes_answered == Some(PROBES_OF_OLDER_VERSION))
    }

    /// Removes the waiters that have left.
    pub fn retain(&mut self, keep: impl Fn(&W) -> bool) {
        self.pending.retain(|_, pending| {
            pending.waiters.retain(&keep);
            !pending.waiters.is_empty()
        });
    }

    pub fn take_all(&mut self) -> Vec<W> {
        self.take_if(|_| true)
    }

    fn take_if(&mut self, is_done: impl Fn(&Pending<W>) -> bool) -> Vec<W> {
        self.pending.extract_if(.., |_, pending| is_done(pending)).flat_map(|(_, pending)| pending.waiters).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cursors::InitialPosition;

    const START: Mono = Mono(1_000_000_000);
    const TIMEOUT: Duration = Duration::from_secs(5);

    fn forwarder(names: &[&str]) -> Forwarder<usize> {
        let mut forwarder = Forwarder::default();
        for (waiter, name) in names.iter().enumerate() {
            let name = (*name).to_owned();
            let start = InitialPosition::Latest;
            let subscription = NewSubscription { name, start, replicated: true, properties: BTreeMap::new() };
            forwarder.add(START, START + TIMEOUT, subscription, waiter);
        }
        forwarder
    }

    #[test]
    fn i1_waiters_leave_once_with_the_response_or_at_the_deadline() {
        let mut forwarder = forwarder(&["a", "b", "a"]);
        assert_eq!(forwarder.poll(START).requests.len(), 2);
        assert_eq!(forwarder.handle_status(START, 1, &CreateStatus::Exists), [0, 2]);
        assert!(forwarder.handle_status(START, 1, &CreateStatus::Exists).is_empty());
        assert_eq!(forwarder.poll(START + RETRY).requests.len(), 1, "the other request is repeated");
        assert_eq!(forwarder.poll(START + TIMEOUT).expired, [1]);
        assert_eq!(forwarder.next_deadline(), None);
    }

    #[test]
    fn only_a_region_that_answers_probes_and_no_request_counts_as_older() {
        let mut older = forwarder(&["a"]);
        let mut slow = forwarder(&["a"]);
        assert!(older.poll(START).probe && slow.poll(START).probe);
        assert!(older.handle_probe_response().is_empty());
        assert_eq!(older.handle_probe_response(), [0]);
        assert!(slow.handle_status(START, 1, &CreateStatus::Creating).is_empty());
        assert!((0..3).all(|_| slow.handle_probe_response().is_empty()));
        let again = slow.poll(START + POLL);
        assert!(again.requests.len() == 1 && !again.probe);
    }
}
