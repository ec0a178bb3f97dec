//! A topic and the key of its tenant.
//!
//! **Invariants**
//! - I1  a topic that cannot have its key is never Ready: nothing takes it for empty, expires it or keeps its entries in memory. All that
//!   can be done to it is to delete it.
//!
//! **Not here**  Which keys there are (`keyring`), what is encrypted when (`managed`).

use crate::admin_command::{AdminReply, FailureKind, Force, TopicOp};
use crate::fact::{Refusal, Why};
use crate::topic::admin::{fail, reply};
use crate::topic::call::TopicCall;
use crate::topic::open::Opening;
use crate::topic::{Phase, Topic, TopicEnv};

impl Topic {
    /// Gives the log the keys that hold now. A topic that has lost its key ends, and its clients hear why when they come back.
    pub(crate) fn follow_keys(&mut self, env: &mut TopicEnv<'_>) {
        if matches!(self.phase, Phase::Deleting | Phase::Gone { .. }) {
            return;
        }
        self.ledger.set_keys(env.now, env.core.keyring.log_keys(self.name.tenant()), &mut self.ledger_fx);
        if !matches!(self.phase, Phase::Opening(Opening::Record { .. } | Opening::Log))
            && let Some((_, reason)) = self.key_obstacle(env)
        {
            self.give_up(reason, env); // I1
        }
    }

    /// The log is open. Without its key the topic ends here (I1), or is deleted if an operator waits for that; true then.
    pub(crate) fn end_without_key(&mut self, env: &mut TopicEnv<'_>) -> bool {
        self.follow_keys(env);
        let delay = env.core.keyring.delay(self.name.tenant(), env.core.cluster.view());
        let delay =
            delay.map(|error| (Why::NotReady, format!("topic {} waits for its tenant's key: {error}", self.name)));
        let Some((why, reason)) = self.key_obstacle(env).or(delay) else { return false };
        for call in std::mem::take(&mut self.waiters) {
            match call {
                TopicCall::Admin { id, op: TopicOp::Unload } => reply(env.out, id, AdminReply::Done),
                TopicCall::Admin { id, op: TopicOp::Delete { force: Force::No } }
                    if !self.settings.remote_regions.is_empty() =>
                {
                    let text = format!("whether other regions have all of it is unknown, so use force: {reason}");
                    fail(env.out, id, FailureKind::Precondition, text);
                }
                TopicCall::Admin { id, op: op @ TopicOp::Delete { .. } } if self.ledger.is_open() => {
                    self.handle_admin(id, op, env);
                }
                // A region that is refused for good stops keeping its entries for this one.
                call @ TopicCall::LinkOpen { .. } => call.refuse(Why::NotReady, &reason, env.out),
                call => call.refuse(why, &reason, env.out),
            }
        }
        if !matches!(self.phase, Phase::Deleting) {
            self.end(why, reason, env);
        }
        true
    }

    fn key_obstacle(&self, env: &TopicEnv<'_>) -> Option<Refusal> {
        let (why, reason) = env.core.keyring.obstacle(self.name.tenant(), self.ledger.missing_key())?;
        Some((why, format!("topic {} is locked: {reason}", self.name)))
    }
}
