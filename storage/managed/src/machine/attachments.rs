//! The owner's requests for attached ledgers.

use super::ManagedLedger;
use crate::attachments::{AttachmentEnv, Attachments, complete};
use crate::context::Fx;
use crate::{AttachmentError, AttachmentRequest};
use base::Now;

impl ManagedLedger {
    /// Starts a request for an attached ledger. One [`crate::ManagedEvent::Attachment`] with this `ctx` follows, unless the log
    /// is closed, fenced or deleted first.
    pub fn attachment(&mut self, now: Now, ctx: u64, request: AttachmentRequest, fx: &mut Fx) {
        if !self.is_open() {
            return complete(ctx, Err(AttachmentError::NotOpen { state: self.phase.name() }), fx);
        }
        self.attachments.get_or_insert_default();
        self.with_attachments(now, fx, |attachments, env| attachments.request(ctx, request, env));
        self.settle(now, fx);
    }

    /// Calls `run` if the log has attachments in use.
    pub(super) fn with_attachments(
        &mut self,
        now: Now,
        fx: &mut Fx,
        run: impl FnOnce(&mut Attachments, &mut AttachmentEnv<'_>),
    ) {
        if let Some(attachments) = &mut self.attachments {
            run(attachments, &mut AttachmentEnv { now, cx: &mut self.cx, store: &mut self.store, fx });
        }
    }
}
