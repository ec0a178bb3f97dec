//! A session whose topics move.

use super::{Effect, HERE, Next, Outcome, Phase, Session};
use crate::answer::Refusal;
use base::{Effects, Now};
use broker::ask::Ask;
use broker::fact::{Fact, Home, Why};

/// The partition that an answer is about.
fn lane_of(fact: &Fact) -> Option<u64> {
    match fact {
        Fact::Owner { request_id, .. }
        | Fact::Done { request_id }
        | Fact::Refused { request_id, .. }
        | Fact::ConsumerRefused { request_id, .. } => Some(*request_id),
        Fact::ProducerReady(ready) => Some(ready.request_id),
        _ => None,
    }
}

impl Session {
    /// Whether a fact is about finding a lost partition again. One that is back is the role's to hear.
    pub(super) fn is_of_a_move(&mut self, now: Now, fact: &Fact) -> bool {
        let Some(lane) = lane_of(fact).filter(|lane| self.moves.is_lost(*lane)) else { return false };
        match fact {
            Fact::Owner { .. } => true,
            Fact::Refused { why: Why::NotReady | Why::NodeApart | Why::Storage, .. }
            | Fact::ConsumerRefused { why: Why::NotReady | Why::NodeApart | Why::Storage, .. } => {
                self.moves.lose(now.mono, lane);
                true
            }
            _ => {
                self.moves.end(lane);
                false
            }
        }
    }

    /// It is known where a lost partition is.
    pub(super) fn follow(&mut self, now: Now, fact: Fact, fx: &mut Effects<Effect>) -> Outcome {
        let Fact::Owner { request_id: lane, outcome } = fact else { return Ok(Next::Wait) };
        let Ok(home) = outcome else {
            self.moves.lose(now.mono, lane);
            return Ok(Next::Wait);
        };
        let node = self.node_of(&home)?;
        self.places.homes.insert(lane, node);
        let mut wants = Effects::new();
        if let Phase::Serving(role) = &mut self.phase {
            role.reopen(lane, &mut wants);
        }
        self.pass_on(wants, fx);
        Ok(Next::Wait)
    }

    /// The number of a node.
    fn node_of(&mut self, home: &Home) -> Result<usize, Refusal> {
        if home.is_here {
            return Ok(HERE);
        }
        if let Some(region) = &home.region {
            return Err(Refusal::new(503, format!("region {region} serves the topic now: connect again")));
        }
        let url = home.urls.plain.as_ref().filter(|_| self.places.is_relayed);
        let url = url.ok_or_else(|| Refusal::new(503, "another node serves the topic now: connect again"))?;
        if let Some(known) = self.places.others.iter().position(|other| other == url) {
            return Ok(HERE + 1 + known);
        }
        self.places.others.push(url.clone());
        Ok(HERE + self.places.others.len())
    }

    /// Asks for partitions that were lost a moment ago.
    pub(super) fn look_for_lost(&mut self, now: Now, fx: &mut Effects<Effect>) {
        let Some(due) = self.moves.take_due(now.mono) else {
            let text = "the topic, or a part of it, is served nowhere for now: connect again";
            return self.conclude(Err(Refusal::new(503, text)), fx);
        };
        for request_id in due {
            let topic = self.places.topics.get(&request_id).map(ToString::to_string).unwrap_or_default();
            fx.push(Effect::Ask { node: HERE, ask: Ask::Owner { request_id, topic } });
        }
    }

    /// A connection to another node is gone, with all that the client had there.
    pub fn lose_node(&mut self, now: Now, node: usize, reason: &str, fx: &mut Effects<Effect>) {
        let Phase::Serving(role) = &mut self.phase else { return self.break_off(reason, fx) };
        if !self.begun || !role.can_move() {
            return self.break_off(reason, fx);
        }
        let mut wants = Effects::new();
        for (&lane, _) in self.places.homes.iter().filter(|(_, home)| **home == node) {
            role.lose(lane, &mut wants);
            self.moves.lose(now.mono, lane);
        }
        // Under that number nobody is reached any more.
        if let Some(url) = self.places.others.get_mut(node - HERE - 1) {
            url.clear();
        }
        self.pass_on(wants, fx);
    }
}
