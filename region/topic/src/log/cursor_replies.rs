//! Requests that get their response when a cursor operation is durable.

use crate::call::reply::respond_move;
use base::FixedMap;
use context::outbox::Outbox;
use managed::CursorError;
use subscription::MoveReply;

/// The requesters of pending cursor operations, by the operation's context.
#[derive(Debug, Default)]
pub(crate) struct CursorReplies(Option<Box<Pending>>);

#[derive(Debug, Default)]
struct Pending(FixedMap<u64, MoveReply>);

impl CursorReplies {
    pub(crate) fn expect(&mut self, ctx: u64, reply: MoveReply) {
        self.0.get_or_insert_default().0.insert(ctx, reply);
    }

    /// Responds to the request that waits for this cursor operation; false if there is none.
    pub(crate) fn complete(&mut self, ctx: u64, result: &Result<(), CursorError>, out: &mut Outbox) -> bool {
        let Some(reply) = self.0.as_mut().and_then(|pending| pending.0.remove(&ctx)) else { return false };
        respond_move(reply, result.clone().map_err(|error| error.to_string()), out);
        true
    }

    /// Fails all requests because the topic has ended.
    pub(crate) fn fail_all(&mut self, reason: &str, out: &mut Outbox) {
        let Some(mut pending) = self.0.take() else { return };
        let mut replies: Vec<(u64, MoveReply)> = pending.0.drain().collect();
        replies.sort_unstable_by_key(|(ctx, _)| *ctx);
        for (_, to) in replies {
            respond_move(to, Err(reason.to_owned()), out);
        }
    }
}
