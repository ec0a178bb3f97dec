//! Carries a topic's progress from the primary to the standbys that are exact copies of its log (ADR 0065).
//!
//! The primary sends an `update` on each link to a standby (`sending`), and the standby stores it (`receiving`). The entries travel as
//! on any link, so `links` has them. A standby's own links carry no entries, but its clients' requests.

pub(crate) mod late_frames;
pub(crate) mod lead;
pub(crate) mod receiving;
pub(crate) mod restricted;
pub(crate) mod retention;
pub(crate) mod sending;
mod sized;
pub(crate) mod standby_state;
pub(crate) mod subscribers;
mod update;
pub(crate) mod value_frames;

use base::Mono;
use base::lazy_box::LazyBox;
use receiving::Receiving;
use retention::Retention;
use sending::Standbys;
use subscribers::Subscribers;

#[derive(Debug, Default)]
pub(crate) struct CopyState {
    /// Only in the primary.
    pub(crate) standbys: Standbys,
    /// Only in the primary.
    pub(crate) retention: Retention,
    /// Only in the primary.
    pub(crate) subscribers: Subscribers,
    /// Only in a standby.
    pub(crate) receiving: Receiving,
}

base::untouched!(CopyState);

#[derive(Debug, Default)]
pub(crate) struct Copies(pub(crate) LazyBox<CopyState>);

impl Copies {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let state = self.0.as_used()?;
        let deadlines =
            [state.standbys.next_deadline(), state.subscribers.next_deadline(), state.receiving.next_deadline()];
        deadlines.into_iter().fold(None, base::earliest)
    }

    /// The next check for standbys to give up. It keeps no topic loaded, because a shortage of storage loads those that need it.
    pub(crate) fn retention_deadline(&self) -> Option<Mono> {
        self.0.as_used()?.retention.next_deadline()
    }
}
