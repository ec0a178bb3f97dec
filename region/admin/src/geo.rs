//! Geo-replication monitoring: replication lag and log digests. A Meridian extension.
//!
//! Each node reports the topics that it serves and lists the other nodes; the client merges their responses. Topics are collected
//! in batches, yielding in between.
//!
//! **Out of scope**  Aggregation, status texts and comparison (`parity`); topic state (`broker`).

pub(crate) mod emptied;
pub(crate) mod failover;
pub(crate) mod late;
pub(crate) mod primaries;
pub(crate) mod protection;
pub(crate) mod readiness;
pub(crate) mod removal;
pub(crate) mod switchover;
mod topic_scan;

use crate::handler::call::Call;
use crate::handler::commands::{command, unexpected};
use crate::handler::record::require_namespace;
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{existing, require_persistent, single};
use crate::http::listeners::web_urls;
use crate::http::response::{ApiError, json};
use api::admin_command::{AdminCommand, AdminReply, SurveyCursor, TopicOp, TopicScope};
use base::{NamespaceName, RegionName, TopicName};
use context::BrokerContext;
use parity::{NodeAddress, RegionConnection, ReplicationPolicies, ReplicationPolicy, StatusBuilder};
use std::collections::{BTreeMap, BTreeSet};

/// Default and maximum number of topics listed per region.
const TOPICS_DEFAULT: usize = 20;
const TOPICS_MAX: usize = 10_000;
/// Maximum regions in one comparison: the number of region ids.
const REGIONS_MAX: usize = 255;
/// Topic policies scanned per page.
const POLICIES_MAX: usize = 1_000;

pub(crate) fn of_region(context: &Context<'_>, call: Call) -> Next {
    status(context, &call, TopicScope::Region)
}

pub(crate) fn of_tenant(context: &Context<'_>, call: Call) -> Next {
    let tenant = call.tenant()?;
    if context.directory().tenant(&tenant).is_none() {
        return Err(ApiError::new(404, format!("Tenant {tenant} does not exist")));
    }
    status(context, &call, TopicScope::Tenant(tenant))
}

pub(crate) fn of_namespace(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.known_namespace(context)?;
    status(context, &call, TopicScope::Namespace(namespace))
}

pub(crate) fn of_topic(context: &Context<'_>, call: Call) -> Next {
    require_persistent(&call.topic()?)?;
    status(context, &call, TopicScope::Topic(existing(context, &call)?))
}

fn status(context: &Context<'_>, call: &Call, scope: TopicScope) -> Next {
    let topics_max = match call.query.get("topics").map(|text| text.parse::<usize>()) {
        None => TOPICS_DEFAULT,
        Some(Ok(count)) if count <= TOPICS_MAX => count,
        Some(_) => return Err(ApiError::bad_value(format!("topics must be a number up to {TOPICS_MAX}"))),
    };
    let (regions, unreplicated) = connections(context, |namespace| scope.covers_namespace(namespace));
    let mut surveyor = StatusBuilder::new(context.now.wall_ms, topics_max);
    regions.into_iter().for_each(|(region, connection)| surveyor.add_region(&region, connection));
    gather(Box::new(surveyor), scope, unreplicated, None, call.listener.clone())
}

/// The connection state of the other regions, and how many of the selected namespaces are not replicated.
pub(crate) fn connections(
    context: &Context<'_>,
    is_selected: impl Fn(&NamespaceName) -> bool,
) -> (Vec<(RegionName, RegionConnection)>, u64) {
    let core = context.core;
    let own = &core.options.region_name;
    let mut needed = BTreeSet::new();
    let mut unreplicated = 0;
    for (_, record) in context.directory().namespaces().filter(|(name, _)| is_selected(name)) {
        let others: Vec<&RegionName> =
            record.policies.replication_clusters.iter().filter(|region| *region != own).collect();
        unreplicated += u64::from(others.is_empty());
        needed.extend(others);
    }
    let regions = context
        .directory()
        .clusters()
        .filter(|(region, data)| *region != own && data.number.is_some() && !data.witness);
    let connected =
        |region: &RegionName| RegionConnection { is_needed: needed.contains(region), ..core.connection(region) };
    (regions.map(|(region, _)| (region.clone(), connected(region))).collect(), unreplicated)
}

fn gather(
    mut surveyor: Box<StatusBuilder>,
    scope: TopicScope,
    unreplicated: u64,
    from: Option<SurveyCursor>,
    listener: Option<String>,
) -> Next {
    Step::command(AdminCommand::Survey { from, scope: scope.clone() }, move |context, reply| {
        let AdminReply::Survey { list, next } = reply else { return Err(unexpected()) };
        for (topic, state) in list {
            match state {
                Ok(links) => surveyor.add_topic(&topic, links),
                Err(reason) => surveyor.add_uncounted(&topic, reason),
            }
        }
        match next {
            Some(next) => Ok(Step::Yield {
                then: Box::new(move |_, ()| gather(surveyor, scope, unreplicated, Some(next), listener)),
            }),
            None => {
                let core = context.core;
                let survey =
                    surveyor.finish(&core.options.region_name, unreplicated, other_nodes(core, listener.as_deref()));
                Ok(Step::Reply(json(&survey)))
            }
        }
    })
}

fn other_nodes(core: &BrokerContext, listener: Option<&str>) -> Vec<NodeAddress> {
    let Some(view) = core.cluster.view() else { return Vec::new() };
    let others = view.expected_nodes().filter(|(node, _, _)| *node != core.options.node);
    let address = others.map(|(node, record, _)| {
        let (http_url, https_url) = web_urls(core, listener, record);
        NodeAddress { id: node.0, is_up: view.alive(node).is_some(), http_url, https_url }
    });
    address.collect()
}

/// Topics that were deleted here while other regions may have them, and when.
pub(crate) fn deleted(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    let directory = context.directory();
    let is_back = |topic: &TopicName| directory.has_topic(topic) || directory.partitions(topic).is_some();
    let gone = directory.tombstones().topics_of(&namespace).filter(|(topic, _)| !is_back(topic));
    let gone: BTreeMap<String, u64> = gone.map(|(topic, mark)| (topic.to_string(), mark.deleted_ms)).collect();
    Ok(Step::Reply(json(&gone)))
}

/// The effective replication policy of a namespace, and one page of the topics whose policy differs from it.
pub(crate) fn policies(context: &Context<'_>, call: Call) -> Next {
    let name = call.namespace()?;
    let directory = context.directory();
    require_namespace(context, &name)?;
    let namespace = directory.effective_of_namespace(&name).map(ReplicationPolicy::from).unwrap_or_default();
    let after = call.query.get("after").map_or("", String::as_str);
    let page: Vec<TopicName> = directory.topics_with_policies(&name, after).take(POLICIES_MAX).collect();
    let next = page.get(POLICIES_MAX - 1).map(|last| last.local().to_owned());
    let resolved = page.into_iter().filter_map(|topic| {
        let policy = ReplicationPolicy::from(directory.effective(&topic)?);
        (policy != namespace).then_some((topic, policy))
    });
    let topics = resolved.collect();
    Ok(Step::Reply(json(&ReplicationPolicies { namespace, topics, next })))
}

pub(crate) fn digest(context: &Context<'_>, call: Call) -> Next {
    let topic = single(context, &call)?;
    require_namespace(context, topic.namespace())?;
    let request: parity::DigestRequest = call.required("digest request")?;
    let regions: BTreeSet<&RegionName> = request.among.iter().collect();
    if request.block_entries == 0
        || regions.is_empty()
        || request.among.len() > REGIONS_MAX
        || request.open.len() > REGIONS_MAX
    {
        let reason = format!("blockEntries must be 1 or more; among must name 1 to {REGIONS_MAX} regions");
        return Err(ApiError::bad_value(reason));
    }
    Step::command(command(topic, TopicOp::Digest(Box::new(request))), |_, reply| match reply {
        AdminReply::Digest(piece) => Ok(Step::Reply(json(&piece))),
        _ => Err(unexpected()),
    })
}

/// The acknowledgement state of replicated subscriptions.
pub(crate) fn acked(context: &Context<'_>, call: Call) -> Next {
    let topic = single(context, &call)?;
    require_namespace(context, topic.namespace())?;
    let request: parity::AckCheckRequest = call.required("acknowledgement state request")?;
    Step::command(command(topic, TopicOp::Acked(Box::new(request))), |_, reply| match reply {
        AdminReply::Acked(response) => Ok(Step::Reply(json(&response))),
        _ => Err(unexpected()),
    })
}
