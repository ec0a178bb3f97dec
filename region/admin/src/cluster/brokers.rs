//! Broker endpoints: list, leader, version, owned namespaces and internal configuration.

use crate::cluster::clusters;
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content, text};
use crate::{HttpResponse, Scheme};
use base::{NamespaceName, NodeId};
use membership::{IsolationRole, address_of};
use serde_json::json as object;
use std::collections::BTreeMap;
use tenancy::keys;

/// The live brokers by their Pulsar names: `host:port` of the HTTP listener.
pub(crate) fn names(context: &Context<'_>) -> Vec<String> {
    let serves = |node: NodeId| context.core.cluster.view().is_none_or(|view| view.role(node).serves());
    live(context).into_iter().filter(|(node, _)| serves(*node)).map(|(_, name)| name).collect()
}

fn live(context: &Context<'_>) -> Vec<(NodeId, String)> {
    let core = context.core;
    match core.cluster.view() {
        Some(view) => view.live_nodes().filter_map(|node| Some((node, view.node(node)?.name().to_owned()))).collect(),
        None => vec![(core.options.node, address_of(&core.options.http_url).to_owned())],
    }
}

/// The live broker with this name.
pub(crate) fn find_by_name(context: &Context<'_>, name: &str) -> Result<(NodeId, String), ApiError> {
    let found = live(context).into_iter().find(|(_, own)| own.eq_ignore_ascii_case(address_of(name)));
    found.ok_or_else(|| ApiError::new(404, format!("Broker id '{name:.255}' not found in available brokers.")))
}

pub(crate) fn version(context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(text(context.core.options.server_version.clone())))
}

pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(redirect_to_cluster(context, &call, "")?.unwrap_or_else(|| json(&names(context)))))
}

/// 307 to the cluster in the path, with `rest` appended; `None` for the local cluster.
fn redirect_to_cluster(context: &Context<'_>, call: &Call, rest: &str) -> Result<Option<HttpResponse>, ApiError> {
    if ["", context.directory().cluster_name().as_str()].contains(&call.param("cluster")) {
        return Ok(None);
    }
    let cluster = call.cluster()?;
    let data = context.directory().cluster(&cluster).ok_or_else(|| clusters::missing(&cluster))?;
    let (urls, scheme) = match call.scheme {
        Scheme::Http => (&data.service_url, "http://"),
        Scheme::Https => (&data.service_url_tls, "https://"),
    };
    let first = urls.as_deref().and_then(|urls| urls.split(',').next());
    let url = first.filter(|url| url.starts_with(scheme) && url.bytes().all(|byte| byte.is_ascii_graphic()));
    let url = url.ok_or_else(|| {
        ApiError::new(404, format!("cluster {cluster} has no {scheme} address here: ask one of its brokers"))
    })?;
    let location = format!("{}/admin/v2/brokers/{cluster}{rest}", url.trim_end_matches('/'));
    Ok(Some(HttpResponse { status: 307, headers: vec![("Location".to_owned(), location)], ..no_content() }))
}

pub(crate) fn leader(context: &Context<'_>, _call: Call) -> Next {
    let core = context.core;
    let electing = || ApiError::new(503, "a leader election is in progress: try again");
    let url = match core.cluster.view() {
        None => &core.options.http_url,
        Some(view) => &core.leader.and_then(|leader| view.node(leader)).ok_or_else(electing)?.http_url,
    };
    Ok(Step::Reply(json(&object!({ "serviceUrl": url, "brokerId": address_of(url) }))))
}

#[derive(Clone, Copy, serde::Serialize)]
struct Owned {
    broker_assignment: &'static str,
    is_controlled: bool,
    is_active: bool,
}

/// Needs no forwarding within a region: every node knows all bundle owners.
pub(crate) fn owned_namespaces(context: &Context<'_>, call: Call) -> Next {
    if let Some(there) =
        redirect_to_cluster(context, &call, &format!("/{}/ownedNamespaces", keys::encode(call.param("broker"))))?
    {
        return Ok(Step::Reply(there));
    }
    let core = context.core;
    let (node, name) = find_by_name(context, call.param("broker"))?;
    let state = |namespace: &NamespaceName, is_active: bool| {
        let pool = core.isolation.policy_of(namespace);
        let broker_assignment = match pool.and_then(|(_, pool)| pool.role(&name)) {
            Some(IsolationRole::Primary) => "primary",
            Some(IsolationRole::Secondary) => "secondary",
            None => "shared",
        };
        Owned { broker_assignment, is_controlled: pool.is_some(), is_active }
    };
    let mut owned: BTreeMap<String, Owned> = BTreeMap::new();
    if let Some(view) = core.cluster.view() {
        for ((namespace, range), record) in view.bundles_on(node) {
            owned.insert(format!("{namespace}/{range}"), state(namespace, record.moving_to.is_none()));
        }
    } else {
        for (namespace, record) in core.directory.namespaces() {
            let state = state(namespace, true);
            owned.extend(record.policies.bundles.ranges().map(|range| (format!("{namespace}/{range}"), state)));
        }
    }
    Ok(Step::Reply(json(&owned)))
}

pub(crate) fn internal_configuration(_context: &Context<'_>, _call: Call) -> Next {
    // There is no ZooKeeper: metadata and ledgers live in the brokers themselves.
    Ok(Step::Reply(json(&object!({
        "metadataStoreUrl": "meridian:embedded",
        "zookeeperServers": "",
        "configurationMetadataStoreUrl": "meridian:embedded",
        "configurationStoreServers": "",
        "ledgersRootPath": "/ledgers",
        "bookkeeperMetadataServiceUri": "meridian:embedded",
    }))))
}
