//! The rules of protected namespaces for other endpoints, and the endpoints that mirror a tenant (ADR 0042). A Meridian extension.
//!
//! **Invariants**
//! - I1  an operation that standbys follow is refused in a standby, where it would make the regions differ.
//! - I2  a protected namespace is not deleted: the standbys would keep it, and might then take over without a primary.
//!
//! **Tests**  `tests/protection.rs`.

use crate::handler::call::Call;
use crate::handler::record::{Edit, decode, edit_record, no_tenant, put_json};
use crate::handler::step::{Context, Next};
use crate::http::response::{ApiError, no_content};
use base::{NamespaceName, RegionName};
use context::primary::Routing;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::{NewNamespaces, PrimaryRecord, TenantInfo, keys};

/// The request body that mirrors a tenant in this region.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct MirrorBody {
    regions: BTreeSet<RegionName>,
    /// The primary region's record, for a standby.
    #[serde(default)]
    tenant: Option<TenantInfo>,
    /// Protects the namespaces that are created later, with this primary region.
    #[serde(default)]
    primary: Option<RegionName>,
}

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
        routing @ (Routing::Switchover(..) | Routing::Unconfirmed) => {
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

/// The regions and the primary record of a namespace that a protected tenant creates.
pub(crate) fn of_new_namespace(
    context: &Context<'_>,
    namespace: &NamespaceName,
) -> Option<(BTreeSet<RegionName>, PrimaryRecord)> {
    let directory = context.directory();
    let NewNamespaces { primary, regions } =
        directory.tenant(namespace.tenant())?.mirror.as_ref()?.new_namespaces.as_ref()?;
    // The tenant may have moved since it was protected.
    let mut counts = BTreeMap::from([(primary, 0_usize)]);
    for other in directory.namespaces_of(namespace.tenant()).filter_map(|(name, _)| directory.protected_primary(name)) {
        *counts.entry(other).or_default() += 1;
    }
    counts.retain(|region, _| regions.contains(*region));
    let home = counts.into_iter().max_by_key(|(region, count)| (*count, *region == primary));
    let home = home.map_or(directory.cluster_name(), |(region, _)| region);
    let (writer, changed_ms) = (Some(directory.cluster_name().clone()), Some(context.now.wall_ms));
    let record = PrimaryRecord {
        step: 1,
        home: Some(home.clone()),
        protected: true,
        writer,
        changed_ms,
        ..PrimaryRecord::default()
    };
    Some((regions.clone(), record))
}

/// Creates the tenant if it is missing, and shares its quotas and the token revocations with the regions.
pub(crate) fn mirror_tenant(_context: &Context<'_>, call: Call) -> Next {
    let (name, body): (_, MirrorBody) = (call.tenant()?, call.required("tenant mirror ({\"regions\":[…]})")?);
    let key = keys::tenant_key(&name);
    edit_record(key.clone(), move |context, found| {
        let own = context.directory().cluster_name();
        if !body.regions.contains(own) || body.primary.as_ref().is_some_and(|primary| !body.regions.contains(primary)) {
            return Err(ApiError::bad_value(format!(
                "the regions of tenant {name} must include {own} and the primary"
            )));
        }
        let old: TenantInfo = match (found, &body.tenant) {
            (Some(bytes), _) => decode(bytes, &key)?,
            (None, Some(primary)) => TenantInfo { admin_roles: primary.admin_roles.clone(), ..TenantInfo::default() },
            (None, None) => return Err(no_tenant()),
        };
        let mut record = body.tenant.as_ref().map_or_else(|| old.clone(), |primary| old.with_quotas(primary));
        record.admin_roles.extend(body.tenant.iter().flat_map(|primary| primary.admin_roles.clone()));
        record.allowed_clusters.extend(body.regions.clone());
        crate::tenants::check(context, &record)?;
        let mut record = record.versioned(&old, own);
        let mirror = record.mirror.get_or_insert_default();
        mirror.regions.extend(body.regions.clone());
        if let Some(primary) = body.primary.clone() {
            mirror.new_namespaces = Some(NewNamespaces { primary, regions: body.regions.clone() });
        }
        Ok(Edit { compare: Vec::new(), writes: vec![put_json(key.clone(), &record)?], response: no_content() })
    })
}

pub(crate) fn unmirror_tenant(_context: &Context<'_>, call: Call) -> Next {
    let key = keys::tenant_key(&call.tenant()?);
    edit_record(key.clone(), move |_, found| {
        let record = TenantInfo { mirror: None, ..decode(found.ok_or_else(no_tenant)?, &key)? };
        Ok(Edit { compare: Vec::new(), writes: vec![put_json(key.clone(), &record)?], response: no_content() })
    })
}
