//! Records of each region's reported usage, for the checker.
//!
//! **Out of scope**  Checking (`check::usage`).

use super::{Phase, World};
use crate::check::check_usage;
use crate::queue::{SECOND, Time};
use std::collections::BTreeMap;

/// Time after quiescence within which double counting would show.
const COUNTED_AFTER: Time = 3 * SECOND;
/// Time after quiescence by which everything must be counted.
const COUNTED_WITHIN: Time = 60 * SECOND;

impl World {
    pub(super) fn record_usage(&mut self) {
        for (index, region) in self.regions.iter().enumerate() {
            let usage = region.usage();
            if self.history.usage.iter().rfind(|(own, _)| *own == index).is_none_or(|(_, last)| *last != usage) {
                self.history.usage.push((index, usage));
            }
        }
    }

    /// Starts the usage check. Skipped with a seeded bug, which must be caught by its effect on messages.
    pub(super) fn begin_counting(&mut self) {
        let since = self.now;
        let next = self.now + COUNTED_AFTER;
        // The history does not show what a deleted topic had stored.
        let is_over = self.injector.bug.is_some() || self.history.is_recovery || self.history.recreated.is_some();
        if is_over { super::phases::finish(self) } else { self.phase = Phase::Counting { since, next } }
    }

    pub(super) fn poll_usage(&mut self, since: Time) {
        record_freed(self);
        let regions = self.regions.iter().enumerate();
        let trimmed =
            regions.flat_map(|(index, region)| region.trimmed().map(move |(topic, end)| ((index, topic), end)));
        self.history.trimmed = Some(trimmed.collect());
        self.history.held_bytes = self.regions.iter().map(|region| region.held_bytes()).enumerate().collect();
        let mut found = Vec::new();
        check_usage(&self.history, &mut found);
        let is_over = found.is_empty() || self.now - since > COUNTED_WITHIN;
        if is_over {
            super::phases::finish(self)
        } else {
            self.phase = Phase::Counting { since, next: self.now + 2 * SECOND }
        }
    }
}

/// Tells the checker which ledgers were freed: they are not stored, and a seek does not bring them back.
pub(super) fn record_freed(world: &mut World) {
    let delivered: BTreeMap<_, _> = world.history.delivered.iter().map(|one| (one.position.ledger, &one.sub)).collect();
    let freed = delivered.into_iter().filter(|(ledger, sub)| world.regions[sub.region].is_freed(&sub.topic, *ledger));
    world.history.freed = freed.map(|(ledger, _)| ledger).collect();
}
