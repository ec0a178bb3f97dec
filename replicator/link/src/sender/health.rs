//! What people are told of a link: when it last did something, and what is wrong with it.
//!
//! **What**  A link is ill when something waits and does not move: it was refused, halted, has no connection, or gets no answers
//! for the stall timeout. What ended an attempt is remembered until the remote confirms something, or takes the topic again.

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

/// How a link is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkHealth {
    /// Nothing waits, or what waits moves.
    Healthy,
    /// Something waits, not yet for long.
    Pending,
    /// What is wrong, with what helps.
    Unhealthy(String),
}

impl LinkSender {
    pub fn times(&self) -> LinkTimes {
        self.times
    }

    /// How the link is, and what helps when it is not well.
    pub fn health(&self, now: Now) -> LinkHealth {
        if let (Phase::Halted { .. } | Phase::Closed, Some(error)) = (self.phase, &self.last_error) {
            return LinkHealth::Unhealthy(error.clone());
        }
        if !self.is_behind() || self.phase == Phase::Closed || (self.reader.is_throttled() && !self.window.has_sent()) {
            return LinkHealth::Healthy;
        }
        let waited_ms = match (self.phase, &self.last_error) {
            // What has waited for long may have been sent only now.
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
            (Phase::Offline, _) => "there is no connection to the region".to_owned(),
            (_, Some(error)) => error.clone(),
            _ => format!(
                "the region has confirmed nothing for {} s: look whether it runs, at its log, and at the network between",
                waited_ms / 1000
            ),
        })
    }

    /// Tells the operator, and remembers it until there is progress.
    pub(super) fn raise(&mut self, alarm: LinkAlarm, fx: &mut Fx) {
        // Of a stall only its length matters, which grows.
        if !matches!(alarm, LinkAlarm::Stalled { .. }) {
            self.last_error = Some(alarm.to_string());
        }
        fx.push(LinkEffect::Alarm(alarm));
    }
}
