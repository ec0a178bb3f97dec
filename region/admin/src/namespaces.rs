//! Namespace endpoints: create, list, delete, and the policies too complex for `namespace_policies`.
//!
//! **Invariants**
//! - I1  a namespace record is deleted only if no topic is left, checked by the store in the same transaction.

pub(crate) mod body;
pub(crate) mod bundles;
pub(crate) mod operations;
pub(crate) mod properties;
pub(crate) mod sweep;

use crate::cluster::hand_over::hand_over;
use crate::geo::{failover, protection};
use crate::handler::call::Call;
use crate::handler::commands::{query_each, unexpected};
use crate::handler::record::{Edit, edit_namespace, edit_record, policies, purge, purge_leftovers, put_json, transact};
use crate::handler::step::{Context, Next, Step, VISIBLE_TIME_MAX};
use crate::http::response::{ApiError, fields, json, no_content, without_nulls};
use crate::namespaces::sweep::Sweep;
use crate::policies::namespace_policies::check_durability;
use crate::policies::replication::{check_clusters, check_replication};
use crate::workers::table_files;
use api::admin_command::{AdminCommand, AdminReply, Force, TopicOp};
use base::{Domain, Mono, NamespaceName, RegionName};
use membership::View;
use meta_api::{Compare, Write};
use std::collections::BTreeSet;
use tenancy::{BundleRange, FunctionTopic, PolicyRecord, ServiceTopic, keys};

pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    let tenant = call.known_tenant(context)?;
    let names: Vec<&NamespaceName> = context.directory().namespaces_of(&tenant).map(|(name, _)| name).collect();
    Ok(Step::Reply(json(&names)))
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let policies = policies(context, &call.namespace()?)?;
    let by_default = context.directory().defaults().allow_auto_update_schema;
    let mut shown = fields(policies)?;
    // Pulsar fills this one in.
    shown.insert(
        "is_allow_auto_update_schema".to_owned(),
        policies.is_allow_auto_update_schema.unwrap_or(by_default).into(),
    );
    Ok(Step::Reply(json(&without_nulls(shown.into()))))
}

pub(crate) fn bundles(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(json(&policies(context, &call.namespace()?)?.bundles)))
}

pub(crate) fn create(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    let given = crate::namespaces::body::read(context, &call)?;
    let is_operator = crate::handler::access::is_operator(context, &call);
    crate::policies::resource_groups::check_change(is_operator, &None, &given.resource_group_name)?;
    let key = keys::namespace_key(&namespace);
    // The deletion of an earlier namespace of this name may still be running, or have been interrupted.
    let own = key.clone();
    let leftovers = vec![
        keys::topic_policies_prefix(&namespace),
        keys::schemas_prefix(&namespace),
        keys::generations_prefix(&namespace),
        keys::acls_prefix(&namespace),
    ];
    let edit = move |context: &Context<'_>, found: Option<&[u8]>| {
        if found.is_some() {
            return Err(ApiError::new(409, format!("Namespace already exists: {namespace}")));
        }
        let directory = context.directory();
        directory.tenant(namespace.tenant()).ok_or_else(crate::handler::record::no_tenant)?;
        let max = directory.defaults().max_namespaces_per_tenant;
        let own = directory.namespaces_of(namespace.tenant());
        crate::cluster::settings::check_count_limit("maxNamespacesPerTenant", max, "namespaces in the tenant", own)?;
        let local = directory.cluster_name();
        let mut policies = given.clone().at_creation(local);
        let protection = protection::of_new_namespace(context, &namespace)?;
        if let Some((settings, _)) = &protection {
            policies.replication_clusters.extend(settings.regions.clone());
            policies.geo_durability = policies.geo_durability.or(settings.geo_durability);
            policies.share_rates(local, None);
        }
        check_clusters(context, &namespace, &policies.allowed_clusters)?;
        check_replication(context, &namespace, &policies.replication_clusters, &policies.allowed_clusters)?;
        check_durability(context, &policies)?;
        let deleted = directory.tombstones().namespace(&namespace);
        let above = deleted.and_then(|deleted| deleted.version).unwrap_or_default();
        let record =
            PolicyRecord { created_after: context.core.revision(), ..PolicyRecord::created(policies, local, above) };
        let tenant = Compare::Exists { key: keys::tenant_key(namespace.tenant()) };
        let compare = vec![(tenant, crate::handler::record::no_tenant())];
        let mut writes = vec![put_json(key.clone(), &record)?];
        writes.extend(protection.map(|(_, primary)| put_json(keys::primary_key(&namespace), &primary)).transpose()?);
        writes.extend(context.core.clear_namespace_tombstone(&namespace));
        Ok(Edit { compare, writes, response: no_content() })
    };
    purge_leftovers(own.clone(), leftovers, move |_| edit_record(own, edit))
}

// ── Deletion

pub(crate) fn delete(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.known_namespace(context)?;
    protection::require_unprotected(context, &namespace)?;
    let warn = table_files::leftover_warning(context, &call, namespace.to_string(), std::slice::from_ref(&namespace));
    let respond = move |context: &Context<'_>| -> Next {
        warn(context);
        Ok(Step::Reply(no_content()))
    };
    if call.flag("force") {
        if let Some(redirect) = redirect_to_broker(context, &call, &format!("namespaces/{namespace}")) {
            return Ok(redirect);
        }
        return delete_all(context, vec![namespace], respond);
    }
    let directory = context.directory();
    let domains = [Domain::Persistent, Domain::NonPersistent];
    // Its consumer groups, its commit log, its functions and its services go with it.
    let next = |after: Option<&str>| directory.topics_of(&namespace, Domain::Persistent, after, 1).pop();
    let topics = std::iter::successors(next(None), |last| next(Some(last.local())));
    let own: Vec<_> = topics
        .take_while(|topic| {
            topic.is_group_coordinator()
                || topic.records_transactions()
                || FunctionTopic::of(topic).is_some()
                || ServiceTopic::of(topic).is_some()
        })
        .collect();
    let full = next(own.last().map(base::TopicName::local)).is_some()
        || !directory.topics_of(&namespace, Domain::NonPersistent, None, 1).is_empty()
        || domains.iter().any(|domain| !directory.partitioned_of(&namespace, *domain, None, 1).is_empty());
    if full {
        return Err(not_empty(&namespace));
    }
    if own.is_empty() {
        return delete_empty(namespace, respond);
    }
    Step::command(AdminCommand::BeginNamespaceDeletion { namespace: namespace.clone() }, move |_, _| {
        query_each(own, &TopicOp::Delete { force: Force::Yes }, move |_, _| delete_empty(namespace, respond))
    })
}

/// Sends a forced deletion from a storage node to a broker, which can take the topics and keep clients from recreating them.
pub(crate) fn redirect_to_broker(context: &Context<'_>, call: &Call, path: &str) -> Option<Step> {
    let may_redirect = call.flag("force") && call.query.get("redirect").is_none_or(|value| value != "false");
    let view = context.core.cluster.view().filter(|_| may_redirect && !context.core.node_role().serves())?;
    let broker = view.open_brokers().next()?;
    let target = format!("/admin/v2/{path}?{}", call.query_text);
    crate::handler::forwarding::redirect(context.core, broker, call.scheme, &target).map(Step::Reply)
}

fn not_empty(namespace: &NamespaceName) -> ApiError {
    ApiError::new(409, format!("Cannot delete non empty namespace {namespace}: delete its topics first or use force"))
}

/// Deletes namespaces with all their topics, one after the other.
pub(crate) fn delete_all(
    context: &Context<'_>,
    mut namespaces: Vec<NamespaceName>,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    namespaces.iter().try_for_each(|namespace| protection::require_unprotected(context, namespace))?;
    let Some(namespace) = namespaces.pop() else { return then(context) };
    if !context.directory().defaults().force_delete_namespace_allowed {
        let reason = format!(
            "Broker doesn't allow forced deletion of namespaces: delete the topics of {namespace} first, or set \
             forceDeleteNamespaceAllowed"
        );
        return Err(ApiError::new(405, reason));
    }
    if has_coordinators(context, &namespace) {
        let reason = format!(
            "Namespace {namespace} has the transaction coordinators, without which open transactions never end; to \
             delete it, first set transactionCoordinatorEnabled=false"
        );
        return Err(ApiError::new(412, reason));
    }
    let then: Box<dyn FnOnce(&Context<'_>) -> Next + Send> = Box::new(then);
    if context.core.cluster.view().is_some_and(|view| view.gather(&namespace).is_some()) {
        // Only a topic's owner can delete it, so this node first takes ownership of all of them.
        namespaces.push(namespace.clone());
        return hand_over(context, namespace, View::gather, |context| delete_all(context, namespaces, then));
    }
    Step::command(AdminCommand::BeginNamespaceDeletion { namespace: namespace.clone() }, move |context, _| {
        await_creations(context, namespace.clone(), context.now.mono + VISIBLE_TIME_MAX, move |context| {
            delete_with_topics(context, namespace, move |context| delete_all(context, namespaces, then))
        })
    })
}

fn has_coordinators(context: &Context<'_>, namespace: &NamespaceName) -> bool {
    let directory = context.directory();
    let mut topics = (0..api::txn::COORDINATORS as u64).filter_map(api::txn::coordinator_topic);
    directory.defaults().transactions
        && topics.any(|topic| topic.namespace() == namespace && directory.has_topic(&topic))
}

/// Continues when the directory shows every topic that this node is creating in the namespace, or at `deadline`. Asks the broker
/// again after each metadata change.
fn await_creations(
    context: &Context<'_>,
    namespace: NamespaceName,
    deadline: Mono,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    let seen = context.core.revision();
    Step::command(AdminCommand::IsCreatingTopics { namespace: namespace.clone() }, move |context, reply| {
        let AdminReply::IsCreatingTopics(is_creating) = reply else { return Err(unexpected()) };
        if !is_creating || deadline <= context.now.mono {
            return then(context);
        }
        Ok(Step::Wait {
            until: Box::new(move |core| core.revision() > seen),
            deadline: Some(deadline),
            then: Box::new(move |context, ()| await_creations(context, namespace, deadline, then)),
        })
    })
}

fn delete_with_topics(
    context: &Context<'_>,
    namespace: NamespaceName,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    let sweep = Sweep::of(namespace.clone(), &[Domain::Persistent, Domain::NonPersistent], BundleRange::FULL);
    sweep.each(context, TopicOp::Delete { force: Force::Yes }, move |_| {
        purge(keys::partitioned_prefix(&namespace), move |_| delete_empty(namespace, then))
    })
}

fn delete_empty(namespace: NamespaceName, then: impl FnOnce(&Context<'_>) -> Next + Send + 'static) -> Next {
    table_files::mark_deleted(namespace.clone(), 0, Box::new(move |context| delete_record(context, namespace, then)))
}

/// Deletes the record (I1), then its topics' leftover keys. Other regions keep their records and do not restore this one.
fn delete_record(
    context: &Context<'_>,
    namespace: NamespaceName,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    let compare = vec![
        Compare::Exists { key: keys::namespace_key(&namespace) },
        Compare::NoneWithPrefix { prefix: keys::topics_prefix(&namespace) },
        Compare::NoneWithPrefix { prefix: keys::partitioned_prefix(&namespace) },
        Compare::NoneWithPrefix { prefix: table_files::live_prefix(&namespace) },
    ];
    let mut writes = context.core.tombstone_namespace(context.now, &namespace);
    let gone = [keys::namespace_key(&namespace), keys::primary_key(&namespace)];
    writes.extend(gone.into_iter().map(|key| Write::Delete { key }));
    let reason = format!("Cannot delete non empty namespace {namespace}: it has got a new topic or table; try again");
    transact(compare, writes, ApiError::new(409, reason), move |_| {
        let prefixes = vec![
            keys::topic_policies_prefix(&namespace),
            keys::schemas_prefix(&namespace),
            keys::deleted_topics_prefix(&namespace),
            keys::generations_prefix(&namespace),
            keys::acls_prefix(&namespace),
            keys::owners_prefix(&namespace),
        ];
        purge_leftovers(keys::namespace_key(&namespace), prefixes, then)
    })
}

pub(crate) fn unload(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.known_namespace(context)?;
    if context.core.cluster.view().is_some() {
        return hand_over(context, namespace, View::unload, |_| Ok(Step::Reply(no_content())));
    }
    Step::command(AdminCommand::UnloadNamespace { namespace }, |_, _| Ok(Step::Reply(no_content())))
}

// ── Replication

pub(crate) fn replication(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(json(&policies(context, &call.namespace()?)?.replication_clusters)))
}

pub(crate) fn set_replication(_context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    let clusters: BTreeSet<RegionName> = call.required("list of clusters")?;
    edit_namespace(namespace.clone(), no_content(), move |context, record| {
        check_replication(context, &namespace, &clusters, &record.policies.allowed_clusters)?;
        let primary = context.directory().primary(&namespace).and_then(|record| record.home.as_ref());
        if let Some(primary) = primary
            .filter(|primary| !clusters.contains(*primary) && record.policies.replication_clusters.contains(*primary))
        {
            return Err(ApiError::bad_value(format!(
                "cluster {primary} is the primary region of namespace {namespace} and serves its clients: change \
                 the primary with `meridian geo switchover`, or keep {primary}"
            )));
        }
        record.policies.replication_clusters.clone_from(&clusters);
        check_durability(context, &record.policies)?;
        if let Some(text) = failover::disarming_warning(context, &namespace, &clusters) {
            call.warnings.add("disarmed failover", text);
        }
        Ok(())
    })
}

pub(crate) fn allowed_clusters(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(json(&policies(context, &call.namespace()?)?.allowed_clusters)))
}

pub(crate) fn set_allowed_clusters(_context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    let clusters: BTreeSet<RegionName> = call.required("list of clusters")?;
    edit_namespace(namespace.clone(), no_content(), move |context, record| {
        check_clusters(context, &namespace, &clusters)?;
        let replicated = &record.policies.replication_clusters;
        if let Some(left_out) = replicated.iter().find(|name| !clusters.is_empty() && !clusters.contains(*name)) {
            let reason = format!(
                "Allowed clusters do not contain the replication cluster [{left_out}] of {namespace}: keep it or change replication"
            );
            return Err(ApiError::new(400, reason));
        }
        record.policies.allowed_clusters.clone_from(&clusters);
        Ok(())
    })
}

/// Removes a policy or a bundle: both use the same path segment.
pub(crate) fn remove_policy_or_bundle(context: &Context<'_>, call: Call) -> Next {
    match BundleRange::parse(call.param("policy")) {
        Some(range) => crate::namespaces::bundles::delete(context, &call, range),
        None => crate::policies::namespace_policies::remove(context, &call),
    }
}
