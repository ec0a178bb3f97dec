//! Endpoints for the quotas of a tenant's roles, which are a field of its record. A Meridian extension.
//!
//! **Tests**  `tests/role_quotas.rs`.

use crate::handler::call::{self, Call};
use crate::handler::record::{Edit, decode, edit_record, get_record, no_tenant, put_json};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{json, no_content};
use tenancy::{RoleQuotasPatch, TenantInfo, keys};

/// Reads the store, because Kafka's tools may have changed a quota on another node a moment ago.
pub(crate) fn get(_context: &Context<'_>, call: Call) -> Next {
    let key = keys::tenant_key(&call.tenant()?);
    get_record(key.clone(), move |_, found| {
        let record: TenantInfo = decode(&found.ok_or_else(no_tenant)?.value, &key)?;
        Ok(Step::Reply(json(&record.role_quotas.unwrap_or_default())))
    })
}

pub(crate) fn change(_context: &Context<'_>, call: Call) -> Next {
    let key = keys::tenant_key(&call.tenant()?);
    let is_dry_run = call.flag("dryRun");
    let patch: RoleQuotasPatch = call::read(call.json()?, r#"change of quotas ({"ROLE":{"publishBytes":1000}})"#)?;
    edit_record(key.clone(), move |context, found| {
        let old: TenantInfo = decode(found.ok_or_else(no_tenant)?, &key)?;
        let quotas = old.role_quotas.clone().unwrap_or_default().patched(&patch);
        quotas.check()?;
        let role_quotas = (!quotas.is_empty()).then_some(quotas);
        let mut writes = Vec::new();
        if !is_dry_run && role_quotas != old.role_quotas {
            let record = TenantInfo { role_quotas, ..old.clone() }.versioned(
                &old,
                context.directory().cluster_name(),
                context.now.wall_ms,
            );
            writes.push(put_json(key.clone(), &record)?);
        }
        Ok(Edit { compare: Vec::new(), writes, response: no_content() })
    })
}
