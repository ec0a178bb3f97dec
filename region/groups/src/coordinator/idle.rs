//! The work on groups whose offsets may be only in the log (ADR 0073).
//!
//! Every group keeps its [`super::Slot`] in memory, but its offsets are paged. A request waits until they are fetched. A *survey* reads all
//! offsets in slices. The first one after a load counts them into the slots, and later ones compute the [`Floors`] for trimming.
//!
//! **Invariants**
//! - I1  a request for one group never waits for a survey. Until the first one is complete, it counts that group itself.
//! - I2  a group expires only after its offsets are counted, because they tell when it was last used.
//! - I3  floors are used only while they cover every commit so far.
//!
//! **Tests**  `idle_tests.rs`; the random tests run half of their seeds without a budget.

use super::floors::Floors;
use super::{Coordinator, DUE_BYTES_MAX, inspect};
use crate::Catalog;
use crate::offsets::row_bytes;
use crate::rows::{self, OffsetRow};
use api::group::GroupOp;
use api::group_admin::Selection;
use base::{Mono, Now};
use std::collections::BTreeSet;
use std::time::Duration;
use table::CorruptEntry;

const SLICE_ROWS: usize = if cfg!(test) { 8 } else { 4_000 };
const SLICE_PAUSE: Duration = Duration::from_millis(1);
/// A survey for the floors is followed by a pause that is this many times as long, and at least the minimum.
const SURVEY_PAUSE_FACTOR: u32 = 10;
const SURVEY_PAUSE_MIN: Duration = Duration::from_secs(1);
/// Expired groups whose offsets are fetched together.
const EXPIRING_AT_ONCE_MAX: usize = 32;

#[derive(Debug)]
struct Survey {
    /// The key at which it continues.
    from: Vec<u8>,
    /// `None` in the first survey, which counts.
    floors: Option<Floors>,
    started: Mono,
    /// The time of its next slice; `None` while that waits for the log.
    slice_at: Option<Mono>,
}

impl Survey {
    fn new(floors: Option<Floors>, now: Mono) -> Self {
        Self { from: Vec::new(), floors, started: now, slice_at: Some(now) }
    }
}

#[derive(Debug)]
pub(super) struct IdleGroups {
    survey: Option<Survey>,
    /// The earliest start of the next survey.
    survey_at: Mono,
    /// Of the last complete survey.
    floors: Option<Floors>,
    /// The groups that the floors have yet to include again (I3).
    changed: BTreeSet<String>,
    /// Idle groups whose timer has fired, and when to continue with them.
    expiring: BTreeSet<String>,
    expire_at: Option<Mono>,
    /// The groups that are not counted yet were in use at this time, in Unix milliseconds.
    pub used_ms_min: u64,
}

impl IdleGroups {
    pub(super) fn new(now: Mono) -> Self {
        Self {
            survey: Some(Survey::new(None, now)),
            survey_at: now,
            floors: None,
            changed: BTreeSet::new(),
            expiring: BTreeSet::new(),
            expire_at: None,
            used_ms_min: 0,
        }
    }

    /// Whether every group has a slot with the size of its offsets.
    pub(super) fn are_counted(&self) -> bool {
        self.survey.as_ref().is_none_or(|survey| survey.floors.is_some())
    }

    fn all_floors(&self) -> impl Iterator<Item = &Floors> {
        self.floors.iter().chain(self.survey.iter().flat_map(|survey| &survey.floors))
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.all_floors().map(Floors::memory_bytes).sum()
    }

    /// The group has new offsets, or another protocol type.
    pub(super) fn record_change(&mut self, name: &str) {
        if self.all_floors().next().is_some() {
            self.changed.insert(name.to_owned());
        }
    }

    pub(super) fn add_expiring(&mut self, name: String) {
        self.expiring.insert(name);
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        base::earliest(self.survey.as_ref().and_then(|survey| survey.slice_at), self.expire_at)
    }
}

impl Coordinator {
    /// Whether a request can be handled now. If not, it waits until [`Self::advance`] returns true.
    pub fn fetch(&mut self, name: &str, op: &GroupOp, catalog: &dyn Catalog, now: Now) -> bool {
        match op {
            GroupOp::Commit { .. } | GroupOp::FetchOffsets { .. } | GroupOp::DeleteOffsets(_) | GroupOp::Delete => {
                self.fetch_group(name, now)
            }
            GroupOp::Inspect(Selection::One(name)) => self.fetch_group(name, now),
            GroupOp::Inspect(selection) if self.idle.are_counted() => {
                let names = self.table.has_pages().then(|| inspect::select_groups(self, selection, catalog, now).0);
                self.fetch_groups(names.iter().flatten().map(String::as_str), now)
            }
            GroupOp::Inspect(_) | GroupOp::List => self.idle.are_counted(),
            // The others need to know only whether the group exists.
            _ => self.idle.are_counted() || self.groups.contains_key(name) || self.fetch_group(name, now),
        }
    }

    /// Whether the group's offsets can be read and changed now. If not, they are requested.
    pub(super) fn fetch_group(&mut self, name: &str, now: Now) -> bool {
        let is_fetched = self.table.fetch_prefix(&rows::key(rows::OFFSETS, name));
        if is_fetched && !self.idle.are_counted() {
            // A row that cannot be read counts as absent, as it does in a request.
            _ = self.count_offsets(name, now); // I1
        }
        is_fetched
    }

    /// Like [`Self::fetch_group`]. It requests all missing offsets at once.
    pub(super) fn fetch_groups<'a>(&mut self, names: impl Iterator<Item = &'a str>, now: Now) -> bool {
        if !self.table.has_pages() {
            return true;
        }
        let names: BTreeSet<&str> = names.collect();
        let prefixes: Vec<_> = names.iter().map(|name| rows::key(rows::OFFSETS, name)).collect();
        self.table.fetch_prefixes(&prefixes) && names.iter().all(|name| self.fetch_group(name, now))
    }

    fn count_offsets(&mut self, name: &str, now: Now) -> Result<(), CorruptEntry> {
        let (mut slot, _) = self.take(name, now);
        let mut result = Ok(());
        slot.offset_bytes = 0;
        for (key, value) in self.table.rows(&rows::key(rows::OFFSETS, name)) {
            slot.offset_bytes += row_bytes(key, value);
            let Some(row) = OffsetRow::decode(value) else {
                result = Err(CorruptEntry);
                continue;
            };
            slot.group.used_ms = slot.group.used_ms.max(row.committed_ms).max(self.idle.used_ms_min);
            slot.extend_retention(row.committed.retention_ms);
        }
        self.keep(name.to_owned(), slot, now);
        result
    }

    /// Continues the work that is due or has waited for pages. True if the requests that wait must be tried again.
    ///
    /// The host calls it after every input, before the table evicts.
    pub fn advance(&mut self, now: Now) -> bool {
        let is_new_round = self.table.begin_round();
        let were_counted = self.idle.are_counted();
        let is_due = |survey: &Survey| is_new_round || survey.slice_at.is_some_and(|at| at <= now.mono);
        if self.idle.survey.as_ref().is_some_and(is_due) {
            // Requests treat a row that cannot be read as absent.
            _ = self.survey(SLICE_ROWS, now);
        }
        self.add_changed_to_floors();
        self.expire(now);
        is_new_round || were_counted != self.idle.are_counted()
    }

    /// Continues the running survey for about this many rows.
    ///
    /// # Errors
    /// A row cannot be read. The survey has skipped it.
    pub(super) fn survey(&mut self, mut room: usize, now: Now) -> Result<(), CorruptEntry> {
        let Some(mut survey) = self.idle.survey.take() else { return Ok(()) };
        let mut result = Ok(());
        survey.slice_at = None;
        while let Some(scanned) = self.table.scan(rows::OFFSETS, &survey.from, 1) {
            if room == 0 {
                survey.slice_at = Some(now.mono + SLICE_PAUSE);
                break;
            }
            room -= 1;
            let Some(name) = scanned.rows.first().and_then(|(key, _)| rows::group_of(key)) else {
                if !scanned.rows.is_empty() {
                    result = Err(CorruptEntry);
                }
                let Some(next) = scanned.next else {
                    self.finish_survey(survey, now.mono);
                    return result;
                };
                survey.from = next;
                continue;
            };

            survey.from = rows::key(rows::OFFSETS, name);
            if !self.table.fetch_prefix(&survey.from) {
                break;
            }
            room = room.saturating_sub(self.table.rows(&survey.from).count());
            match &mut survey.floors {
                Some(floors) => self.add_to_floors(name, [floors]),
                None => result = self.count_offsets(name, now).and(result),
            }
            survey.from = rows::key_after(&survey.from);
        }
        self.idle.survey = Some(survey);
        result
    }

    fn finish_survey(&mut self, survey: Survey, now: Mono) {
        if survey.floors.is_some() {
            self.idle.floors = survey.floors;
            self.idle.survey_at = now + (SURVEY_PAUSE_FACTOR * now.since(survey.started)).max(SURVEY_PAUSE_MIN);
        }
    }

    fn add_to_floors<'a>(&self, name: &str, all_floors: impl IntoIterator<Item = &'a mut Floors>) {
        let prefix = rows::key(rows::OFFSETS, name);
        let decode = |(key, value)| rows::partition_of(key).zip(OffsetRow::decode(value));
        let offsets: Vec<_> = self.table.rows(&prefix).filter_map(decode).collect();
        let is_subscribed = self.groups.get(name).is_some_and(|slot| slot.group.protocol_type == "consumer");
        for floors in all_floors {
            floors.add_group(&offsets, is_subscribed);
        }
    }

    fn add_changed_to_floors(&mut self) {
        if self.idle.changed.is_empty() {
            return;
        }
        let mut complete = self.idle.floors.take();
        let mut survey = self.idle.survey.take();
        for name in std::mem::take(&mut self.idle.changed) {
            if self.table.fetch_prefix(&rows::key(rows::OFFSETS, &name)) {
                let growing = survey.iter_mut().flat_map(|survey| &mut survey.floors);
                self.add_to_floors(&name, complete.iter_mut().chain(growing));
            } else {
                self.idle.changed.insert(name);
            }
        }
        self.idle.floors = complete;
        self.idle.survey = survey;
    }

    /// `None` until a survey has computed them. The call also starts the next survey if that is due.
    pub(super) fn floors(&mut self, now: Mono) -> Option<&Floors> {
        if self.idle.survey.is_none() && self.idle.survey_at <= now {
            self.idle.survey = Some(Survey::new(Some(Floors::default()), now));
        }
        self.add_changed_to_floors();
        self.idle.floors.as_ref().filter(|_| self.idle.changed.is_empty()) // I3
    }

    /// Deletes a few of the groups whose timer has fired, or sets their timer again.
    fn expire(&mut self, now: Now) {
        self.idle.expire_at = None;
        if !self.idle.are_counted() {
            return; // I2
        }
        let mut bytes = 0;
        for name in self.idle.expiring.iter().take(EXPIRING_AT_ONCE_MAX).cloned().collect::<Vec<_>>() {
            // Other regions are told each offset that is deleted.
            let needs_offsets = self.groups.get(&name).is_some_and(|slot| slot.time_left(now) == Some(Duration::ZERO));
            if bytes < DUE_BYTES_MAX && (!needs_offsets || self.fetch_group(&name, now)) {
                self.idle.expiring.remove(&name);
                self.idle.expire_at = self.idle.expiring.first().map(|_| now.mono + SLICE_PAUSE);
                bytes += self.handle_timer(name, now);
            }
        }
    }
}
