//! Bundle operations: unload, move to a chosen node, split, delete, and topic hash positions.
//!
//! **Out of scope**  Closing topics and ownership meanwhile (`broker`); whole namespaces (`hand_over`).

use crate::handler::call::Call;
use crate::handler::commands::{check_deleted, unexpected};
use crate::handler::forwarding::{redirect, unreachable};
use crate::handler::record::policies;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use crate::namespaces::operations::done;
use crate::namespaces::sweep::Sweep;
use api::admin_command::{AdminCommand, AdminReply, SplitStrategy, TopicOp};
use base::{Domain, NamespaceName, NodeId, TopicName};
use context::BrokerContext;
use membership::{BundleId, Owner, View};
use meta_api::MetaResponse;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::{BundleRange, topic_hash};

/// Pulsar's names of the split algorithms.
const ALGORITHMS: [&str; 3] = ["range_equally_divide", "topic_count_equally_divide", "specified_positions_divide"];

const DOMAINS: &[Domain] = &[Domain::Persistent, Domain::NonPersistent];

pub(crate) fn range(text: &str) -> Result<BundleRange, ApiError> {
    BundleRange::parse(text)
        .ok_or_else(|| ApiError::bad_value("Invalid bundle range: a bundle is written 0x00000000_0x40000000"))
}

/// Checks that a range covers one or more whole bundles of the namespace.
pub(crate) fn require(context: &Context<'_>, namespace: &NamespaceName, range: BundleRange) -> Result<(), ApiError> {
    let boundaries = policies(context, namespace)?.bundles.boundaries();
    match [("lower", range.lower), ("upper", range.upper)].iter().find(|(_, end)| !boundaries.contains(end)) {
        Some((end, _)) => Err(ApiError::bad_value(format!(
            "Invalid {end} boundary for bundle {namespace}/{range}: the namespace's bundles lists them"
        ))),
        None => Ok(()),
    }
}

/// The hashes of the bundle's topics, or of those that the query names; a partitioned topic stands for its partitions.
pub(crate) fn hash_positions(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    let range = range(call.param("bundle"))?;
    require(context, &namespace, range)?;
    // The Java client form-encodes each name a second time.
    let name = |text: String| match text.contains('/') {
        true => TopicName::parse(&text),
        false => TopicName::parse(&tenancy::keys::decode(&text.replace('+', " ")).unwrap_or(text)),
    };
    let wanted = call.query_values("topics").into_iter().map(name).collect::<Result<BTreeSet<_>, _>>()?;
    let add = |(wanted, found): &mut (BTreeSet<TopicName>, BTreeMap<String, u32>), topic: TopicName| {
        if wanted.is_empty() || wanted.contains(&topic) || wanted.contains(&topic.partitioned()) {
            found.insert(topic.to_string(), topic_hash(&topic));
        }
    };
    Sweep::of(namespace.clone(), DOMAINS, range).fold(
        context,
        (wanted, BTreeMap::new()),
        add,
        Box::new(move |_, (_, found)| {
            Ok(Step::Reply(json(&HashPositions { namespace, bundle: range.to_string(), topic_hash_positions: found })))
        }),
    )
}

#[derive(serde::Serialize)]
#[serde(rename_all = "camelCase")]
struct HashPositions {
    namespace: NamespaceName,
    bundle: String,
    topic_hash_positions: BTreeMap<String, u32>,
}

/// Continues with the bundle in the path: a range, `LARGEST` (most topics) or `HOT` (most traffic).
fn with_bundle(context: &Context<'_>, call: Call, then: fn(&Context<'_>, &Call, BundleId) -> Next) -> Next {
    let namespace = call.known_namespace(context)?;
    let range = match call.param("bundle") {
        "LARGEST" => largest(context, &namespace),
        "HOT" => {
            let command = AdminCommand::HottestBundle { namespace: namespace.clone() };
            return Step::command(command, move |context, reply| match reply {
                AdminReply::HottestBundle(Some(range)) => then(context, &call, (namespace, range)),
                AdminReply::HottestBundle(None) => {
                    Err(ApiError::new(412, format!("no bundle of namespace {namespace} carries any traffic")))
                }
                _ => Err(unexpected()),
            });
        }
        text => BundleRange::parse(text),
    };
    let range = range.ok_or_else(|| {
        ApiError::bad_value(
            "a bundle is written 0x00000000_0x40000000, or LARGEST or HOT for the one with the most topics or traffic",
        )
    })?;
    then(context, &call, (namespace, range))
}

fn largest(context: &Context<'_>, namespace: &NamespaceName) -> Option<BundleRange> {
    let directory = context.directory();
    let topics = DOMAINS.iter().flat_map(|domain| directory.iter_topics(namespace, *domain, None));
    let mut hashes: Vec<u32> = topics.map(|topic| topic_hash(&topic)).collect();
    hashes.sort_unstable();
    let below = |boundary: u32| hashes.partition_point(|hash| *hash < boundary);
    let count = |range: &BundleRange| below(range.upper) - below(range.lower);
    directory.namespace(namespace)?.bundles.ranges().max_by_key(count)
}

// ── Unloading

pub(crate) fn unload(context: &Context<'_>, call: Call) -> Next {
    with_bundle(context, call, unload_bundle)
}

fn unload_bundle(context: &Context<'_>, call: &Call, bundle: BundleId) -> Next {
    require(context, &bundle.0, bundle.1)?;
    if let Some(view) = context.core.cluster.view()
        && let Some(destination) = call.query.get("destinationBroker").filter(|text| !text.is_empty())
    {
        let to = find_node(view, destination)?;
        crate::cluster::placement::isolation::require_allowed(view, &bundle.0, to)?;
        return move_to(view, bundle, to);
    }
    let path = format!("/admin/v2/namespaces/{}/{}/unload", bundle.0, bundle.1);
    release(context, call.scheme, bundle, &path)
}

/// As in Pulsar, this only releases ownership: the boundaries stay, and with `force` so do the topics.
pub(crate) fn delete(context: &Context<'_>, call: &Call, range: BundleRange) -> Next {
    let namespace = call.namespace()?;
    let force = call.flag("force");
    let scheme = call.scheme;
    require(context, &namespace, range)?;
    let path = format!("/admin/v2/namespaces/{namespace}/{range}?force={force}");
    if force {
        return release(context, scheme, (namespace, range), &path);
    }
    let sweep = Sweep::of(namespace.clone(), &[Domain::Persistent], range);
    sweep.fold(
        context,
        None,
        |last, topic| *last = Some(topic),
        Box::new(move |context, last| match last {
            Some(topic) => Err(ApiError::new(
                409,
                format!("Cannot delete non empty bundle {range}: delete its topics first, such as {topic}"),
            )),
            None => release(context, scheme, (namespace, range), &path),
        }),
    )
}

/// Closes a bundle's topics, or redirects to `path` on its owner.
fn release(context: &Context<'_>, scheme: crate::Scheme, bundle: BundleId, path: &str) -> Next {
    if context.core.cluster.view().is_none() {
        return Sweep::of(bundle.0, DOMAINS, bundle.1).each(context, TopicOp::Unload, done);
    }
    match context.core.cluster.owner(&bundle) {
        Owner::Remote(node) if !context.core.options.is_on_this_node(node) => {
            redirect(context.core, node, scheme, path).map(Step::Reply).ok_or_else(|| unreachable(node))
        }
        Owner::Unowned => Ok(Step::Reply(no_content())),
        Owner::Local { .. } | Owner::Remote(_) => {
            let unload = AdminCommand::UnloadBundle { namespace: bundle.0, bundle: bundle.1 };
            Step::commands(vec![unload], |context, replies| check_deleted(replies).and_then(|()| done(context)))
        }
    }
}

/// Finds a node by `host:port` of its HTTP or binary listener, or by its id.
fn find_node(view: &View, text: &str) -> Result<NodeId, ApiError> {
    let bare = |url: &str| url.split_once("://").map_or(url, |(_, rest)| rest).trim_end_matches('/').to_owned();
    let wanted = bare(text);
    let is_it = |(node, record, _): &(NodeId, &membership::NodeRecord, u64)| {
        wanted == bare(&record.http_url) || wanted == bare(&record.pulsar_url) || wanted == node.0.to_string()
    };
    let found = view.nodes().find(is_it).map(|(node, ..)| node);
    match found {
        Some(node) if !view.role(node).serves() => {
            Err(ApiError::new(412, format!("node {node} is a storage node, which takes no bundles: name a broker")))
        }
        Some(node) if view.open_nodes().any(|open| open == node) => Ok(node),
        Some(node) => Err(ApiError::new(412, format!("node {node} is down or draining: it takes no bundles"))),
        None => {
            let shown: String = wanted.chars().take(64).collect();
            Err(ApiError::new(404, format!("no broker {shown} in this region: `cluster status` lists them")))
        }
    }
}

/// Requests a handover from the current owner through the metadata, and responds when it is complete.
fn move_to(view: &View, bundle: BundleId, to: NodeId) -> Next {
    if view.served_by(&bundle).map(NodeId::node) == Some(to) {
        return Ok(Step::Reply(no_content()));
    }
    let Some(request) = view.move_bundle(&bundle, view.least_loaded_shard(to)) else { return Err(busy()) };
    Step::meta(request, move |_, response| match response {
        MetaResponse::Committed { revision } => {
            let moved = move |core: &BrokerContext| {
                let view = core.cluster.view();
                core.revision() >= revision && !view.is_some_and(|view| view.is_moving(&bundle))
            };
            Step::reply_when(moved, no_content())
        }
        MetaResponse::Unavailable { reason } => {
            Err(ApiError::new(503, format!("the metadata store did not respond ({reason}): try again")))
        }
        _ => Err(busy()),
    })
}

fn busy() -> ApiError {
    ApiError::new(409, "the bundle is moving, or no node serves it yet: look up one of its topics, then try again")
}

// ── Splitting

pub(crate) fn split(context: &Context<'_>, call: Call) -> Next {
    with_bundle(context, call, split_bundle)
}

fn split_bundle(context: &Context<'_>, call: &Call, bundle: BundleId) -> Next {
    let strategy = split_how(call)?;
    let unload = call.flag("unload");
    let (namespace, range) = bundle.clone();
    if let Owner::Remote(node) = context.core.cluster.owner(&bundle)
        && !context.core.options.is_on_this_node(node)
    {
        let algorithm = call.query.get("splitAlgorithmName").map_or("", String::as_str);
        let path = format!(
            "/admin/v2/namespaces/{namespace}/{range}/split?unload={unload}&splitAlgorithmName={}",
            tenancy::keys::encode(algorithm)
        );
        return redirect(context.core, node, call.scheme, &path).map(Step::Reply).ok_or_else(|| unreachable(node));
    }
    let command = AdminCommand::SplitBundle { namespace: namespace.clone(), bundle: range, strategy, unload };
    Step::command(command, move |_, _| {
        let shown = move |core: &BrokerContext| {
            let policies = core.directory.namespace(&namespace);
            !policies.is_some_and(|policies| policies.bundles.ranges().any(|own| own == range))
        };
        Step::reply_when(shown, no_content())
    })
}

fn split_how(call: &Call) -> Result<SplitStrategy, ApiError> {
    let name = call.query.get("splitAlgorithmName").map_or("", String::as_str);
    match name.to_ascii_lowercase().as_str() {
        "" | "range_equally_divide" => Ok(SplitStrategy::Range),
        "topic_count_equally_divide" => Ok(SplitStrategy::TopicCount),
        "specified_positions_divide" => {
            let at: Vec<u32> = call.optional("list of boundaries")?.unwrap_or_default();
            if at.is_empty() {
                let reason = "specified_positions_divide needs the boundaries: send a list of hashes as JSON";
                return Err(ApiError::new(412, reason));
            }
            Ok(SplitStrategy::At(at))
        }
        _ => {
            let known = ALGORITHMS.join(", ");
            Err(ApiError::new(
                412,
                format!("Unsupported namespace bundle split algorithm, supported algorithms are [{known}]"),
            ))
        }
    }
}
