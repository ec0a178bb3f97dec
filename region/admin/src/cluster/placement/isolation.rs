//! Namespace isolation policies: which nodes are reserved for which namespaces.
//!
//! Setting a policy responds after the affected bundles have moved, one namespace at a time.

use super::{change, cluster_of, parse_name, read, reply};
use crate::HttpResponse;
use crate::cluster::brokers;
use crate::cluster::hand_over::{Moves, hand_over};
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use base::{NamespaceName, NodeId, RegionName};
use membership::{CompiledPolicy, Isolation, IsolationRole, View};
use serde_json::{Value, json as object};
use std::collections::BTreeMap;
use tenancy::{IsolationPolicies, IsolationPolicy, UnloadScope, keys};

/// Maximum policies per cluster: every namespace is matched against each.
const POLICIES_MAX: usize = 128;
const NAME: &str = "The name of an isolation policy";

/// Responds from a cluster's policies. As in Pulsar, a cluster that never had any gets 404.
fn show(
    cluster: RegionName,
    response: impl FnOnce(&Context<'_>, IsolationPolicies) -> Result<HttpResponse, ApiError> + Send + 'static,
) -> Next {
    read(keys::isolation_key(&cluster), move |context, policies| {
        let none = || ApiError::new(404, format!("NamespaceIsolationPolicies for cluster {cluster} does not exist"));
        response(context, policies.ok_or_else(none)?).map(Step::Reply)
    })
}

pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    let cluster = cluster_of(context, &call).map_err(|error| ApiError { status: 404, ..error })?;
    show(cluster, |_, policies| Ok(json(&policies)))
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let cluster = cluster_of(context, &call)?;
    let name = parse_name(NAME, call.param("name"))?;
    let none = ApiError::new(404, format!("Cannot find NamespaceIsolationPolicy {name} for cluster {cluster}"));
    show(cluster, move |_, policies| policies.get(&name).map(json).ok_or(none))
}

/// The isolation role of the broker in the path, or of each live broker.
pub(crate) fn of_brokers(context: &Context<'_>, call: Call) -> Next {
    show(cluster_of(context, &call)?, move |context, policies| {
        let isolation = context.core.isolation.updated(policies);
        Ok(json(&match call.param("broker") {
            "" => brokers::names(context).iter().map(|broker| describe(&isolation, broker)).collect(),
            broker => describe(&isolation, broker),
        }))
    })
}

fn describe(isolation: &Isolation, broker: &str) -> Value {
    let own: Vec<_> = isolation.policies().filter_map(|(name, pool)| Some((name, pool, pool.role(broker)?))).collect();
    let namespaces: Vec<&String> = own.iter().flat_map(|(_, pool, _)| &pool.policy.namespaces).collect();
    let primary = own.iter().find(|(.., role)| *role == IsolationRole::Primary);
    let mut shown = object!({ "brokerName": broker, "namespaceRegex": namespaces, "primary": primary.is_some() });
    if let Some((name, ..)) = primary.or_else(|| own.first()) {
        shown["policyName"] = (*name).into();
    }
    shown
}

pub(crate) fn set(context: &Context<'_>, call: Call) -> Next {
    let cluster = cluster_of(context, &call)?;
    let name = parse_name(NAME, call.param("name"))?;
    let invalid =
        |cause: String| ApiError::new(400, format!("Invalid format of input policy data. policy: {name}; {cause}"));
    let policy = checked(&name, policy_of(&call)?).map_err(invalid)?;
    let is_own = cluster == *context.directory().cluster_name();
    let scope = if is_own { policy.unload_scope.unwrap_or_default() } else { UnloadScope::None };
    let stored = name.clone();
    let edit = move |policies: &mut IsolationPolicies| {
        policies.insert(stored.clone(), policy.clone());
        if policies.len() > POLICIES_MAX {
            let reason =
                format!("a cluster has at most {POLICIES_MAX} isolation policies: let one name several namespaces");
            return Err(ApiError::bad_value(reason));
        }
        Ok(())
    };
    change(keys::isolation_key(&cluster), edit, move |context, _| move_all(context, to_move(context, &name, scope)))
}

/// Parameters are strings, but may be sent as numbers.
fn policy_of(call: &Call) -> Result<IsolationPolicy, ApiError> {
    let mut body: Value = call.required("NamespaceIsolationData")?;
    if let Some(Value::Object(parameters)) = body.pointer_mut("/auto_failover_policy/parameters") {
        parameters.values_mut().filter(|value| value.is_number()).for_each(|value| *value = value.to_string().into());
    }
    call.read(body, "NamespaceIsolationData")
}

fn checked(name: &str, mut policy: IsolationPolicy) -> Result<IsolationPolicy, String> {
    policy.auto_failover_policy.policy_type.make_ascii_lowercase();
    let failover = &policy.auto_failover_policy;
    let is_blank = |patterns: &[String]| patterns.iter().all(|pattern| pattern.trim().is_empty());
    let wrong = if name == "brokers" {
        "this name is the path of the list of brokers: choose another"
    } else if is_blank(&policy.namespaces) || is_blank(&policy.primary) {
        "namespaces and primary each need a regular expression"
    } else if failover.policy_type != "min_available" {
        "the policy_type of auto_failover_policy must be min_available"
    } else if failover.number("min_limit").is_none() || failover.number("usage_threshold").is_none() {
        "auto_failover_policy needs the parameters min_limit and usage_threshold, whole numbers from 0 on"
    } else {
        return CompiledPolicy::new(policy).map(|pool| pool.policy);
    };
    Err(wrong.to_owned())
}

/// The namespaces to move after the named policy was set.
fn to_move(context: &Context<'_>, name: &str, scope: UnloadScope) -> BTreeMap<NamespaceName, Moves> {
    let core = context.core;
    let Some(view) = core.cluster.view().filter(|_| scope != UnloadScope::None) else { return BTreeMap::new() };
    let mut moves: BTreeMap<_, _> =
        view.misplaced_namespaces().into_iter().map(|it| (it, View::move_misplaced as Moves)).collect();
    if scope == UnloadScope::AllMatching {
        let matches =
            |namespace: &&NamespaceName| core.isolation.policy_of(namespace).is_some_and(|(own, _)| own == name);
        let served = view.bundles().map(|(bundle, _)| &bundle.0);
        moves.extend(served.filter(matches).map(|namespace| (namespace.clone(), View::unload as Moves)));
    }
    moves
}

fn move_all(context: &Context<'_>, mut left: BTreeMap<NamespaceName, Moves>) -> Next {
    while let Some((namespace, moves)) = left.pop_first() {
        if context.core.cluster.view().is_some_and(|view| moves(view, &namespace).is_some()) {
            return hand_over(context, namespace, moves, move |context| move_all(context, left));
        }
    }
    Ok(Step::Reply(no_content()))
}

pub(crate) fn remove(context: &Context<'_>, call: Call) -> Next {
    let name = parse_name(NAME, call.param("name"))?;
    let edit = move |policies: &mut IsolationPolicies| {
        policies.remove(&name);
        Ok(())
    };
    change(keys::isolation_key(&cluster_of(context, &call)?), edit, reply)
}

/// Checks that a bundle of the namespace may be moved to this node manually.
pub(crate) fn require_allowed(view: &View, namespace: &NamespaceName, node: NodeId) -> Result<(), ApiError> {
    if view.allowed(namespace).contains(&node) {
        return Ok(());
    }
    Err(ApiError::bad_value(format!(
        "isolation policies keep namespace {namespace} off node {node}: choose another broker"
    )))
}
