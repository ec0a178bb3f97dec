//! Final verification: reads the whole closed ledger back.

use super::plan::READER;
use super::{Bookies, LEDGER, LIVENESS_US, Violation, World};
use crate::{LedgerEffect, LedgerReader, ReaderEvent, ReaderOptions, RequestIds};
use base::{Effects, EntryId, NodeId, Now, OwnerId};
use std::time::Duration;

impl<B: Bookies> World<B> {
    /// Reads the ledger once per preferred bookie.
    pub(super) fn read_back(&mut self) -> Result<(), Violation> {
        let left = self.plan.nodes().filter(|node| !self.lost.contains(node));
        let preferred: Vec<_> = [None].into_iter().chain(left.map(Some)).collect();
        (1..).zip(preferred).try_for_each(|(reader, prefer)| self.read_all(reader, prefer))
    }

    fn read_all(&mut self, reader: u32, prefer: Option<NodeId>) -> Result<(), Violation> {
        let read_timeout = Duration::from_millis(20);
        let speculate_after = Duration::from_micros(200);
        let options = ReaderOptions { read_timeout, speculate_after, reads_max: 1, prefer };
        let ids = RequestIds::new(OwnerId(u64::try_from(READER).unwrap()), reader);
        let metadata = self.store.current.metadata.clone();
        self.read_next = EntryId(0);
        self.reader = Some(LedgerReader::new(ids, LEDGER, metadata, options));
        let Some(end) = self.store.closed_at() else { return Err("liveness: not closed".to_owned()) };
        let give_up = self.now + LIVENESS_US;
        self.read_more()?;
        while self.read_next <= end {
            self.step(give_up)?;
        }
        if self.read_next.0 < i64::try_from(self.checker.confirmed()).unwrap() {
            return Err("C3: a confirmed entry was not read back".to_owned());
        }
        Ok(())
    }

    fn read_more(&mut self) -> Result<(), Violation> {
        let from = self.read_next;
        let entries = self.plan.rng.range(1, 9);
        let bytes = self.plan.rng.range(1, 300);
        let entries = u32::try_from(entries).unwrap();
        let bytes = u32::try_from(bytes).unwrap();
        self.with_reader(|reader, now, fx| {
            if from <= reader.metadata().closed().unwrap().0 {
                reader.read(now, from, entries, bytes, fx).unwrap();
            }
        })
    }

    pub(super) fn with_reader(
        &mut self,
        act: impl FnOnce(&mut LedgerReader, Now, &mut Effects<LedgerEffect<ReaderEvent>>),
    ) -> Result<(), Violation> {
        let mut fx = Effects::new();
        let now = self.now();
        let Some(reader) = &mut self.reader else { return Ok(()) };
        act(reader, now, &mut fx);
        let deadline = reader.next_deadline();
        self.schedule_tick(READER, deadline)?;
        for event in self.execute(READER, fx)? {
            let ReaderEvent::ReadDone { result, .. } = event;
            for (entry, data) in result.map_err(|error| format!("C4: {error}"))? {
                if entry != self.read_next {
                    return Err(format!("LedgerReader I1: {entry} read instead of {}", self.read_next));
                }
                self.checker.check_read(entry, &data)?;
                self.read_next = entry.next();
            }
            self.read_more()?;
        }
        Ok(())
    }
}
