//! Collection of node and topic metrics from the broker, in batches with a yield between them.

use crate::handler::commands;
use crate::handler::commands::unexpected;
use crate::handler::step::{Context, Next, Step};
use crate::metrics::snapshot::{Members, MetricsSnapshot};
use crate::metrics::usage::TenantsUsage;
use api::admin_command::{AdminCommand, AdminReply};
use api::stats::TopicMetrics;
use base::NamespaceName;
use base::OwnerId;
use parity::StateKind;

/// Continues with a snapshot without topics.
pub(crate) fn of_node(then: impl FnOnce(&Context<'_>, MetricsSnapshot) -> Next + Send + 'static) -> Next {
    commands::broker_stats(move |context, broker| {
        let core = context.core;
        let tenants = TenantsUsage::of(core);
        let members = Members::of(core);
        let options = core.options.clone();
        let disks = core.disks.clone();
        then(
            context,
            MetricsSnapshot {
                options,
                disks,
                broker,
                tenants,
                overdue_tables: core.deleted_tables.overdue(context.now.wall_ms),
                members,
                obstacles: Default::default(),
                failovers: Default::default(),
                batches: Vec::new(),
            },
        )
    })
}

/// Continues with a snapshot of the node and all its loaded topics.
pub(crate) fn take(then: impl FnOnce(&Context<'_>, MetricsSnapshot) -> Next + Send + 'static) -> Next {
    of_node(move |_, node| gather(node, None, |_, snapshot, list| snapshot.batches.push(list), then))
}

const NAMESPACES_PER_STEP: usize = 32;

type WithSnapshot = Box<dyn FnOnce(MetricsSnapshot) -> Next + Send>;

/// Adds the obstacles to moves of the namespaces after `after`, then those that this node's topics know of.
pub(crate) fn add_obstacles(
    context: &Context<'_>,
    mut snapshot: MetricsSnapshot,
    after: Option<&NamespaceName>,
    then: WithSnapshot,
) -> Next {
    snapshot.failovers.emptied = context.core.emptied.len() as u64;
    let page: Vec<_> = context.directory().primaries(after).take(NAMESPACES_PER_STEP).map(|(name, _)| name).collect();
    let region = (!page.is_empty()).then(|| context.core.region_inventory(context.now));
    for (name, region) in page.iter().zip(region.iter().cycle()) {
        let verdicts = context.core.verdicts(context.now.mono, region, name);
        snapshot.failovers.add(name, &verdicts, context.core);
        for verdict in verdicts.iter().filter(|_| context.core.is_primary_of(name)) {
            let counts = snapshot.obstacles.entry(((*name).clone(), verdict.standby.clone())).or_default();
            for obstacle in verdict.obstacles().iter().filter(|one| one.fails_check()) {
                *counts.entry(obstacle.kind).or_default() += 1;
            }
        }
    }
    match page.get(NAMESPACES_PER_STEP - 1).copied().cloned() {
        Some(last) => {
            Ok(Step::Yield { then: Box::new(move |context, ()| add_obstacles(context, snapshot, Some(&last), then)) })
        }
        None if snapshot.obstacles.is_empty() => then(snapshot),
        None => add_stalled_links(snapshot, None, then),
    }
}

fn add_stalled_links(mut snapshot: MetricsSnapshot, after: Option<OwnerId>, then: WithSnapshot) -> Next {
    Step::command(AdminCommand::Lags { after }, move |_, reply| {
        let AdminReply::Lags { list, last } = reply else { return Err(unexpected()) };
        for (topic, links) in list {
            for link in links.into_iter().filter(|link| link.error.is_some()) {
                if let Some(counts) = snapshot.obstacles.get_mut(&(topic.namespace().clone(), link.region)) {
                    *counts.entry(StateKind::Messages).or_default() += 1;
                }
            }
        }
        match last {
            Some(_) => Ok(Step::Yield { then: Box::new(move |_, ()| add_stalled_links(snapshot, last, then)) }),
            None => then(snapshot),
        }
    })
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
