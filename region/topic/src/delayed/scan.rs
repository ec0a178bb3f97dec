//! Follows the log and adds its delayed entries to the index, so that stats and listings do not depend on any consumer.
//!
//! A new index starts after the slowest subscription's mark-delete, which covers a backlog from before the index existed.
//!
//! **Invariants**
//! - I1  the scan stops at the stable position and ignores aborted entries.

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::requests::{ReadResult, Requester};
use base::{Mono, Position};
use entry::EntryView;
use managed::{Read, ReadId};
use std::time::Duration;
use storage_index::delay::DelayStore;

const READ_ENTRIES: u32 = 1024;
const READ_BYTES: u64 = 1 << 20;
const RETRY: Duration = Duration::from_secs(1);

/// The reader of the log.
#[derive(Debug, Default)]
pub(super) struct Scanner {
    reading: Option<ReadId>,
    /// It has yielded, or waits after a failure.
    resume_at: Option<Mono>,
}

/// The last position that the scan may reach now (I1).
pub(super) fn scan_end(log: &TopicLog) -> Position {
    log.stable_position().min(log.chain().last_confirmed())
}

impl Scanner {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.resume_at
    }

    pub(super) fn on_deadline(&mut self, now: Mono) {
        self.resume_at.take_if(|at| *at <= now);
    }

    pub(super) fn awaits(&self, read: ReadId) -> bool {
        self.reading == Some(read)
    }

    /// Scans one slice of the log; false if it could not or need not.
    pub(super) fn advance(&mut self, store: &mut DelayStore, path: &mut DataPath, env: &mut TopicEnv<'_>) -> bool {
        let end = scan_end(&path.log);
        let log = &mut path.log;
        let is_waiting = self.reading.is_some() || self.resume_at.is_some() || log.delays().is_loading();
        if store.scanned >= end || is_waiting {
            return false;
        }
        if store.scanned == Position::EARLIEST {
            store.scanned = path.subs.slowest_mark(log).map_or(Position::EARLIEST, |(mark, _)| mark.min(end));
        }
        if log.delays().is_full() {
            self.resume_at = Some(env.now.mono + RETRY);
            return false;
        }
        let from = log.delays().held().next_absent(log.chain().next(store.scanned));
        store.scanned = store.scanned.max(from.previous().min(end));
        if store.scanned < end {
            match log.read(Requester::Delayed, env.now, from, READ_ENTRIES, READ_BYTES) {
                Read::Ready(entries) => self.handle_read(Ok(entries), store, log, env),
                Read::Pending(read) => self.reading = Some(read),
                Read::AtTail => store.scanned = end,
                Read::Busy => self.resume_at = Some(env.now.mono + RETRY),
            }
        }
        true
    }

    pub(super) fn handle_read(
        &mut self,
        result: ReadResult,
        store: &mut DelayStore,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        self.reading = None;
        let Ok(entries) = result else { return self.resume_at = Some(env.now.mono + RETRY) };
        let end = scan_end(log);
        let now_ms = env.now.wall_ms;
        for entry in &entries {
            store.scanned = store.scanned.max(entry.position.min(end));
            if entry.position > end {
                break;
            }
            let deliver_at_ms = EntryView::of(&entry.data).ok().and_then(|view| view.deliver_at_ms);
            let due_ms = log.delays().due_ms(entry.position, deliver_at_ms);
            if due_ms > now_ms && !log.is_aborted(entry.position) {
                log.with_delays(|index, _| index.hold(entry.position, due_ms, now_ms));
            }
        }
        env.out.work.add(entries.len() as u64);
        self.resume_at = (store.scanned < end).then_some(env.now.mono);
    }
}
