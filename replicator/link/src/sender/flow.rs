//! Data flow within one attempt: reading, sending or skipping, acks and rewinds.
//!
//! **Invariants** (numbered as in `sender`)
//! - I1  the cursor covers a forwarded entry only when the remote acknowledged it as durable, and a skipped one only when
//!   it covers everything before.
//! - I3  bytes in flight ≤ min(window, credit), or one entry alone.

use super::alias::Aliases;
use super::window::WindowItem;
use super::{Fx, LinkSender, Phase};
use crate::{Forward, LinkEffect, LinkEntry, entry_cost};
use base::{Now, Position, RequestId};
use entry::EntryFormat;
use std::num::NonZeroU64;
use std::ops::ControlFlow;
use wire::region::RegionFrame;

/// Entries per read while scanning past skipped entries without an open link.
const SCAN_ENTRIES_MAX: u32 = 64;

/// The remote replica of this incarnation has made everything up to `position` durable.
#[derive(Clone, Copy)]
pub(super) struct Acknowledged {
    pub(super) incarnation: u64,
    pub(super) position: Position,
}

impl LinkSender {
    pub(super) fn handle_ack(&mut self, now: Now, acked: Acknowledged, fx: &mut Fx) {
        if acked.position > self.log_end() {
            return self.fail_protocol(now, "it acknowledged an entry that was never sent", fx);
        }
        self.advance_cursor(now, Some(acked));
    }

    /// The highest position that the remote can have received.
    fn log_end(&self) -> Position {
        self.reader.after().max(self.log.last_confirmed).max(self.last_sent)
    }

    pub(super) fn handle_rewind(&mut self, now: Now, watermark: Position, fx: &mut Fx) {
        // Seeded bug: the sender ignores `Rewind`.
        if base::seeded::is_active("Link(RewindIgnored)") {
            return;
        }
        self.stats.rewinds += 1;
        if Aliases::of(&self.durable).is_some_and(|aliases| aliases.may_be_unconfirmed(self.durable.mark_delete)) {
            return self.back_off(now); // The watermark may be an alias, which is not a readable position.
        }
        if watermark < self.acked() {
            // A late frame, or the remote lost acknowledged entries: the next `Opened` shows which.
            return self.back_off(now);
        }
        if watermark > self.log_end() {
            return self.fail_protocol(now, "it requested a rewind to an entry that was never sent", fx);
        }
        if watermark > self.reader.after() {
            return; // It refers to entries sent before the previous rewind, which are being resent anyway.
        }

        self.window.truncate_after(watermark);
        // The cursor may be past the watermark, over entries that are not forwarded.
        self.reader.seek(watermark.max(self.durable.mark_delete));
        self.last_sent = watermark;
        if self.rewinds_in_row > 0 {
            // Repeated rewind without progress: the remote has no room, so back off.
            self.pause_reading(now);
        }
        self.rewinds_in_row += 1;
    }

    pub(super) fn pause_reading(&mut self, now: Now) {
        let pause = self.backoff.next_pause(&self.options);
        self.reader.pause_until(now.mono + pause);
    }

    pub(super) fn take_entries(&mut self, entries: Vec<LinkEntry>, fx: &mut Fx) {
        for entry in entries {
            // A read may return an entry before the owner has called `handle_log` for it.
            self.log.last_confirmed = self.log.last_confirmed.max(entry.position);
            let taken = match entry.forward {
                Forward::Skip => self.take_skipped(&entry),
                Forward::Yes => self.take_forwarded(entry, fx),
            };
            if taken.is_break() {
                return;
            }
        }
    }

    pub(super) fn take_skipped(&mut self, entry: &LinkEntry) -> ControlFlow<()> {
        self.reader.advance(entry.position);
        self.window.push(WindowItem {
            position: entry.position,
            sent_as: entry.position,
            messages_end: entry.messages_end,
            published_ms: entry.published_ms,
            cost: None,
        });
        // Seeded bug: a skipped entry moves the cursor over unacknowledged ones.
        if base::seeded::is_active("Link(SkipPassesUnacked)") {
            self.durable.mark_delete = entry.position;
            self.unreported = true;
        }
        ControlFlow::Continue(())
    }

    /// Sends an entry, or returns `Break` if it must wait; it is then read again later.
    pub(super) fn take_forwarded(&mut self, entry: LinkEntry, fx: &mut Fx) -> ControlFlow<()> {
        let Phase::Streaming { .. } = self.phase else {
            self.reader.block(entry.published_ms);
            return ControlFlow::Break(());
        };

        // I7
        let format = EntryFormat::of_head(&entry.data.head);
        if !self.remote_formats.contains(format) {
            self.awaited_format = Some(format);
            self.reader.block(entry.published_ms);
            return ControlFlow::Break(());
        }
        self.awaited_format = None;

        let cost = entry_cost(&entry.data);
        let fits = self.window.has_room_for(cost, &self.options);
        // Seeded bug: the sender exceeds the window.
        if !fits && !base::seeded::is_active("Link(CreditIgnored)") {
            self.reader.wait_for_room(cost); // I3
            return ControlFlow::Break(());
        }

        let sent_as = match Aliases::of(&self.durable) {
            Some(aliases) => aliases.position_of(&entry, self.last_sent),
            None => entry.position,
        };
        assert!(sent_as > self.last_sent, "LinkSender I2: {sent_as} after {}", self.last_sent);
        // A link that has entries to send as soon as it reopens has kept them waiting.
        if self.is_reopened {
            self.is_reopened = false;
            self.record_delayed();
        }

        self.reader.advance(entry.position);
        self.window.push(WindowItem {
            position: entry.position,
            sent_as,
            messages_end: entry.messages_end,
            published_ms: entry.published_ms,
            cost: Some(cost),
        });
        self.stats.entries_sent += 1;
        fx.push(LinkEffect::Send(RegionFrame::Entry {
            link: self.current_link(),
            previous: self.last_sent,
            position: sent_as,
            data: entry.data,
        }));
        self.last_sent = sent_as;
        ControlFlow::Continue(())
    }

    /// Advances the cursor over acknowledged and skipped entries (I1).
    pub(super) fn advance_cursor(&mut self, now: Now, acked: Option<Acknowledged>) {
        let settled = self.window.pop_acked(acked.map(|acked| acked.position));
        let Some(last) = settled.last else { return };
        assert!(
            last.position > self.durable.mark_delete || base::seeded::is_active("Link(SkipPassesUnacked)"),
            "LinkSender I1: the cursor moves forward, {} to {}",
            self.durable.mark_delete,
            last.position
        );
        self.durable.mark_delete = self.durable.mark_delete.max(last.position);
        self.durable.messages_done = last.messages_end;
        self.backoff.restart_clock(now.mono);
        // The entries that still wait are no older than the last confirmed one.
        if let Some(since_ms) = self.behind_since_ms {
            self.behind_since_ms = NonZeroU64::new(since_ms.get().max(last.published_ms));
        }

        // Skipped entries move the cursor, but say nothing about the remote.
        debug_assert!(settled.last_sent.is_none() || acked.is_some(), "LinkSender I1: a sent entry needs an ack");
        if let Some(last_sent) = settled.last_sent
            && let Some(acked) = acked
        {
            self.durable.last_forwarded = Some(last_sent);
            self.durable.incarnation = Some(acked.incarnation);
            self.backoff.record_progress(now.mono);
            self.times.acked_ms = Some(now.wall_ms);
            self.last_error = None;
            self.rewinds_in_row = 0;
        }
        self.unreported = true;
    }

    pub(super) fn read_next(&mut self, now: Now, fx: &mut Fx) {
        let bytes_max = self.read_bytes_max();
        let has_room = self.reader.room_needed().is_none_or(|cost| self.window.has_room_for(cost, &self.options));
        let is_paused = self.reader.retry_at().is_some_and(|at| now.mono < at);
        if bytes_max == 0 || !has_room || is_paused {
            return;
        }

        let Some(seq) = self.reader.begin(self.log.last_confirmed) else { return };
        let entries_max = match self.phase {
            Phase::Streaming { .. } => self.options.read_entries_max,
            _ => self.options.read_entries_max.min(SCAN_ENTRIES_MAX),
        };
        let id = RequestId::new(self.owner, seq);
        self.times.read_ms = Some(now.wall_ms);
        fx.push(LinkEffect::ReadFrom { id, from: self.reader.after().next(), entries_max, bytes_max });
    }

    /// How much is worth reading now, in bytes.
    pub(super) fn read_bytes_max(&self) -> u64 {
        match self.phase {
            Phase::Streaming { .. } => self.window.room(&self.options).min(self.options.read_bytes_max),
            Phase::Offline | Phase::BackingOff { .. } | Phase::Halted { .. } => self.options.read_bytes_max,
            // `Opened` says where to read.
            Phase::Opening { .. } | Phase::Closed => 0,
        }
    }
}
