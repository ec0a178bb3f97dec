//! Collection of node and topic metrics from the broker, in batches with a yield between them.

use crate::handler::commands;
use crate::handler::commands::unexpected;
use crate::handler::step::{Context, Next, Step};
use crate::metrics::snapshot::{Members, MetricsSnapshot};
use crate::metrics::usage::TenantsUsage;
use api::admin_command::{AdminCommand, AdminReply};
use api::stats::TopicMetrics;
use base::OwnerId;

/// Continues with a snapshot without topics.
pub(crate) fn of_node(then: impl FnOnce(&Context<'_>, MetricsSnapshot) -> Next + Send + 'static) -> Next {
    commands::broker_stats(move |context, broker| {
        let core = context.core;
        let (tenants, members) = (TenantsUsage::of(core), Members::of(core.cluster.view()));
        let (options, disks) = (core.options.clone(), core.disks.clone());
        then(context, MetricsSnapshot { options, disks, broker, tenants, members, batches: Vec::new() })
    })
}

/// Continues with a snapshot of the node and all its loaded topics.
pub(crate) fn take(then: impl FnOnce(&Context<'_>, MetricsSnapshot) -> Next + Send + 'static) -> Next {
    of_node(move |_, node| gather(node, None, |_, snapshot, list| snapshot.batches.push(list), then))
}

/// Passes each batch after `after` to `add`, then continues with the accumulated value.
pub(crate) fn gather<T: Send + 'static>(
    mut gathered: T,
    after: Option<OwnerId>,
    add: fn(&Context<'_>, &mut T, Vec<TopicMetrics>),
    then: impl FnOnce(&Context<'_>, T) -> Next + Send + 'static,
) -> Next {
    Step::command(AdminCommand::TopicMetrics { after }, move |context, reply| {
        let AdminReply::TopicMetrics { list, last } = reply else { return Err(unexpected()) };
        add(context, &mut gathered, list);
        match last {
            Some(_) => Ok(Step::Yield { then: Box::new(move |_, ()| gather(gathered, last, add, then)) }),
            None => then(context, gathered),
        }
    })
}
