//! Link sender: sends one topic's log to one remote region.
//!
//! **States**
//! ```text
//! Offline ──connected──▶ Opening ──Opened──▶ Streaming ──Refused, stall, violation──▶ BackingOff ──▶ Opening
//!                          │  └──Refused, timeout──▶ BackingOff            Opened ──history gone──▶ Halted ──▶ Opening
//! any ──disconnected──▶ Offline        any ──close──▶ Closed (terminal)
//! ```
//! While Offline or BackingOff it still reads past entries that are not forwarded, so that a topic that only receives shows no
//! backlog and the age of the oldest waiting entry is known.
//!
//! **Invariants**
//! - I2  an entry's `previous` is the entry sent before it in this attempt, or the watermark that was resumed from.
//! - I4  at most one read is outstanding; frames and reads of an earlier attempt are ignored.
//! - I5  the incarnation is known exactly when `last_forwarded` is.
//! - I6  while streaming, nothing between what was read and what comes next has been trimmed.
//! - I7  an entry is sent only in a format that the remote stores; the link waits rather than skip it.
//!
//! **Out of scope**  Sending and cursor movement (`flow`), the resume point (`plan`), in-flight entries (`window`), log reads
//! (`reader`), retry timing (`backoff`), positions after a restore (`alias`), status (`health`); choosing the entries to forward
//! and persisting the cursor (the owner).
//!
//! **Tests**  `tests/lossy.rs`, `tests/remote_loss.rs`, `tests/seeded_bugs.rs`, `sender/tests.rs`.

mod alias;
mod attempt;
mod backoff;
mod flow;
mod health;
mod plan;
mod reader;
mod window;

use crate::effect::{LinkEffect, LinkEntry, LinkLag, LinkPhase, LinkStats, ReadFailed};
use crate::link_id::frame_link;
use crate::{LinkAlarm, LinkOptions, LinkResume, LogView};
use backoff::RetryTimers;
use base::{Effects, Mono, Now, OwnerId, Position, RegionId, RequestId, Rng, TopicName, earliest};
use entry::{EntryFormat, FormatSet};
use flow::Acknowledged;
pub use health::{LinkHealth, LinkTimes, NO_CONNECTION};
use plan::RemoteReplica;
use reader::Reader;
use std::num::NonZeroU64;
use window::Window;
use wire::region::RegionFrame;

type Fx = Effects<LinkEffect>;

/// An entry that the remote confirms this long after it was stored counts as delayed.
const DELAYED_MS: u64 = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Offline,
    Opening { until: Mono },
    Streaming { incarnation: u64 },
    BackingOff { until: Mono },
    Halted { until: Mono },
    Closed,
}

/// Which entries a link carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// Those that were published in this region.
    Own,
    /// Those of this third region.
    Backfill(RegionId),
    /// All, for a standby that keeps their positions.
    Copy,
}

/// The sending end of one link.
#[derive(Debug)]
pub struct LinkSender {
    owner: OwnerId,
    number: u64,
    topic: TopicName,
    kind: Kind,
    options: LinkOptions,
    phase: Phase,
    attempt: u32,
    log: LogView,
    /// The cursor state that was last reported to the owner, or is reported next.
    durable: LinkResume,
    /// The highest mark-delete that the cursor ever held: entries after it are retained.
    cursor_high: Position,
    /// `durable` moved forward since the last `Acked`.
    unreported: bool,
    /// Before this moment nothing more is reported while streaming.
    report_after: Mono,
    /// I2: the `previous` of the next entry.
    last_sent: Position,
    /// The link was reopened, and has neither sent an entry nor caught up since.
    is_reopened: bool,
    /// The entry formats that the remote announced in this attempt.
    remote_formats: FormatSet,
    /// The format of the next entry, while the remote has not announced it (I7).
    awaited_format: Option<EntryFormat>,
    window: Window,
    reader: Reader,
    backoff: RetryTimers,
    /// Rewinds since something was last acknowledged.
    rewinds_in_row: u32,
    /// Since when entries with an unknown publish time have been waiting, Unix milliseconds.
    behind_since_ms: Option<NonZeroU64>,
    stats: LinkStats,
    times: LinkTimes,
    /// Why the last attempt ended, until there is progress.
    last_error: Option<Box<str>>,
}

impl LinkSender {
    /// A sender that waits for `handle_connected` or `handle_disconnected`, whichever is true.
    ///
    /// `number` is unique among the senders of this process and below 2^40; frames carry it with an attempt, see
    /// [`crate::link_number`].
    pub fn new(
        owner: OwnerId,
        number: u64,
        topic: TopicName,
        resume: LinkResume,
        log: LogView,
        options: LinkOptions,
        rng: Rng,
    ) -> Self {
        Self {
            owner,
            number,
            topic,
            kind: Kind::Own,
            options,
            phase: Phase::Offline,
            attempt: 0,
            log,
            durable: resume,
            cursor_high: resume.mark_delete,
            unreported: false,
            report_after: Mono(0),
            last_sent: Position::EARLIEST,
            is_reopened: false,
            remote_formats: FormatSet::PULSAR,
            awaited_format: None,
            window: Window::default(),
            reader: Reader::new(resume.mark_delete),
            backoff: RetryTimers::new(rng),
            rewinds_in_row: 0,
            behind_since_ms: None,
            stats: LinkStats::default(),
            times: LinkTimes::default(),
            last_error: None,
        }
    }

    /// Makes this a backfill link, which sends this replica's entries of a third region. All positions, including the log view,
    /// are origin positions. No cursor retains these entries: only the view says what is retained.
    #[must_use]
    pub fn for_backfill(mut self, origin: RegionId) -> Self {
        self.kind = Kind::Backfill(origin);
        self.cursor_high = Position::LATEST;
        self
    }

    /// Makes this the link to an exact copy. It always resumes at the copy's end, which the receiver has found in this log.
    #[must_use]
    pub fn for_copy(mut self) -> Self {
        self.kind = Kind::Copy;
        self
    }

    /// The remote region has (re)connected: everything that was in flight is discarded.
    pub fn handle_connected(&mut self, now: Now, fx: &mut Fx) {
        if self.phase == Phase::Closed {
            return;
        }
        self.open(now, fx);
        self.finish(now, fx);
    }

    /// The connection to the remote region is gone.
    pub fn handle_disconnected(&mut self, now: Now, fx: &mut Fx) {
        if self.phase == Phase::Closed {
            return;
        }
        self.drop_attempt();
        self.phase = Phase::Offline;
        self.finish(now, fx);
    }

    /// One of `Opened`, `Refused`, `Ack`, `Rewind` or an announcement of formats, whose `link_number` is this sender's. Others
    /// are ignored.
    pub fn handle_frame(&mut self, now: Now, frame: &RegionFrame, fx: &mut Fx) {
        self.start_stall_clock(now);

        // Before the frame, because an acknowledgement removes the entries that have waited.
        let has_waited = self.waiting_since_ms().is_some_and(|ms| now.wall_ms.saturating_sub(ms) >= DELAYED_MS);
        if has_waited && self.is_behind() {
            self.record_delayed();
        }

        // I4
        if frame.link() == Some(self.current_link()) {
            self.handle_response(now, frame, fx);
        }
        self.finish(now, fx);
    }

    /// Handles a frame of the current attempt.
    fn handle_response(&mut self, now: Now, frame: &RegionFrame, fx: &mut Fx) {
        match (frame, self.phase) {
            (RegionFrame::Opened { incarnation, watermark, credit_bytes, .. }, Phase::Opening { .. }) => {
                self.window.set_credit(*credit_bytes);
                self.handle_opened(now, RemoteReplica { incarnation: *incarnation, watermark: *watermark }, fx);
            }
            (RegionFrame::Refused { retry, reason, .. }, Phase::Opening { .. } | Phase::Streaming { .. }) => {
                self.handle_refused(now, *retry, reason, fx);
            }
            (RegionFrame::Ack { position, credit_bytes, .. }, Phase::Streaming { incarnation }) => {
                self.window.set_credit(*credit_bytes);
                self.handle_ack(now, Acknowledged { incarnation, position: *position }, fx);
            }
            (RegionFrame::Dequeued { bytes, .. }, Phase::Streaming { .. }) => {
                self.window.record_dequeued(now.mono, *bytes);
            }
            (RegionFrame::Rewind { watermark, .. }, Phase::Streaming { .. }) => {
                self.handle_rewind(now, watermark.unwrap_or(Position::EARLIEST), fx);
            }
            // The announcement may overtake `Opened`.
            (RegionFrame::AckSyncReply { payload, .. }, Phase::Opening { .. } | Phase::Streaming { .. }) => {
                if let Some(formats) = crate::formats::announced_formats(payload) {
                    self.handle_formats(formats);
                }
            }
            _ => (), // Repeated, late, or not for a sender.
        }
    }

    fn handle_formats(&mut self, formats: FormatSet) {
        self.remote_formats = formats;
        if self.awaited_format.is_some_and(|format| formats.contains(format)) {
            self.awaited_format = None;
            // This unblocks the reader, which reads the waiting entry again.
            self.reader.seek(self.reader.after());
        }
    }

    /// Called before the `Opened` frame with this watermark: the log has no such entry, and has not trimmed it. The owner must
    /// have made sure that it still owns the log, because a successor's entries look the same.
    pub fn handle_unknown_watermark(&mut self, watermark: Position) {
        if matches!(self.phase, Phase::Opening { .. }) && self.durable.diverged_at != watermark {
            self.durable.diverged_at = watermark;
            self.unreported = true;
        }
    }

    /// Whether the remote lacks an entry, or may have lacked it for a second or more.
    pub fn was_delayed(&self, position: Position) -> bool {
        position > self.durable.mark_delete || position <= self.durable.delayed_up_to
    }

    fn record_delayed(&mut self) {
        if self.durable.delayed_up_to < self.log.last_confirmed {
            self.durable.delayed_up_to = self.log.last_confirmed;
            self.unreported = true;
        }
    }

    /// The response to a `ReadFrom`; entries ascend.
    pub fn handle_read(&mut self, now: Now, id: RequestId, result: Result<Vec<LinkEntry>, ReadFailed>, fx: &mut Fx) {
        if id.owner != self.owner {
            return;
        }
        self.start_stall_clock(now);

        // Before `finish`, which forgets where the log ended when the read began.
        if result.as_ref().is_ok_and(Vec::is_empty) {
            self.reader.record_exhausted(id.seq);
        }
        let is_current = self.reader.finish(id.seq);
        if !is_current {
            return; // I4
        }

        match result {
            Ok(entries) => {
                let sent_before = self.stats.entries_sent;
                self.take_entries(entries, fx);
                if self.stats.entries_sent > sent_before {
                    self.times.sent_ms = Some(now.wall_ms);
                }
            }
            Err(ReadFailed) => self.pause_reading(now),
        }

        // Skipped entries need no acknowledgement.
        self.advance_cursor(now, None);
        self.finish(now, fx);
    }

    /// Replaces the response to a `ReadFrom`: the topic's replication is throttled until this instant.
    pub fn handle_throttled(&mut self, now: Now, id: RequestId, until: Mono, fx: &mut Fx) {
        if id.owner == self.owner {
            let is_current = self.reader.finish(id.seq);
            if is_current {
                self.reader.throttle_until(until);
            }
        }
        self.finish(now, fx);
    }

    /// Ends a wait from [`LinkSender::handle_throttled`] early.
    pub fn handle_unthrottled(&mut self, now: Now, fx: &mut Fx) {
        self.start_stall_clock(now);
        if self.reader.is_throttled() {
            self.reader.end_pause();
        }
        self.finish(now, fx);
    }

    /// The log grew or was trimmed. Must be called before any read or frame that depends on the change.
    pub fn handle_log(&mut self, now: Now, log: LogView, fx: &mut Fx) {
        self.start_stall_clock(now);
        if !self.is_behind() && log.last_confirmed > self.reader.after() {
            self.behind_since_ms = NonZeroU64::new(now.wall_ms);
        }

        // A read may have seen the end of the log before this call.
        self.log = LogView { last_confirmed: log.last_confirmed.max(self.log.last_confirmed), ..log };
        if let Phase::Streaming { .. } = self.phase
            && self.local_state().lacks_history_after(self.reader.after())
        {
            let acked = self.acked();
            let watermark = self.durable.last_forwarded;
            let trimmed_up_to = log.trimmed_up_to;
            self.halt(now, LinkAlarm::Halted { acked, watermark, trimmed_up_to }, fx); // I6
        }
        self.finish(now, fx);
    }

    /// Ends the link for good (policy changed, topic unloaded).
    pub fn close(&mut self, reason: &str, fx: &mut Fx) {
        self.send_close(reason, fx);
        self.drop_attempt();
        self.phase = Phase::Closed;
        self.report_cursor(fx); // There is no later chance to report it.
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let phase = match self.phase {
            Phase::Opening { until } | Phase::BackingOff { until } | Phase::Halted { until } => Some(until),
            Phase::Streaming { .. } => self.has_work().then(|| self.backoff.stall_at(&self.options)),
            Phase::Offline => None,
            Phase::Closed => return None,
        };
        let report = self.unreported.then_some(self.report_after);
        earliest(earliest(phase, self.reader.retry_at()), report)
    }

    pub fn on_deadline(&mut self, now: Now, fx: &mut Fx) {
        self.start_stall_clock(now);
        self.reader.on_deadline(now.mono);
        match self.phase {
            Phase::Opening { until } if now.mono >= until => self.back_off(now),
            Phase::BackingOff { until } | Phase::Halted { until } if now.mono >= until => self.open(now, fx),
            Phase::Streaming { .. } if self.has_work() && now.mono >= self.backoff.stall_at(&self.options) => {
                self.handle_stall(now, fx);
            }
            _ => (),
        }
        self.finish(now, fx);
    }

    fn handle_stall(&mut self, now: Now, fx: &mut Fx) {
        // A missing format is the cause only if all earlier entries are acknowledged.
        let alarm = match self.awaited_format {
            Some(format) if !self.window.has_sent() => LinkAlarm::FormatUnsupported { format: format.number() },
            Some(_) | None => LinkAlarm::Stalled { unacked_bytes: self.window.bytes() },
        };
        self.raise(alarm, fx);
        self.backoff.record_stall();
        self.stats.stalls += 1;
        self.back_off(now);
    }

    /// The `link` field of the current attempt.
    fn current_link(&self) -> u64 {
        frame_link(self.number, self.attempt)
    }

    /// The owner's number of this link.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// The `link` field of the current attempt while streaming; other frames for the remote topic may use it.
    pub fn streaming_link(&self) -> Option<u64> {
        matches!(self.phase, Phase::Streaming { .. }).then(|| self.current_link())
    }

    pub fn phase(&self) -> LinkPhase {
        match self.phase {
            Phase::Offline => LinkPhase::Offline,
            Phase::Opening { .. } => LinkPhase::Opening,
            Phase::Streaming { .. } => LinkPhase::Streaming,
            Phase::BackingOff { .. } => LinkPhase::BackingOff,
            Phase::Halted { .. } => LinkPhase::Halted,
            Phase::Closed => LinkPhase::Closed,
        }
    }

    /// How far the remote is behind.
    pub fn lag(&self, now: Now) -> LinkLag {
        if !self.is_behind() {
            return LinkLag::default();
        }
        let oldest = self.waiting_since_ms();
        LinkLag {
            messages: self.log.messages_end.saturating_sub(self.durable.messages_done),
            oldest_ms: oldest.map_or(0, |ms| now.wall_ms.saturating_sub(ms)),
            unacked_bytes: self.window.bytes(),
        }
    }

    pub fn stats(&self) -> LinkStats {
        self.stats
    }

    /// The cursor state as last reported to the owner, or as it will be within `report_every`.
    pub fn resume(&self) -> LinkResume {
        self.durable
    }

    /// Runs after every input. Reports the cursor, at a limited rate while streaming (each report costs a durable write, while a
    /// stale cursor costs only a few duplicates after a crash), then starts the next read if one is useful.
    fn finish(&mut self, now: Now, fx: &mut Fx) {
        assert_eq!(
            self.durable.incarnation.is_some(),
            self.durable.last_forwarded.is_some(),
            "LinkSender I5: the incarnation is known exactly when last_forwarded is"
        );
        let is_streaming = matches!(self.phase, Phase::Streaming { .. });
        debug_assert!(
            is_streaming || !self.window.has_sent(),
            "LinkSender: entries are in flight only while streaming"
        );

        if self.unreported && (!is_streaming || now.mono >= self.report_after) {
            self.report_after = now.mono + self.options.report_every;
            self.report_cursor(fx);
        }

        if !self.is_behind() {
            self.behind_since_ms = None;
            self.is_reopened = false;
        }
        self.read_next(now, fx);
    }

    /// Reports a pending cursor change now instead of within `report_every`.
    pub fn report_cursor(&mut self, fx: &mut Fx) {
        if self.unreported {
            self.unreported = false;
            self.cursor_high = self.cursor_high.max(self.durable.mark_delete);
            fx.push(LinkEffect::Acked(self.durable));
        }
    }

    /// The publish time of the oldest waiting entry, if known, Unix milliseconds.
    pub fn waiting_since_ms(&self) -> Option<u64> {
        // In the order of the log: an entry in flight, the next one to send, and those that are not read yet.
        let unread_ms = self.behind_since_ms.map(NonZeroU64::get);
        self.window.oldest_ms().or_else(|| self.reader.blocked_ms()).or(unread_ms)
    }

    /// Whether any entry is in flight or unread.
    pub fn is_behind(&self) -> bool {
        !self.window.is_empty() || self.reader.has_more(self.log.last_confirmed)
    }

    /// Whether progress is due: entries are unacknowledged or unread.
    fn has_work(&self) -> bool {
        let unread = self.reader.has_more(self.log.last_confirmed) && !self.reader.is_throttled();
        self.window.has_sent() || unread
    }

    /// Restarts the stall timer if the link is idle. Called before an input changes any state.
    fn start_stall_clock(&mut self, now: Now) {
        if !self.has_work() {
            self.backoff.restart_clock(now.mono);
        }
    }

    fn acked(&self) -> Position {
        self.durable.last_forwarded.unwrap_or(Position::EARLIEST)
    }
}

#[cfg(test)]
mod tests;
