//! Requests for the last message id while the newest entries are open or aborted.
//!
//! The id includes the size of the batch, which the topic knows only of its newest entry. For an earlier one it reads the entry.
//!
//! A topic that has just opened can hide entries that clients have seen: with a largest loss of 0 until the standbys have confirmed
//! them again, and after a failover until their transactions are recovered. Requests for its latest state wait for that.

use crate::call::TopicCall;
use crate::call::offsets::OffsetsCall;
use crate::log::TopicLog;
use crate::log::requests::Requester;
use crate::log::state::batch_index;
use crate::{TopicEnv, WAITERS_MAX};
use api::admin_command::TopicOp;
use api::event::ErrorCode;
use api::log_command::LogOp;
use api::offsets::OffsetQuery;
use base::Position;
use entry::EntryView;
use managed::{Entry, Read, ReadError};

#[derive(Debug, Default)]
pub(super) struct LastMessageCalls {
    reading: Option<Position>,
    waiting: Vec<TopicCall>,
    /// The last entry when the topic opened, if it withheld all entries then.
    last_at_open: Option<Position>,
}

fn uses_latest_state(call: &TopicCall) -> bool {
    match call {
        TopicCall::Admin { op, .. } => {
            matches!(
                op,
                TopicOp::GetKey { .. } | TopicOp::Delayed(_) | TopicOp::Compact | TopicOp::Log(LogOp::Truncate)
            )
        }
        // An application may read up to this end to restore its state.
        TopicCall::Offsets(OffsetsCall { requester: api::requester::Requester::Client { .. }, query }) => {
            matches!(query, OffsetQuery::Bounds | OffsetQuery::Time(_) | OffsetQuery::LargestTime)
        }
        _ => false,
    }
}

impl LastMessageCalls {
    pub(super) fn await_confirmation(&mut self, last: Position) {
        self.last_at_open = Some(last);
    }

    /// Whether the log withholds entries that an earlier owner may have shown.
    fn is_behind(&self, log: &TopicLog) -> bool {
        let has_inherited_txn = log.is_recovering() && log.txns().first_uncommitted().is_some();
        has_inherited_txn || self.last_at_open.is_some_and(|last| log.withholds(last))
    }

    pub(super) fn admit(&mut self, call: TopicCall, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> Option<TopicCall> {
        let wants_id =
            matches!(call, TopicCall::LastMessage { .. } | TopicCall::Admin { op: TopicOp::LastMessageId, .. });
        if (wants_id || uses_latest_state(&call)) && self.is_behind(log) {
            if self.waiting.len() < WAITERS_MAX {
                self.waiting.push(call);
            } else {
                let reason = format!("topic {} has just opened, and its end is not known yet; try again", log.name());
                call.reject(ErrorCode::NotReady, &reason, env.out);
            }
            return None;
        }
        if !wants_id {
            return Some(call);
        }
        let Some((position, None)) = log.last_visible() else { return Some(call) };
        if self.reading.is_none() {
            match log.read(Requester::LastMessage, env.now, position, 1, 1) {
                Read::Ready(entries) => {
                    remember(position, &entries, log);
                    return Some(call);
                }
                Read::AtTail => return Some(call),
                Read::Pending(_) => self.reading = Some(position),
                Read::Busy => (),
            }
        }
        if self.reading.is_some() && self.waiting.len() < WAITERS_MAX {
            self.waiting.push(call);
        } else {
            call.reject(ErrorCode::NotReady, "the log is busy; try again", env.out);
        }
        None
    }

    pub(super) fn handle_read(
        &mut self,
        result: Result<&[Entry], &ReadError>,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        match (self.reading.take(), result) {
            (Some(position), Ok(entries)) => remember(position, entries, log),
            (_, Err(error)) => self.reject_all(&error.to_string(), env),
            (None, Ok(_)) => (),
        }
    }

    pub(super) fn take_resumed(&mut self, log: &TopicLog) -> Vec<TopicCall> {
        if self.reading.is_none() && !self.is_behind(log) { std::mem::take(&mut self.waiting) } else { Vec::new() }
    }

    pub(super) fn reject_all(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        self.waiting.drain(..).for_each(|call| call.reject(ErrorCode::NotReady, reason, env.out));
    }
}

fn remember(position: Position, entries: &[Entry], log: &mut TopicLog) {
    let view =
        entries.first().filter(|entry| entry.position == position).and_then(|entry| EntryView::of(&entry.data).ok());
    log.participant().last_batch_index = Some((position, view.map_or(-1, |view| batch_index(&view))));
}
