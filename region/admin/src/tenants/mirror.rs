//! Endpoints that mirror a tenant in the regions of its protected namespaces (ADR 0042). A Meridian extension.
//!
//! **Tests**  `tests/protection.rs`.

use crate::handler::call::Call;
use crate::handler::record::{Edit, decode, edit_record, no_tenant, put_json};
use crate::handler::step::{Context, Next};
use crate::http::response::{ApiError, no_content};
use base::RegionName;
use serde::Deserialize;
use std::collections::BTreeSet;
use tenancy::{NewNamespaces, TenantInfo, keys};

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
    /// These three apply to the later namespaces. One that is left out stays as it is.
    #[serde(default)]
    has_copies: Option<bool>,
    #[serde(default)]
    holds_late_messages: Option<bool>,
    #[serde(default)]
    geo_durability: Option<tenancy::GeoDurability>,
}

/// Creates the tenant if it is missing, and shares its quotas and the token revocations with the regions.
pub(crate) fn mirror_tenant(_context: &Context<'_>, call: Call) -> Next {
    let name = call.tenant()?;
    let body: MirrorBody = call.required("tenant mirror ({\"regions\":[…]})")?;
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
            (None, Some(primary)) => TenantInfo {
                admin_roles: primary.admin_roles.clone(),
                created_ms: Some(context.now.wall_ms),
                ..TenantInfo::default()
            },
            (None, None) => return Err(no_tenant()),
        };
        let mut record = body.tenant.as_ref().map_or_else(|| old.clone(), |primary| old.with_quotas(primary));
        record.admin_roles.extend(body.tenant.iter().flat_map(|primary| primary.admin_roles.clone()));
        // The namespaces may have further regions than those that the command names.
        let of_primary = body.tenant.iter().flat_map(|primary| &primary.allowed_clusters);
        record.allowed_clusters.extend(of_primary.filter(|name| context.directory().cluster(name).is_some()).cloned());
        record.allowed_clusters.extend(body.regions.clone());
        super::check(context, &record)?;
        let mut record = record.versioned(&old, own, context.now.wall_ms);
        // The operator states that these regions have the same tenant.
        record.predecessor = None;
        let mirror = record.mirror.get_or_insert_default();
        mirror.regions.extend(body.regions.clone());
        if let Some(primary) = body.primary.clone() {
            let before = mirror.new_namespaces.as_ref();
            mirror.new_namespaces = Some(NewNamespaces {
                primary,
                regions: body.regions.clone(),
                has_copies: body.has_copies.unwrap_or_else(|| before.is_some_and(|own| own.has_copies)),
                holds_late_messages: body
                    .holds_late_messages
                    .unwrap_or_else(|| before.is_some_and(|own| own.holds_late_messages)),
                geo_durability: body.geo_durability.or_else(|| before?.geo_durability),
            });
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
