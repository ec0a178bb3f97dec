//! Moves entries between memory and pages.
//!
//! **Invariants**
//! - I1  only entries that a checkpoint has committed are paged out, and they keep their ids and those of their bodies.
//! - I2  one update replaces the rows of entries with that of their run, or the reverse. So after any crash an entry is in exactly
//!   one of the two places.
//! - I3  a body counts in at most one page, however many have a copy of it. One run of that page is charged for it.

use super::{Body, Entry, OVERHEAD_BYTES, Queues};
use crate::limits::{Budget, MESSAGE_BYTES_MAX};
use crate::mapping::Publication;
use crate::pages::{PageRecord, RUNS_PER_PAGE, Run, page_of};
use crate::rows::{self, Table};
use serde::{Deserialize, Serialize};
use service::{Change, Env};
use std::collections::{BTreeMap, BTreeSet};

/// A page takes no further body once it has this many entries.
const PAGE_ENTRIES: usize = 2048;
/// A body shares its page with the entries of other queues: one for this many of its bytes, within the bounds below. Further
/// entries get a copy of it in another page.
const BYTES_PER_SHARER: usize = 32;
const SHARERS_MIN: usize = 32;
const SHARERS_MAX: usize = 1024;
const _: () = assert!(PAGE_ENTRIES + SHARERS_MAX < RUNS_PER_PAGE as usize);
/// The steps to move one entry.
const ENTRY_STEPS: usize = 4;
/// This many small runs of one queue are merged.
const MERGED_RUNS_MIN: usize = 8;

/// The value of a page.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct PageContent {
    /// By id, each with its publish time.
    bodies: BTreeMap<u64, (Publication, Option<u64>)>,
    /// The entries of each run, with their ids.
    runs: Vec<Vec<(u64, Entry)>>,
    /// The bodies that are charged elsewhere (I3). They follow the other fields, unless there are none.
    #[serde(skip)]
    copies: BTreeSet<u64>,
}

impl PageContent {
    fn encode(&self) -> Vec<u8> {
        if self.copies.is_empty() { rows::encode(self) } else { rows::encode(&(self, &self.copies)) }
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (content, rest) = postcard::take_from_bytes(bytes).ok()?;
        let copies = if rest.is_empty() { BTreeSet::new() } else { rows::decode(rest)? };
        Some(Self { copies, ..content })
    }

    fn median_expiry_ms(&self) -> Option<u64> {
        let mut times: Vec<u64> = self.bodies.values().filter_map(|(message, _)| message.expires_at_ms).collect();
        times.sort_unstable();
        times.get(times.len().saturating_sub(1) / 2).copied()
    }
}

/// The entries of a new page, by holder.
type Selection = BTreeMap<u64, BTreeSet<u64>>;

impl Queues {
    /// I1. A borrowed entry stays, because its removal is reported to the lender.
    fn get_pageable(&self, id: u64) -> Option<(&Entry, &Body)> {
        self.get(id).filter(|(entry, _)| entry.is_durable && id < self.saved_below && !self.watched.contains_key(&id))
    }

    /// The holder of a pageable entry that waits in an offline queue.
    fn offline_holder_of(&self, id: u64) -> Option<u64> {
        let holder = self.get_pageable(id)?.0.holder;
        self.queue(holder).filter(|queue| queue.is_offline() && queue.waiting.contains(&id)).map(|_| holder)
    }

    /// The oldest waiting entries of a holder, and those of other holders with the same bodies.
    fn select_waiting(&self, holder: u64, page_bytes: usize, budget: &mut Budget) -> Selection {
        let mut selection = Selection::new();
        let mut bytes = 0;
        let mut entries = 0;
        for &id in self.queue(holder).into_iter().flat_map(|queue| &queue.waiting) {
            budget.spend(1);
            let Some((entry, body)) = self.get_pageable(id) else { continue };
            bytes += entry.bytes() + body.bytes();
            if entries >= PAGE_ENTRIES || (entries > 0 && bytes > page_bytes) {
                break;
            }
            let sharers = (body.bytes() / BYTES_PER_SHARER).clamp(SHARERS_MIN, SHARERS_MAX);
            for &shared in body.entries.iter().take(sharers).chain([&id]) {
                budget.spend(1);
                if let Some(holder) = self.offline_holder_of(shared) {
                    entries += usize::from(selection.entry(holder).or_default().insert(shared));
                }
            }
        }
        selection
    }

    /// Pages out some waiting entries of an offline holder. Returns false if it has none that can be.
    pub(crate) fn page_out_waiting(
        &mut self,
        holder: u64,
        page_bytes: usize,
        budget: &mut Budget,
        env: &mut dyn Env,
    ) -> bool {
        let selection = self.select_waiting(holder, page_bytes, budget);
        if selection.is_empty() {
            return false;
        }
        self.write_page(holder, &selection, false, budget, env);
        self.merge_small_runs(holder, page_bytes);
        true
    }

    /// Pages out the entries in the window of an offline session, and returns their ids.
    pub(crate) fn page_out_window(&mut self, session: u64, budget: &mut Budget, env: &mut dyn Env) -> BTreeSet<u64> {
        let mut ids = BTreeSet::new();
        let mut bytes = 0;
        let queue = self.queue(session).filter(|queue| queue.paged.window.is_none());
        for &id in queue.into_iter().flat_map(|queue| &queue.taken) {
            let Some((_, body)) = self.get_pageable(id).filter(|(entry, _)| entry.slot.is_some()) else { continue };
            bytes += body.bytes();
            if bytes > MESSAGE_BYTES_MAX {
                break;
            }
            ids.insert(id);
        }
        if !ids.is_empty() {
            self.write_page(session, &Selection::from([(session, ids.clone())]), true, budget, env);
        }
        ids
    }

    /// `owner` has an entry for each of the bodies.
    fn write_page(
        &mut self,
        owner: u64,
        selection: &Selection,
        is_window: bool,
        budget: &mut Budget,
        env: &mut dyn Env,
    ) {
        let mut content = PageContent::default();
        let mut runs = Vec::new();
        for (&holder, ids) in selection {
            budget.spend(ids.len() * ENTRY_STEPS);
            runs.push(self.move_to_page(holder, ids, is_window, &mut content));
        }
        // The bodies that are still in memory are charged there.
        content.copies.extend(content.bodies.keys().filter(|id| self.has_body(**id)));
        let originals = content.bodies.iter().filter(|(id, _)| !content.copies.contains(id));
        let body_bytes: usize = originals.map(|(_, (message, _))| OVERHEAD_BYTES + message.size()).sum();
        let repack_at_ms = content.median_expiry_ms().filter(|_| !is_window);
        let mut record = PageRecord { bytes: 0, repack_at_ms };
        if let Some(run) = runs.iter_mut().find(|run| run.holder == owner) {
            run.charged_bytes += body_bytes;
            record.bytes = run.bytes;
        }

        let page = new_page_id(env);
        let value = content.encode();
        budget.spend_on_bytes(value.len());
        env.write_page(page, &value);
        let mut puts = vec![(Table::Pages.key(page), rows::encode(&record))];
        for (index, run) in runs.into_iter().enumerate() {
            let id = page + index as u64;
            puts.push((Table::Runs.key(id), rows::encode(&run)));
            self.insert_run(id, run, record);
        }
        let removals: Vec<_> = selection.values().flatten().map(|id| Table::Entries.key(*id)).collect();
        replace_rows(&removals, &puts, env);
    }

    /// Takes entries out of memory and adds them as a run, which is charged only for the entries themselves.
    fn move_to_page(&mut self, holder: u64, ids: &BTreeSet<u64>, is_window: bool, content: &mut PageContent) -> Run {
        let mut run = Run {
            holder,
            is_window,
            first: ids.first().copied().unwrap_or_default(),
            id_shift: 0,
            entries: ids.len(),
            bytes: 0,
            charged_bytes: 0,
            oldest_publish_time_ms: None,
        };
        let mut entries = Vec::new();
        for &id in ids {
            if let Some(queue) = self.holders.get_mut(holder) {
                queue.waiting.remove(&id);
            }
            self.changed.remove(&id);
            let Some(entry) = self.extract(id, false) else { continue };
            if let Some(body) = self.bodies.get(&entry.body) {
                run.bytes += entry.bytes() + body.bytes();
                run.oldest_publish_time_ms = run.oldest_publish_time_ms.or(body.publish_time_ms);
                content.bodies.entry(entry.body).or_insert_with(|| (body.publication.clone(), body.publish_time_ms));
                content.copies.extend(body.is_copy.then_some(entry.body));
            }
            run.charged_bytes += entry.bytes();
            self.release_body(entry.body);
            entries.push((id, entry));
        }
        content.runs.push(entries);
        run
    }

    /// Repacks the newest runs of a queue that grows slowly, so that their number follows its size and not its age. A run joins
    /// only if the newer ones are as large together, so a message is rewritten a logarithmic number of times.
    fn merge_small_runs(&mut self, holder: u64, page_bytes: usize) {
        let mut pages = Vec::new();
        let mut total = 0;
        for &id in self.queue(holder).into_iter().flat_map(|queue| queue.paged.runs.values().rev()) {
            let bytes = self.pages.run(id).map_or(0, |run| run.bytes);
            let is_shared = self.pages.runs_of(page_of(id)).nth(1).is_some();
            let is_larger = pages.len() >= MERGED_RUNS_MIN / 2 && bytes > total;
            if is_shared || is_larger || total + bytes > page_bytes {
                break;
            }
            total += bytes;
            pages.push(page_of(id));
        }
        if pages.len() >= MERGED_RUNS_MIN {
            pages.into_iter().for_each(|page| self.pages.repack(page));
        }
    }

    pub(crate) fn insert_run(&mut self, id: u64, run: Run, page: PageRecord) {
        self.holders.add_run(id, &run);
        self.pages.insert(id, run, page);
    }

    /// The caller removes the run's row, before the next checkpoint removes that of an empty page.
    fn remove_run(&mut self, id: u64) -> Option<Run> {
        let run = self.pages.remove(id)?;
        self.holders.remove_run(&run);
        if self.pages.size_of(page_of(id)).is_none() {
            self.obsolete_rows.push_back(Table::Pages.key(page_of(id)));
        }
        self.pass_on_charge(page_of(id), &run);
        Some(run)
    }

    /// Charges the largest remaining run of a page for the bodies that a removed run was charged for (I3).
    fn pass_on_charge(&mut self, page: u64, removed: &Run) {
        let body_bytes = removed.charged_bytes.saturating_sub(removed.entries * OVERHEAD_BYTES);
        if body_bytes == 0 {
            return;
        }
        let remaining = self.pages.runs_of(page).filter_map(|id| Some((id, *self.pages.run(id)?)));
        let open = remaining.filter(|(_, run)| self.queue(run.holder).is_some());
        let Some((id, mut run)) = open.max_by_key(|(_, run)| run.bytes) else { return };
        self.holders.remove_run(&run);
        run.charged_bytes = run.bytes.min(run.charged_bytes + body_bytes);
        self.holders.add_run(id, &run);
        self.pages.set_charge(id, run.charged_bytes);
        self.changed_runs.insert(id);
    }

    /// Removes a run without reading it, and returns the number of its entries.
    pub(crate) fn discard_run(&mut self, id: u64) -> u64 {
        self.obsolete_rows.push_back(Table::Runs.key(id));
        self.remove_run(id).map_or(0, |run| run.entries as u64)
    }

    /// Returns the entries of a run to memory, except those that have expired while waiting. Returns the ids of those in flight.
    pub(crate) fn page_in(
        &mut self,
        id: u64,
        content: &PageContent,
        budget: &mut Budget,
        env: &mut dyn Env,
    ) -> Vec<u64> {
        let mut in_flight = Vec::new();
        let Some(Run { holder, is_window, id_shift, .. }) = self.remove_run(id) else { return in_flight };
        let mut puts = Vec::new();
        let now_ms = env.now().wall_ms;
        let is_page_in_use = self.pages.runs_of(page_of(id)).next().is_some();
        for (paged_id, paged) in content.runs.get((id - page_of(id)) as usize).into_iter().flatten() {
            budget.spend(ENTRY_STEPS);
            let Some((publication, publish_time_ms)) = content.bodies.get(&paged.body) else { continue };
            if !is_window && publication.expires_at_ms.is_some_and(|at| at <= now_ms) {
                self.count_expired(holder);
                continue;
            }
            let entry_id = paged_id + id_shift;
            let entry = Entry { holder, body: paged.body + id_shift, ..paged.clone() };
            let has_original = self.bodies.get(&entry.body).is_some_and(|body| !body.is_copy);
            let body = self.bodies.entry(entry.body).or_insert_with(|| Body::new(publication.clone()));
            body.is_copy = !has_original && (is_page_in_use || content.copies.contains(&paged.body));
            body.publish_time_ms = *publish_time_ms;
            self.reserved_bytes -= body.end_reservation();
            body.store(entry.body, budget, env);
            self.holders.count_loaded(holder, entry.bytes() + body.bytes());
            puts.push((Table::Entries.key(entry_id), rows::encode(&entry)));
            self.insert(entry_id, entry, is_window);
            in_flight.extend(is_window.then_some(entry_id));
        }
        replace_rows(&[Table::Runs.key(id)], &puts, env);
        in_flight
    }
}

fn new_page_id(env: &mut dyn Env) -> u64 {
    loop {
        let page = page_of(env.random());
        if env.get(&Table::Pages.key(page)).is_none() {
            return page;
        }
    }
}

/// I2
fn replace_rows(removals: &[[u8; 9]], puts: &[([u8; 9], Vec<u8>)], env: &mut dyn Env) {
    let removals = removals.iter().map(|key| Change::Remove(key));
    let changes: Vec<_> = removals.chain(puts.iter().map(|(key, value)| Change::Put(key, value))).collect();
    env.update(&changes);
}
