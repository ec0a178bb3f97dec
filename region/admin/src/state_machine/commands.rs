//! Execution of a request's broker commands: locally, on the topic owners, or by redirecting the client.
//!
//! **Invariants** (numbered as in `state_machine`)
//! - I3  at most `COMMANDS_IN_FLIGHT` commands of a request are in flight.
//! - I5  the peer responses for one request total at most `GATHERED_BYTES_MAX` before they are merged.
//! - I6  a request is never redirected after part of it was forwarded.
//! - I7  a best-effort step yields after every `COMMANDS_IN_FLIGHT` commands, because the local broker may reply at once. The time
//!   until it resumes does not count for its deadline.

use super::task::Batch;
use super::{AdminApi, AdminEffect, COMMANDS_IN_FLIGHT, GATHERED_BYTES_MAX, State, TASK_TIME_MAX, Task};
use crate::HttpId;
use crate::handler::forwarding;
use crate::handler::forwarding::{Destination, Plan};
use crate::handler::step::{Context, OwnerSearch, Step, Then};
use crate::http::response::ApiError;
use api::admin_command::{AdminCommand, AdminFailure, AdminReply, FailureKind};
use api::io::AdminId;
use base::{Effects, Now};
use context::BrokerContext;
use std::time::Duration;

impl AdminApi {
    /// Records a command's reply, from the local broker or from a peer. `bytes` is the size of a peer's response.
    pub(super) fn record_reply(
        &mut self,
        now: Now,
        command_id: u64,
        reply: AdminReply,
        bytes: usize,
        core: &BrokerContext,
        fx: &mut Effects<AdminEffect>,
    ) {
        let Some((number, index)) = self.in_flight.remove(&command_id) else { return };
        let Some(task) = self.tasks.get_mut(&number) else { return };
        if matches!(task.state, State::Authentication { .. }) {
            return self.finish_key_fetch(&Context { now, core }, number, reply, fx);
        }
        let State::Broker { replies, open, gathered, best_effort, .. } = &mut task.state else { return };
        *gathered += bytes;
        if let Some(slot) = replies.get_mut(index) {
            *slot = Some(if *gathered > GATHERED_BYTES_MAX { too_large() } else { reply }); // I5
        }
        *open -= 1;
        if best_effort.is_none() {
            task.deadline = now.mono + TASK_TIME_MAX;
        }
        self.pump(&Context { now, core }, number, fx);
    }

    /// Looks up the owners of the commands' topics, then redirects the client or routes each command.
    pub(super) fn route_commands(
        &mut self,
        context: &Context<'_>,
        number: u64,
        http: HttpId,
        (commands, then, search): (Vec<AdminCommand>, Then<Vec<AdminReply>>, OwnerSearch),
        fx: &mut Effects<AdminEffect>,
    ) {
        if !search.resolved {
            let next = forwarding::resolve_owners(context.core, commands, then, search.rounds);
            return self.advance(context, number, http, next, fx);
        }
        let destinations = || commands.iter().map(|command| forwarding::destination(context.core, command));
        if let (Plan::Redirect(node), Some((scheme, target))) =
            (forwarding::plan(destinations()), self.targets.get(&http))
            && let Some(response) = forwarding::redirect(context.core, node, *scheme, target)
        {
            return self.advance(context, number, http, Ok(Step::Reply(response)), fx);
        }
        if destinations().any(|destination| destination != Destination::Local) {
            self.targets.remove(&http); // I6
        }
        let then = forwarding::retry_moved(commands.clone(), then, search.rounds);
        self.send_all(context, number, http, (commands, then, None), fx);
    }

    pub(super) fn send_all(
        &mut self,
        context: &Context<'_>,
        number: u64,
        http: HttpId,
        (commands, then, time): (Vec<AdminCommand>, Then<Vec<AdminReply>>, Option<Duration>),
        fx: &mut Effects<AdminEffect>,
    ) {
        let replies = commands.iter().map(|_| None).collect();
        let queue = commands.into_iter().enumerate().collect();
        let best_effort = time.map(|_| Batch::default());
        let state = State::Broker { queue, replies, open: 0, gathered: 0, best_effort, then };
        self.tasks.insert(number, Task { http, deadline: context.now.mono + time.unwrap_or(TASK_TIME_MAX), state });
        self.pump(context, number, fx);
    }

    /// Continues a task that has yielded.
    pub(super) fn resume(&mut self, context: &Context<'_>, number: u64, fx: &mut Effects<AdminEffect>) {
        if let Some(Task { state: State::Broker { best_effort: Some(batch), .. }, deadline, .. }) =
            self.tasks.get_mut(&number)
        {
            let now = context.now.mono;
            *deadline = *deadline + now.since(std::mem::take(batch).yielded_at.unwrap_or(now)); // I7
            self.pump(context, number, fx);
        } else if let Some(Task { http, state: State::Yield { then } | State::Queue { then }, .. }) =
            self.tasks.remove(&number)
        {
            self.advance(context, number, http, then(context, ()), fx);
        }
    }

    /// Continues or fails a task whose deadline has passed (I1).
    pub(super) fn time_out(&mut self, context: &Context<'_>, number: u64, fx: &mut Effects<AdminEffect>) {
        let Some(Task { http, state, .. }) = self.tasks.remove(&number) else { return };
        let next = match state {
            State::Wait { then, .. } => then(context, ()),
            State::Broker { best_effort: Some(_), replies, then, .. } => {
                let late = || {
                    AdminReply::Failed(AdminFailure::new(FailureKind::Unavailable, "its owner did not respond in time"))
                };
                then(context, replies.into_iter().map(|reply| reply.unwrap_or_else(late)).collect())
            }
            _ => {
                let reason = "the request timed out and the outcome is not known: check the state before retrying";
                Err(ApiError::new(503, reason))
            }
        };
        // Under a new number, so that late replies find no task.
        let number = self.next_number();
        self.advance(context, number, http, next, fx);
    }

    /// Sends a task's next commands, or resumes the task after the last reply.
    pub(super) fn pump(&mut self, context: &Context<'_>, number: u64, fx: &mut Effects<AdminEffect>) {
        let Some(task) = self.tasks.get_mut(&number) else { return };
        let State::Broker { queue, replies, open, best_effort, .. } = &mut task.state else { return };
        // I3
        while *open < COMMANDS_IN_FLIGHT {
            if let Some(batch) = best_effort.as_mut().filter(|_| !queue.is_empty()) {
                if batch.sent == COMMANDS_IN_FLIGHT {
                    batch.yielded_at.get_or_insert(context.now.mono); // I7
                    return;
                }
                batch.sent += 1;
            }
            let Some((index, command)) = queue.pop_front() else { break };
            let destination = forwarding::destination(context.core, &command);
            if let (Destination::Unowned, Some(slot)) = (destination, replies.get_mut(index)) {
                *slot = Some(forwarding::unowned_failure());
                continue;
            }
            *open += 1;
            self.last_number += 1;
            let command_id = self.last_number;
            self.in_flight.insert(command_id, (number, index));
            fx.push(match destination {
                Destination::Node(node) => self.peers.send(context.now, command_id, node, command, context.core),
                Destination::Local | Destination::Unowned => AdminEffect::Broker { id: AdminId(command_id), command },
            });
        }
        if *open > 0 {
            return;
        }
        if let Some(Task { http, state: State::Broker { replies, then, .. }, .. }) = self.tasks.remove(&number) {
            let next = then(context, replies.into_iter().flatten().collect());
            self.advance(context, number, http, next, fx);
        }
    }
}

/// The failure that replaces a reply beyond `GATHERED_BYTES_MAX`.
fn too_large() -> AdminReply {
    let reason = format!(
        "the responses of all nodes total more than {} MiB: query each topic separately",
        GATHERED_BYTES_MAX >> 20
    );
    AdminReply::Failed(AdminFailure::new(FailureKind::TooMany, reason))
}
