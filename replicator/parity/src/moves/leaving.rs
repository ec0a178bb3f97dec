//! Leaving a home in order: nothing may be under way that the new one lacks (M1).

use super::mover::{Move, Stage};
use super::{Drain, Obstacle, Outcome};
use base::{Now, RegionName};
use std::time::Duration;
use tenancy::{HomePhase, Publishers};

/// What the new home may lack when the old one is left: it is sent while nobody is served.
const LAG_MESSAGES_MAX: u64 = 20_000;
const LAG_BYTES_MAX: u64 = 8 << 20;
/// Of the pause, what settling the new home and the clients' way there take.
const ARRIVAL: Duration = Duration::from_millis(600);
/// The old home takes over again so long after the pause should be over, and at most so long after it began.
const GRACE_SECONDS: u64 = 3;
const LEAVE_SECONDS_MAX: u64 = 10;
/// Between two looks at what is under way.
const LOOK_AGAIN: (Duration, Duration) = (Duration::from_millis(10), Duration::from_millis(100));

/// Acknowledgements are counted by subscriptions.
pub(super) fn told(untold: u64) -> String {
    format!("acknowledgements of {}", crate::count(untold, "subscription"))
}

impl Move {
    /// Which region is left; without a home, another one that answers.
    pub(super) fn source(&self) -> RegionName {
        let to = &self.plan.to;
        let other = || self.living().map(|place| &place.name).find(|name| *name != to);
        self.best.home.as_ref().or_else(other).unwrap_or(to).clone()
    }

    pub(super) fn leave_seconds(&self) -> u64 {
        (self.plan.pause_max.as_secs() + GRACE_SECONDS).min(LEAVE_SECONDS_MAX)
    }

    pub(super) fn begin_leaving(&mut self, now: Now) {
        let (home, to) = (self.source(), self.plan.to.clone());
        if let Some(why) = self.silence(&home) {
            return self.end(Outcome::Refused(Obstacle::Silent { region: home, why, is_home: true }));
        }
        if self.best.phase == HomePhase::Settled {
            self.from = Some(home);
            self.ask_at_once();
            self.stage = Stage::Looking;
        } else if self.best.to.as_ref() != Some(&to) {
            self.end(Outcome::Refused(self.taken(now)));
        } else if self.plan.is_dry {
            let steps = vec![format!("go on with what was begun: region {home} is being left for {to}")];
            self.end(Outcome::Would { from: Some(home), steps, obstacles: Vec::new(), missing: Vec::new() });
        } else {
            // Somebody was interrupted, or is at it as well: whoever settles first has done it for both.
            self.from = Some(home.clone());
            self.has_moved = true;
            self.paused_since.get_or_insert(now.mono);
            self.stage = Stage::Draining(home);
        }
    }

    /// What is under way while everybody is still served.
    pub(super) fn take_look(&mut self, now: Now, drain: &Drain) {
        let (home, to) = (self.source(), self.plan.to.clone());
        let behind = drain.behind(&to);
        let lags = behind.messages > LAG_MESSAGES_MAX || behind.bytes > LAG_BYTES_MAX;
        let undrained = || Obstacle::Undrained {
            home: home.clone(),
            to: to.clone(),
            messages: behind.messages,
            untold: drain.untold,
        };
        let obstacle = drain.divergence(&to).or_else(|| lags.then(undrained));
        if self.plan.is_dry {
            let obstacles = obstacle.into_iter().collect();
            let steps = self.steps_of_leaving(&home, drain);
            let (from, missing) = (Some(home), Vec::new());
            return self.end(Outcome::Would { from, steps, obstacles, missing });
        }
        if let Some(obstacle) = obstacle {
            return self.end(Outcome::Refused(obstacle));
        }
        self.paused_since = Some(now.mono);
        self.stage = if self.best.home.is_none() { Stage::Claiming(home) } else { Stage::Leaving(home) };
    }

    fn steps_of_leaving(&self, home: &RegionName, drain: &Drain) -> Vec<String> {
        let to = &self.plan.to;
        let mut steps = Vec::new();
        if self.best.home.is_none() {
            steps.push(format!("it has no home yet, every region serves it: region {home} becomes its home"));
        }
        let (topics, producers) = (crate::count(drain.topics, "topic"), crate::count(drain.producers, "producer"));
        let pause = crate::span(u64::try_from(self.plan.pause_max.as_millis()).unwrap_or(u64::MAX));
        steps.push(format!("{topics} with {producers} pause in {home}, {pause} at the most"));
        let (unacked, behind) = (crate::count(drain.unacked, "message"), drain.behind(to).messages);
        steps.push(format!(
            "wait for what is under way: {unacked} to be acknowledged, {} and {} to reach {to}",
            crate::count(behind, "message"),
            told(drain.untold)
        ));
        steps.push(format!("region {to} becomes the home, and clients are sent there"));
        steps
    }

    /// What is under way while nobody is served.
    pub(super) fn take_drain(&mut self, now: Now, home: RegionName, drain: &Drain) {
        let to = self.plan.to.clone();
        // A topic that the first look had to load may have heard from the other region only since.
        if let Some(obstacle) = drain.divergence(&to) {
            self.ask_at_once();
            self.stage = Stage::Returning(home, obstacle);
            return;
        }
        // Where everybody may publish messages flow on: what comes later is delivered in the new home.
        let flows = self.best.publishers == Publishers::Everywhere;
        let messages = if flows { 0 } else { drain.behind(&to).messages };
        let is_sent = messages == 0 && drain.untold == 0;
        // A node that has not heard of the move yet still has producers.
        let is_done = drain.unacked == 0 && (flows || drain.publishing == 0 && drain.producers == 0);
        if is_sent && is_done {
            self.ask_at_once();
            self.stage = Stage::Settling(home); // M1
            return;
        }
        self.waits_for =
            drain.waits_for.first().cloned().unwrap_or_else(|| {
                format!("{} and {} for {to}", crate::count(messages, "message"), told(drain.untold))
            });
        let paused = self.paused_since.map_or(Duration::ZERO, |since| now.mono.since(since));
        if paused + ARRIVAL < self.plan.pause_max {
            return self.pause_asking(now, LOOK_AGAIN.0, LOOK_AGAIN.1);
        }
        self.ask_at_once();
        self.stage = if !is_sent {
            Stage::Returning(home.clone(), Obstacle::Undrained { home, to, messages, untold: drain.untold })
        } else if self.plan.redelivers {
            self.redelivered = drain.unacked;
            Stage::Settling(home)
        } else {
            let (unacked, waits_for) = (drain.unacked, drain.waits_for.clone());
            Stage::Returning(home.clone(), Obstacle::Unacked { home, unacked, waits_for })
        };
    }
}
