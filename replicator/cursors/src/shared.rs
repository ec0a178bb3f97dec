//! One region's part of a replicated subscription: what it tells, what it takes over, and since when.
//!
//! **What**  The owner has the cursor and shows it as a [`CursorView`]; it reports what became acknowledged, passes frames in both
//! directions, and applies what [`SharedCursor::take_ready`] gives it. `R` names other regions.
//!
//! **Invariants**
//! - I1  what lies before the place where this region began is not told as acknowledged: another region that began earlier still
//!   delivers it.
//! - I2  a later seek elsewhere moves the cursor here before anything of its epoch is taken over.

use crate::inbox::{Inbox, floor_of};
use crate::teller::{CatchUp, Teller};
use crate::{Acked, Heard, NameIndex, Standing, Told};
use base::{LedgerId, Mono, Position, RegionId, earliest};
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::Range;

/// A region that reconnects is sent what it lacks in pages of about this size, one per step.
const PAGE_PIECES: usize = 8_000;

/// The cursor, and the copy of the topic that it stands in.
pub trait CursorView {
    fn index(&self) -> &NameIndex;
    /// The ledgers from `first` on that hold entries, in order, with their last ones. A topic can have a million.
    fn ledgers_from(&self, first: LedgerId) -> impl DoubleEndedIterator<Item = (LedgerId, i64)>;
    /// Everything up to here is acknowledged.
    fn mark_delete(&self) -> Position;
    /// What is acknowledged beyond it within `page`; ranges may reach past its end.
    fn beyond(&self, page: Range<Position>) -> Acked;
    /// Where a page from `from` on ends, exclusive, that has about `pieces` pieces; [`Position::LATEST`] if the rest fits.
    fn page_end(&self, from: Position, pieces: usize) -> Position;
    /// Whether an entry stands here.
    fn holds(&self, position: Position) -> bool {
        last_entry_of(self, position.ledger).is_some_and(|last| position.entry.0 <= last)
    }
}

/// What is to be done about a frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Answer(Heard),
    /// The subscription was moved in another region: the cursor is to be reset so that `first` is the next entry, behind the last
    /// when there is none, and then [`SharedCursor::begin`] called.
    Move {
        standing: Standing,
        first: Option<Position>,
    },
    /// There is no room; the other region tells it again.
    Nothing,
}

/// The machine.
#[derive(Clone, Debug)]
pub struct SharedCursor<R> {
    own: RegionId,
    standing: Standing,
    tellers: BTreeMap<R, Teller>,
    inbox: Inbox,
}

pub(crate) fn last_of(view: &impl CursorView) -> Position {
    view.ledgers_from(LedgerId(0)).next_back().map_or(Position::EARLIEST, |(ledger, last)| Position::new(ledger, last))
}

/// `None` if the ledger holds no entries here.
pub(crate) fn last_entry_of(view: &(impl CursorView + ?Sized), ledger: LedgerId) -> Option<i64> {
    view.ledgers_from(ledger).next().filter(|(id, _)| *id == ledger).map(|(_, last)| last)
}

/// Where a copy begins that leaves out what the base passes over; `None`: behind its last entry.
pub fn first_after(base: &[Position], view: &impl CursorView) -> Option<Position> {
    view.index().first_above(base, last_of(view))
}

impl<R: Ord + Clone> SharedCursor<R> {
    /// A subscription in the region `own`, which stands as its cursor's properties say.
    pub fn new(own: RegionId, standing: Standing, view: &impl CursorView) -> Self {
        let mut inbox = Inbox::default();
        inbox.begin(&standing, &view.index().floors(view.mark_delete()));
        Self { own, standing, tellers: BTreeMap::new(), inbox }
    }

    pub(crate) fn own(&self) -> RegionId {
        self.own
    }

    pub fn standing(&self) -> &Standing {
        &self.standing
    }

    /// What the subscription keeps when this region moves it to just behind a place.
    pub fn moved_here(&self, to: Position, index: &NameIndex) -> Standing {
        let base = index.floors(to);
        Standing { epoch: self.standing.epoch.after(self.own), start: base.clone(), base }
    }

    /// The cursor was moved and keeps this now: everything told before is void.
    pub fn begin(&mut self, now: Mono, standing: Standing, view: &impl CursorView) {
        self.inbox.begin(&standing, &view.index().floors(view.mark_delete()));
        self.standing = standing;
        self.tellers.values_mut().filter(|teller| !teller.is_silent()).for_each(|teller| teller.begin(now));
    }

    // ---- telling ----

    /// There is a (new) link to a region …
    pub fn link_up(&mut self, now: Mono, region: R) {
        self.tellers.entry(region).or_default().begin(now);
    }

    /// … or none any more.
    pub fn link_down(&mut self, region: &R) {
        self.tellers.remove(region);
    }

    /// Whether anybody has to hear of new acknowledgements.
    pub fn is_telling(&self) -> bool {
        self.tellers.values().any(Teller::is_telling)
    }

    /// Whether a region hears of new acknowledgements at once.
    pub fn tells(&self, region: &R) -> bool {
        self.tellers.get(region).is_some_and(Teller::is_telling)
    }

    /// Whether every region that there is a link to has heard everything.
    pub fn is_heard(&self) -> bool {
        self.tellers.values().all(Teller::is_heard)
    }

    /// Whether this region has heard everything.
    pub fn is_heard_by(&self, region: &R) -> bool {
        self.tellers.get(region).is_some_and(Teller::is_heard)
    }

    /// Whether this region has everything that was acknowledged when its link opened.
    pub fn is_synced_with(&self, region: &R) -> bool {
        self.tellers.get(region).is_some_and(Teller::is_synced)
    }

    /// Clients of this region acknowledged these places, durably.
    pub fn add(&mut self, now: Mono, places: &Acked, index: &NameIndex) {
        if !self.is_telling() {
            return;
        }
        let named = self.after_start(index.names(places));
        self.tellers.values_mut().for_each(|teller| teller.add(now, &named));
    }

    /// I1
    fn after_start(&self, mut named: Acked) -> Acked {
        for start in &self.standing.start {
            named.take_up_to(start.ledger.region(), *start);
        }
        named
    }

    /// Everything that is acknowledged here and above the floors of another region, but for what this region published up to the
    /// mark-delete: that goes into every frame as one position. Beyond the mark-delete, only what is in `page`.
    pub(crate) fn lacking(&self, floors: &[Position], page: Range<Position>, view: &impl CursorView) -> Acked {
        let (mark_delete, mut named) = (view.mark_delete(), view.index().names(&view.beyond(page)));
        if mark_delete.ledger.region() == self.own {
            named.insert(mark_delete.ledger, mark_delete.entry.0.max(0), mark_delete.entry.0); // So that a frame goes out.
        }
        for floor in floors {
            named.take_up_to(floor.ledger.region(), *floor);
        }
        named.merge(&view.index().names_up_to(mark_delete, floors));
        self.after_start(named)
    }

    /// The answer of a region.
    pub fn handle_heard(&mut self, now: Mono, from: &R, heard: &Heard, view: &impl CursorView) {
        let Some(teller) = self.tellers.get_mut(from) else { return };
        match heard.epoch.cmp(&self.standing.epoch) {
            Ordering::Less => (), // It is being moved there, and answers again then.
            Ordering::Greater => teller.handle_outrun(now),
            Ordering::Equal => {
                if teller.handle_heard(heard.number, heard.floors.is_some()) {
                    let floors = heard.floors.clone().unwrap_or_default();
                    self.add_page(now, from, CatchUp { floors, from: Position::EARLIEST }, view);
                }
            }
        }
    }

    /// Queues the next page of what a region lacks. Acknowledgements that arrive meanwhile are sent as they arrive, and those that
    /// the mark-delete passes are covered by every page.
    fn add_page(&mut self, now: Mono, region: &R, CatchUp { floors, from }: CatchUp, view: &impl CursorView) {
        let end = view.page_end(from, PAGE_PIECES);
        let lacking = self.lacking(&floors, from..end, view);
        if let Some(teller) = self.tellers.get_mut(region) {
            teller.add_page(now, &lacking, (end < Position::LATEST).then_some(CatchUp { floors, from: end }));
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.tellers.values().fold(None, |next, teller| earliest(next, teller.next_deadline()))
    }

    /// What this region published and has acknowledged without a gap: after the first entry up to the second (I1).
    pub(crate) fn own_up_to(&self, view: &impl CursorView) -> Option<(Position, Position)> {
        let up_to = Some(view.mark_delete()).filter(|at| at.ledger.region() == self.own && at.entry.0 >= 0);
        up_to.map(|up_to| (floor_of(&self.standing.start, self.own), up_to))
    }

    /// What is to be said now, and to whom.
    pub fn speak(&mut self, now: Mono, subscription: &str, view: &impl CursorView) -> Vec<(R, Told)> {
        let mut said = Vec::new();
        if self.next_deadline().is_none_or(|at| at > now) {
            return said;
        }
        let due = |(region, teller): (&R, &mut Teller)| teller.take_due_page(now).map(|page| (region.clone(), page));
        for (region, page) in self.tellers.iter_mut().filter_map(due).collect::<Vec<_>>() {
            self.add_page(now, &region, page, view);
        }
        let up_to = self.own_up_to(view);
        for (region, teller) in &mut self.tellers {
            while let Some(step) = teller.step(now) {
                let (subscription, standing) = (subscription.to_owned(), self.standing.clone());
                let told =
                    Told { subscription, standing, number: step.number, asks: step.asks, up_to, acked: step.acked };
                said.push((region.clone(), told));
            }
        }
        said
    }

    // ---- hearing ----

    /// Another region tells what is acknowledged there.
    pub fn handle_told(&mut self, told: &Told, view: &impl CursorView) -> Verdict {
        let heard = |floors| Heard {
            subscription: told.subscription.clone(),
            epoch: self.standing.epoch,
            number: told.number,
            floors,
        };
        match told.standing.epoch.cmp(&self.standing.epoch) {
            Ordering::Less => Verdict::Answer(heard(None)),
            Ordering::Greater => {
                let first = first_after(&told.standing.base, view);
                Verdict::Move { standing: told.standing.clone(), first } // I2
            }
            Ordering::Equal if self.inbox.take(&told.acked) => {
                let floors = view.index().floors(view.mark_delete());
                if let Some(up_to) = told.up_to {
                    self.inbox.pass(up_to, &floors);
                }
                Verdict::Answer(heard(told.asks.then_some(floors)))
            }
            Ordering::Equal => Verdict::Nothing,
        }
    }

    /// Whether something was told that is not taken over yet.
    pub fn has_mail(&self) -> bool {
        !self.inbox.is_empty()
    }

    /// Takes out the places that count as acknowledged from now on.
    pub fn take_ready(&mut self, view: &impl CursorView) -> Acked {
        self.inbox.take_ready(self.own, view)
    }

    /// What was taken out could not be applied now.
    pub fn put_back(&mut self, places: &Acked, index: &NameIndex) {
        self.inbox.put_back(&index.names(places));
    }
}
