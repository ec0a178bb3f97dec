//! The consumers of one queue, and whose turn it is.
//!
//! A consumer that cannot take a message leaves the rotation, and whatever unblocks it enters it again.

use crate::queues::api::{ConsumeSpec, ConsumerHandle};
use crate::queues::error::{ErrorKind, Result};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    priority: Reverse<i64>,
    last_turn: u64,
}

#[derive(Default)]
pub(crate) struct Rotation {
    places: BTreeMap<ConsumerHandle, Place>,
    order: BTreeMap<Place, ConsumerHandle>,
    last_turn: u64,
    /// Oldest first, without browsers.
    pub consumers: BTreeSet<ConsumerHandle>,
    /// The same by priority.
    ranking: BTreeSet<(Reverse<i64>, ConsumerHandle)>,
    /// Of the last delivery. A single active consumer takes over only when this one has settled its messages, or has left.
    pub last_recipient: Option<ConsumerHandle>,
    /// Consumers that have examined the whole window, as of `starved_at`. Those with `true` search the whole backlog.
    starved: BTreeSet<(bool, ConsumerHandle)>,
    starved_at: Option<u64>,
    pub exclusive: Option<ConsumerHandle>,
}

impl Rotation {
    /// Includes browsers.
    pub(crate) fn members(&self) -> impl ExactSizeIterator<Item = ConsumerHandle> + '_ {
        self.places.keys().copied()
    }

    pub(crate) fn waiting(&self) -> impl Iterator<Item = ConsumerHandle> + '_ {
        self.order.values().copied()
    }

    /// The oldest consumer of the highest priority.
    pub(crate) fn preferred(&self) -> Option<ConsumerHandle> {
        self.ranking.first().map(|(_, handle)| *handle)
    }

    pub(crate) fn enter_preferred(&mut self) {
        if let Some(handle) = self.preferred() {
            self.enter(handle);
        }
    }

    pub(crate) fn check_exclusive(&self, spec: &ConsumeSpec) -> Result<()> {
        if self.exclusive.is_some() || (spec.is_exclusive && !self.consumers.is_empty()) {
            let text = format!("queue '{}' in exclusive use: an exclusive consumer must be the only one", spec.queue);
            return Err(ErrorKind::AccessRefused.because(text));
        }
        Ok(())
    }

    pub(crate) fn add(&mut self, handle: ConsumerHandle, spec: &ConsumeSpec) {
        self.places.insert(handle, Place { priority: Reverse(spec.priority), last_turn: 0 });
        self.consumers.extend((!spec.is_browser).then_some(handle));
        self.ranking.extend((!spec.is_browser).then_some((Reverse(spec.priority), handle)));
        if spec.is_exclusive {
            self.exclusive = Some(handle);
        }
        self.end_turn(handle);
    }

    pub(crate) fn remove(&mut self, handle: ConsumerHandle) {
        self.leave(handle);
        if let Some(Place { priority, .. }) = self.places.remove(&handle) {
            self.ranking.remove(&(priority, handle));
        }
        self.consumers.remove(&handle);
        self.starved.remove(&(false, handle));
        self.starved.remove(&(true, handle));
        self.exclusive.take_if(|own| *own == handle);
        // It may be the single active consumer now.
        self.enter_preferred();
    }

    pub(crate) fn enter(&mut self, handle: ConsumerHandle) {
        self.order.extend(self.places.get(&handle).map(|place| (*place, handle)));
    }

    pub(crate) fn leave(&mut self, handle: ConsumerHandle) {
        if let Some(place) = self.places.get(&handle) {
            self.order.remove(place);
        }
    }

    pub(crate) fn end_turn(&mut self, handle: ConsumerHandle) {
        let Some(place) = self.places.get_mut(&handle) else { return };
        self.order.remove(place);
        self.last_turn += 1;
        place.last_turn = self.last_turn;
        self.order.insert(*place, handle);
    }

    pub(crate) fn starve(&mut self, handle: ConsumerHandle, searches_backlog: bool) {
        self.leave(handle);
        self.starved.insert((searches_backlog, handle));
    }

    pub(crate) fn wake_starved(&mut self) {
        self.starved_at = None;
    }

    pub(crate) fn has_starved(&self) -> bool {
        !self.starved.is_empty()
    }

    pub(crate) fn searches_backlog(&self) -> bool {
        self.starved.last().is_some_and(|(searches_backlog, _)| *searches_backlog)
    }

    /// The next consumer, given the window's sequence.
    pub(crate) fn next(&mut self, sequence: u64) -> Option<ConsumerHandle> {
        if self.starved_at.replace(sequence) != Some(sequence) {
            std::mem::take(&mut self.starved).into_iter().for_each(|(_, handle)| self.enter(handle));
        }
        self.waiting().next()
    }
}
