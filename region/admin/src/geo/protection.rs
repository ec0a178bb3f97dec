//! The rules of protected namespaces for other endpoints (ADR 0042). A Meridian extension.
//!
//! **Invariants**
//! - I1  an operation that standbys follow is refused in a standby, where it would make the regions differ.
//! - I2  a protected namespace is not deleted: the standbys would keep it, and might then take over without a primary.
//!
//! **Tests**  `tests/protection.rs`.

use crate::handler::call::Call;
use crate::handler::step::Context;
use crate::http::response::ApiError;
use base::{NamespaceName, RegionName};
use context::primary::Routing;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::{NewNamespaces, PrimaryRecord};

/// Checks that this region may delete, truncate or terminate the call's topic (I1).
pub(crate) fn require_primary(context: &Context<'_>, call: &Call) -> Result<(), ApiError> {
    let topic = call.topic()?;
    let namespace = topic.namespace();
    // Each region's workers and services delete their own system topics.
    if !context.directory().is_protected(namespace) || topic.is_system() || !context.core.is_replicated(&topic) {
        return Ok(());
    }
    match context.core.consumer_routing(namespace) {
        Routing::Local => Ok(()),
        Routing::Remote(primary) => Err(ApiError::new(
            412,
            format!(
                "{topic} is unchanged: namespace {namespace} is protected, and this region mirrors region {primary}. Do it there, \
                 and the standbys follow; `topics delete --rebuild` replaces only this region's replica"
            ),
        )),
        routing @ (Routing::Switchover(..) | Routing::Unconfirmed | Routing::Emptied) => {
            Err(ApiError::new(503, routing.reason(namespace, true)))
        }
    }
}

/// Like [`require_primary`]. With `rebuild`, a standby deletes its replica, and the primary sends the topic again.
pub(crate) fn require_deletable(context: &Context<'_>, call: &Call) -> Result<(), ApiError> {
    if !call.flag("rebuild") {
        return require_primary(context, call);
    }
    let topic = call.topic()?;
    let is_standby = matches!(context.core.consumer_routing(topic.namespace()), Routing::Remote(_));
    let failover = context.core.primary_record(topic.namespace()).and_then(PrimaryRecord::running_failover);
    if failover.is_some_and(|auto| auto.is_eligible(context.directory().cluster_name())) {
        let reason = format!(
            "{topic} is unchanged: this region may be elected while it lacks the topic. Run `meridian geo pause-failover` first"
        );
        return Err(ApiError::new(412, reason));
    }
    if is_standby && context.core.is_mirror_of(topic.namespace()) {
        return Ok(());
    }
    Err(ApiError::new(
        412,
        format!("{topic} is unchanged: only a standby of a protected namespace rebuilds its replica"),
    ))
}

/// I2
pub(crate) fn require_unprotected(context: &Context<'_>, namespace: &NamespaceName) -> Result<(), ApiError> {
    let directory = context.directory();
    let is_member =
        directory.namespace(namespace).is_some_and(|own| own.replication_clusters.contains(directory.cluster_name()));
    if !is_member || !directory.is_protected(namespace) {
        return Ok(());
    }
    let reason = format!(
        "namespace {namespace} is protected: run `meridian geo unprotect --namespace {namespace}`, then delete it in each region"
    );
    Err(ApiError::new(412, reason))
}

/// The settings and the primary record of a namespace that a protected tenant creates.
pub(crate) fn of_new_namespace(
    context: &Context<'_>,
    namespace: &NamespaceName,
) -> Result<Option<(NewNamespaces, PrimaryRecord)>, ApiError> {
    let directory = context.directory();
    let mirror = directory.tenant(namespace.tenant()).and_then(|tenant| tenant.mirror.as_ref());
    let Some(settings) = mirror.and_then(|mirror| mirror.new_namespaces.as_ref()) else { return Ok(None) };
    let NewNamespaces { primary, regions, .. } = settings;
    // The tenant may have moved since it was protected.
    let mut counts = BTreeMap::from([(primary, 0_usize)]);
    // A namespace that has lost its standbys does not move with the others.
    let is_mirrored = |regions: &BTreeSet<RegionName>| regions.len() > 1 && regions.contains(directory.cluster_name());
    let mirrored =
        directory.namespaces_of(namespace.tenant()).filter(|(_, own)| is_mirrored(&own.policies.replication_clusters));
    for other in mirrored.filter_map(|(name, _)| directory.protected_primary(name)) {
        *counts.entry(other).or_default() += 1;
    }
    counts.retain(|region, _| regions.contains(*region));
    let home = counts.into_iter().max_by_key(|(region, count)| (*count, *region == primary));
    let home = home.map_or_else(|| directory.cluster_name(), |(region, _)| region);
    let writer = Some(directory.cluster_name().clone());
    let changed_ms = Some(context.now.wall_ms);
    let record = PrimaryRecord {
        step: 1,
        home: Some(home.clone()),
        protected: true,
        writer,
        writer_number: Some(context.core.options.region),
        changed_ms,
        auto_failover: super::failover::of_new_namespace(context, namespace, regions)?.map(Box::new),
        ..PrimaryRecord::default()
    };
    let has_copies = settings.has_copies || context.core.all_know_copies(regions.iter());
    let mut record = if has_copies { record.converted(0) } else { record };
    record.copies.iter_mut().for_each(|copies| copies.holds_late_messages = settings.holds_late_messages);
    Ok(Some((settings.clone(), record)))
}
