//! Link health: times of the last activity, and the current error.
//!
//! A link is unhealthy when entries wait without progress: it is rejected, halted, disconnected, or gets no response for the
//! stall timeout. The error that ended an attempt is kept until the remote acknowledges an entry.

use super::{Fx, LinkSender, Phase};
use crate::{LinkAlarm, LinkEffect};
use base::Now;

/// When a link last did something, Unix milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LinkTimes {
    /// A read of the log began.
    pub read_ms: Option<u64>,
    /// An entry was sent.
    pub sent_ms: Option<u64>,
    /// The remote confirmed an entry.
    pub acked_ms: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkHealth {
    /// No entries are waiting, or they are making progress.
    Healthy,
    /// Entries are waiting, for less than the stall timeout.
    Pending,
    /// The cause and the remedy.
    Unhealthy(String),
}

/// Why the entries for a region wait while it is not connected.
pub const NO_CONNECTION: &str = "there is no connection to the region";

impl LinkSender {
    pub fn times(&self) -> LinkTimes {
        self.times
    }

    /// Why the last attempt has failed, until there is progress.
    pub fn last_error(&self) -> Option<&str> {
        self.last_error.as_deref()
    }

    pub fn health(&self, now: Now) -> LinkHealth {
        if let (Phase::Halted { .. } | Phase::Closed, Some(error)) = (self.phase, &self.last_error) {
            return LinkHealth::Unhealthy(error.to_string());
        }
        let is_throttled = self.phase != Phase::Offline && self.reader.is_throttled() && !self.window.has_sent();
        if !self.is_behind() || self.phase == Phase::Closed || is_throttled {
            return LinkHealth::Healthy;
        }
        let waited_ms = match (self.phase, &self.last_error) {
            // An old entry may have been sent only just now.
            (Phase::Streaming { .. }, None) => {
                u64::try_from(self.backoff.idle(now.mono).as_millis()).unwrap_or(u64::MAX)
            }
            _ => now.wall_ms.saturating_sub(self.waiting_since_ms().max(self.times.acked_ms).unwrap_or(now.wall_ms)),
        };
        let timeout_ms = u64::try_from(self.options.stall_timeout.as_millis()).unwrap_or(u64::MAX);
        if waited_ms < timeout_ms {
            let is_progressing =
                self.times.acked_ms.is_some_and(|acked| now.wall_ms.saturating_sub(acked) < timeout_ms);
            return if is_progressing { LinkHealth::Healthy } else { LinkHealth::Pending };
        }
        LinkHealth::Unhealthy(match (self.phase, &self.last_error) {
            (Phase::Offline, _) => NO_CONNECTION.to_owned(),
            (_, Some(error)) => error.to_string(),
            _ => format!(
                "the region has confirmed nothing for {} s: check that it is running, its log, and the network",
                waited_ms / 1000
            ),
        })
    }

    /// Raises an alarm and keeps its text until there is progress.
    pub(super) fn raise(&mut self, alarm: LinkAlarm, fx: &mut Fx) {
        // For a stall, `health` reports the current duration instead.
        if !matches!(alarm, LinkAlarm::Stalled { .. }) {
            self.last_error = Some(alarm.to_string().into());
        }
        fx.push(LinkEffect::Alarm(alarm));
    }
}
