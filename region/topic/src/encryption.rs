//! Encryption at rest: how a topic reacts to its tenant's keys.
//!
//! **Invariants**
//! - I1  a topic whose key is unavailable is never Ready, so it is never treated as empty, expired or cached in memory. It can
//!   only
//!   be deleted.
//!
//! **Out of scope**  Key management (`keyring`), encrypting entries (`managed`).

use crate::admin::{fail, reply};
use crate::call::TopicCall;
use crate::open::Opening;
use crate::{Phase, Topic, TopicEnv};
use api::admin_command::{AdminReply, FailureKind, Force, TopicOp};
use api::event::{BrokerError, ErrorCode};

impl Topic {
    /// Passes the current keys to the log. A topic that lost its key is closed; clients get the reason when they reconnect.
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

    /// Called when the log is open. Without its key the topic ends (I1), or runs a pending deletion; returns true in both cases.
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
                    let text =
                        format!("cannot verify that other regions have all its messages, so use force: {reason}");
                    fail(env.out, id, FailureKind::Precondition, text);
                }
                TopicCall::Admin { id, op: op @ TopicOp::Delete { .. } } if self.ledger.is_open() => {
                    self.handle_admin(id, op, env);
                }
                // Retryable, because after a final rejection the sender would stop retaining entries for this region.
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
