//! Encryption at rest: how a topic reacts to its tenant's keys.
//!
//! **Invariants**
//! - I1  a topic whose key is unavailable is never Ready, so it is never treated as empty, expired or cached in memory. It can
//!   only be deleted.
//!
//! **Out of scope**  Key management (`keyring`), encrypting entries (`managed`).

use crate::call::TopicCall;
use crate::call::reply::{fail, reply};
use crate::log::Phase;
use crate::log::replay::Opening;
use crate::{Topic, TopicEnv};
use api::admin_command::{AdminReply, FailureKind, Force, TopicOp};
use api::event::ErrorCode;

impl Topic {
    /// Passes the current keys to the log. A topic that lost its key is closed; clients get the reason when they reconnect.
    pub(crate) fn apply_keys(&mut self, env: &mut TopicEnv<'_>) {
        if matches!(self.path.log.phase(), Phase::Deleting | Phase::Gone { .. }) {
            return;
        }
        self.path.log.apply_keys(env);
        if !matches!(self.path.log.phase(), Phase::Opening(Opening::Record { .. } | Opening::Log))
            && let Some((_, reason)) = self.path.log.key_error(env)
        {
            self.abort(reason, env); // I1
        }
    }

    /// Called when the log is open. Without its key the topic ends (I1), or runs a pending deletion; returns true in both cases.
    pub(crate) fn end_without_key(&mut self, env: &mut TopicEnv<'_>) -> bool {
        self.apply_keys(env);
        let delay = env.core.keyring.auto_key_error(self.path.log.name().tenant(), env.core.cluster.view());
        let delay = delay.map(|error| {
            (ErrorCode::NotReady, format!("topic {} waits for its tenant's key: {error}", self.path.log.name()))
        });
        let Some((code, reason)) = self.path.log.key_error(env).or(delay) else { return false };
        for call in std::mem::take(&mut self.clients.waiters) {
            match call {
                TopicCall::Admin { id, op: TopicOp::Unload } => reply(env.out, id, AdminReply::Done),
                TopicCall::Admin { id, op: TopicOp::Delete { force: Force::No } }
                    if !self.path.log.settings().remote_regions.is_empty() =>
                {
                    let text =
                        format!("cannot verify that other regions have all its messages, so use force: {reason}");
                    fail(env.out, id, FailureKind::Precondition, text);
                }
                TopicCall::Admin { id, op: op @ TopicOp::Delete { .. } } if self.path.log.ledger().is_open() => {
                    self.handle_admin(id, op, env);
                }
                // Retryable, because after a final rejection the sender would stop retaining entries for this region.
                call @ TopicCall::LinkOpen { .. } => call.reject(ErrorCode::NotReady, &reason, env.out),
                call => call.reject(code, &reason, env.out),
            }
        }
        if !matches!(self.path.log.phase(), Phase::Deleting) {
            self.end(code, reason, env);
        }
        true
    }
}
