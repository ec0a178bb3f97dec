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

/// Returns the first failure other than `NotFound`: an already deleted topic counts as success.
pub(crate) fn check_deleted(replies: Vec<AdminReply>) -> Result<(), ApiError> {
    let failure = replies.into_iter().find_map(|reply| match reply {
        AdminReply::Failed(failure) if failure.kind != FailureKind::NotFound => Some(failure),
        _ => None,
    });
    failure.map_or(Ok(()), |failure| Err(failure.into()))
}

pub(crate) fn command(topic: TopicName, op: TopicOp) -> AdminCommand {
    AdminCommand::Topic { topic, op }
}

pub(crate) fn unexpected() -> ApiError {
    ApiError::new(500, "unexpected reply from the broker")
}
