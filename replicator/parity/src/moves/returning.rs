//! Before a region that was lost becomes the home again: everybody gets what the others have, and it is proven that they hold the same.

use super::mover::{Answer, Move, Stage};
use super::{Drain, Obstacle, Outcome};
use base::{Now, RegionName};
use std::collections::BTreeMap;
use std::time::Duration;

/// What may be under way where messages are published all the time.
const FLOW_MESSAGES_MAX: u64 = 2_000;
const FLOW_BYTES_MAX: u64 = 4 << 20;
/// Between two looks.
const LOOK_AGAIN: (Duration, Duration) = (Duration::from_millis(50), Duration::from_millis(1_000));

impl Move {
    pub(super) fn take_shipping(&mut self, now: Now, answers: BTreeMap<RegionName, Answer>) {
        let mut drains = BTreeMap::new();
        for (region, answer) in answers {
            match answer {
                Answer::Drain(drain) => _ = drains.insert(region, drain),
                Answer::Silent(why) | Answer::Refused(why) => return self.again(now, &region, why),
                Answer::Home(_) | Answer::Conflict(_) | Answer::Heard(_) | Answer::Proven(_) => (),
            }
        }
        let waits = self.unsent(&drains);
        let obstacle = drains.get(&self.source()).and_then(|drain| drain.divergence(&self.plan.to));
        if self.plan.is_dry {
            let to = &self.plan.to;
            let mut steps = vec![match waits.is_empty() {
                true => "every region has what the others have".to_owned(),
                false => format!("wait until every region has what the others have: {}", waits.join("; ")),
            }];
            steps.push("compare all topics and replicated subscriptions, and stop at the first difference".to_owned());
            steps.push(match self.is_home(to) {
                true => format!("region {to} is the home already: nothing moves"),
                false => format!("switch over from {} to {to}: see `meridian geo switchover --dry-run`", self.source()),
            });
            let (from, obstacles, missing) = (self.best.home.clone(), obstacle.into_iter().collect(), Vec::new());
            return self.end(Outcome::Would { from, steps, obstacles, missing });
        }
        if let Some(obstacle) = obstacle {
            return self.end(Outcome::Refused(obstacle));
        }
        self.waits_for = waits.join("; ");
        if waits.is_empty() {
            self.ask_at_once();
            self.stage = Stage::Proving;
        } else {
            self.pause_asking(now, LOOK_AGAIN.0, LOOK_AGAIN.1);
        }
    }

    /// What regions still have to send each other. Where nobody publishes that must be nothing.
    fn unsent(&self, drains: &BTreeMap<RegionName, Drain>) -> Vec<String> {
        let mut waits = Vec::new();
        for (region, drain) in drains {
            let is_still = self.best.home.as_ref().is_some_and(|home| home != region) && drain.producers == 0;
            let (messages_max, bytes_max) = if is_still { (0, 0) } else { (FLOW_MESSAGES_MAX, FLOW_BYTES_MAX) };
            let late = drain.behind.iter().filter(|(other, behind)| {
                self.silence(other).is_none() && (behind.messages > messages_max || behind.bytes > bytes_max)
            });
            waits.extend(late.map(|(other, behind)| {
                let (messages, bytes) = (crate::count(behind.messages, "message"), crate::size(behind.bytes));
                format!("{messages} ({bytes}) from {region} to {other}")
            }));
            if is_still && drain.untold > 0 {
                waits.push(format!("{} from {region}", super::leaving::told(drain.untold)));
            }
        }
        waits
    }

    pub(super) fn take_proof(&mut self, now: Now, proof: Result<String, String>) {
        match proof {
            Ok(proof) => {
                self.proof = Some(proof);
                self.decide(now);
            }
            Err(what) => self.end(Outcome::Refused(Obstacle::Unequal { what })),
        }
    }
}
