//! Helpers to build broker commands and to read their replies.

use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use api::admin_command::{AdminCommand, AdminReply, BrokerStats, FailureKind, TopicOp};
use api::throttling::Throttling;
use base::{TenantName, TopicName};

pub(crate) fn broker_stats(then: impl FnOnce(&Context<'_>, BrokerStats) -> Next + Send + 'static) -> Next {
    Step::command(AdminCommand::BrokerStats, move |context, reply| match reply {
        AdminReply::BrokerStats(stats) => then(context, *stats),
        _ => Err(unexpected()),
    })
}

/// Continues with `None` if the tenant does not exist.
pub(crate) fn throttling(
    tenant: TenantName,
    then: impl FnOnce(&Context<'_>, Option<Throttling>) -> Next + Send + 'static,
) -> Next {
    Step::command(AdminCommand::Throttling { tenants: vec![tenant] }, move |context, reply| match reply {
        AdminReply::Throttling(mut found) => then(context, found.pop().map(|(_, throttling)| throttling)),
        _ => Err(unexpected()),
    })
}

/// Returns the first failure that is not of the `tolerated` kind.
pub(crate) fn check_all(replies: Vec<AdminReply>, tolerated: Option<FailureKind>) -> Result<(), ApiError> {
    for reply in replies {
        match reply {
            AdminReply::Failed(failure) if Some(failure.kind) != tolerated => return Err(failure.into()),
            _ => (),
        }
    }
    Ok(())
}

/// Returns the first failure other than `NotFound`: an already deleted topic counts as success.
pub(crate) fn check_deleted(replies: Vec<AdminReply>) -> Result<(), ApiError> {
    check_all(replies, Some(FailureKind::NotFound))
}

pub(crate) fn command(topic: TopicName, op: TopicOp) -> AdminCommand {
    AdminCommand::Topic { topic, op }
}

pub(crate) fn unexpected() -> ApiError {
    ApiError::new(500, "unexpected reply from the broker")
}

/// Runs `op` on each topic, skipping topics deleted meanwhile.
pub(crate) fn query_each(
    topics: Vec<TopicName>,
    op: &TopicOp,
    then: impl FnOnce(&Context<'_>, Vec<(TopicName, AdminReply)>) -> Next + Send + 'static,
) -> Next {
    Step::commands(for_each(&topics, op), move |context, replies| {
        let mut results = Vec::with_capacity(topics.len());
        for (name, reply) in topics.into_iter().zip(replies) {
            match reply {
                AdminReply::Failed(failure) if failure.kind == FailureKind::NotFound => (),
                AdminReply::Failed(failure) => return Err(failure.into()),
                reply => results.push((name, reply)),
            }
        }
        then(context, results)
    })
}

/// One command with `op` for each topic.
pub(crate) fn for_each(topics: &[TopicName], op: &TopicOp) -> Vec<AdminCommand> {
    topics.iter().map(|topic| command(topic.clone(), op.clone())).collect()
}

/// The error for a reply that is not of the expected kind.
pub(crate) fn failure_of(reply: AdminReply) -> ApiError {
    if let AdminReply::Failed(failure) = reply { failure.into() } else { unexpected() }
}
