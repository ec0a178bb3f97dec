//! Queries of the local broker's state that is not in its context.

use crate::step::{Context, Next, Step};
use crate::topics::unexpected;
use api::admin_command::{AdminCommand, AdminReply, BrokerStats};
use api::throttling::Throttling;
use base::TenantName;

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
