//! A topic and the key of its tenant.
//!
//! **Invariants**
//! - I1  a topic that cannot have its key is never Ready: nothing takes it for empty, expires it or keeps its entries in memory. All that
//!   can be done to it is to delete it.
//!
//! **Not here**  Which keys there are (`keyring`), what is encrypted when (`managed`).

use crate::admin_command::{AdminReply, FailureKind, Force, TopicOp};
use crate::event::{BrokerError, ErrorCode};
use crate::topic::admin::{fail, reply};
use crate::topic::call::TopicCall;
use crate::topic::open::Opening;
use crate::topic::{Phase, Topic, TopicEnv};

impl Topic {
    /// Gives the log the keys that hold now. A topic that has lost its key ends, and its clients hear why when they come back.
    pub(crate) fn apply_keys(&mut self, env: &mut TopicEnv<'_>) {
        if matches!(self.phase, Phase::Deleting | Phase::Gone { .. }) {
            return;
        }
        self.ledger.set_keys(env.now, env.core.keyring.log_keys(self.name.tenant()), &mut self.ledger_fx);
        if !matches!(self.phase, Phase::Opening(Opening::Record { .. } | Opening::Log))
            && let Some((_, reason)) = self.key_error(env)
        {
            self.abort(reason, env); // I1
        }
    }

    /// The log is open. Without its key the topic ends here (I1), or is deleted if an operator waits for that; true then.
    pub(crate) fn end_without_key(&mut self, env: &mut TopicEnv<'_>) -> bool {
        self.apply_keys(env);
        let delay = env.core.keyring.auto_key_error(self.name.tenant(), env.core.cluster.view());
        let delay = delay
            .map(|error| (ErrorCode::NotReady, format!("topic {} waits for its tenant's key: {error}", self.name)));
        let Some((code, reason)) = self.key_error(env).or(delay) else { return false };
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
                call @ TopicCall::LinkOpen { .. } => call.reject(ErrorCode::NotReady, &reason, env.out),
                call => call.reject(code, &reason, env.out),
            }
        }
        if !matches!(self.phase, Phase::Deleting) {
            self.end(code, reason, env);
        }
        true
    }

    fn key_error(&self, env: &TopicEnv<'_>) -> Option<BrokerError> {
        let (code, reason) = env.core.keyring.key_error(self.name.tenant(), self.ledger.missing_key())?;
        Some((code, format!("topic {} is locked: {reason}", self.name)))
    }
}
