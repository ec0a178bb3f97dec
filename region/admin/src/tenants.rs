//! Tenant endpoints: admin roles, allowed clusters and limits.

pub(crate) mod default_quotas;
pub(crate) mod encryption;
pub(crate) mod function_usage;
pub(crate) mod mirror;
pub(crate) mod quota_check;
pub(crate) mod role_quotas;
pub(crate) mod usage;
pub(crate) mod users;

use crate::handler::call::Call;
use crate::handler::commands;
use crate::handler::record::{Edit, decode, edit_record, get_record, no_tenant, purge, purge_leftovers, put_json};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, fields, json, no_content};
use crate::namespaces;
use crate::policies::rules::warn_of_negatives;
use crate::workers::table_files;
use base::{NamespaceName, TenantName};
use meta_api::{Compare, Write};
use tenancy::lineage::Predecessor;
use tenancy::{TenantInfo, keys};

pub(crate) fn list(context: &Context<'_>, _call: Call) -> Next {
    let names: Vec<&TenantName> = context.directory().tenants().map(|(name, _)| name).collect();
    Ok(Step::Reply(json(&names)))
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let info = context.directory().tenant(&call.tenant()?).ok_or_else(no_tenant)?;
    Ok(Step::Reply(json(&info.for_clients())))
}

/// The tenant's throttling state on this node, and the URLs of the other nodes.
pub(crate) fn throttling(_context: &Context<'_>, call: Call) -> Next {
    commands::throttling(call.tenant()?, move |context, throttling| {
        let mut response = fields(&throttling.ok_or_else(no_tenant)?)?;
        response.insert("node".to_owned(), context.core.options.node.0.into());
        response.insert("otherNodes".to_owned(), context.other_node_urls(call.scheme).into());
        Ok(Step::Reply(json(&response)))
    })
}

pub(crate) fn create(context: &Context<'_>, call: Call) -> Next {
    default_quotas::for_creation(context, call, find_predecessor)
}

fn has_other_regions(context: &Context<'_>) -> bool {
    context.directory().clusters().nth(1).is_some()
}

fn find_predecessor(context: &Context<'_>, call: Call, info: TenantInfo) -> Next {
    let tenant = call.tenant()?;
    if !has_other_regions(context) {
        return create_record(context, call, info, None);
    }
    let key = keys::deleted_tenant_key(&tenant);
    get_record(key.clone(), move |context, found| {
        let predecessor: Option<Predecessor> = found.map(|record| decode(&record.value, &key)).transpose()?;
        if predecessor.is_some() && info.allowed_clusters.len() > 1 && context.directory().tenant(&tenant).is_none() {
            let text = format!(
                "an earlier tenant {tenant} was deleted here, and the new one shares no users, admins or namespaces with a region that still \
                 has it. If they are the same tenant, run `meridian geo protect`, or update the tenant with ?rejoin=true"
            );
            call.warnings.add("recreated tenant", text);
        }
        create_record(context, call, info, predecessor)
    })
}

fn create_record(context: &Context<'_>, call: Call, info: TenantInfo, predecessor: Option<Predecessor>) -> Next {
    let tenant = call.tenant()?;
    // An older version deletes a tenant without its users.
    let has_leftovers = context.core.usage.of(&tenant).is_some() || has_user_records(context, &tenant);
    let inherits = context.directory().tenant(&tenant).is_none() && has_leftovers;
    add_warnings(&call, &info)?;
    let created_ms = Some(context.now.wall_ms);
    let info = TenantInfo { suspended: info.suspended.filter(|on| *on), created_ms, predecessor, ..info.for_clients() };
    if inherits {
        check(context, &info)?;
    }
    let key = keys::tenant_key(&tenant);
    let own = key.clone();
    let leftovers = vec![keys::usage_prefix(&tenant), keys::users_prefix(&tenant)];
    let edit = move |context: &Context<'_>, found: Option<&[u8]>| {
        if found.is_some() {
            return Err(ApiError::new(409, format!("Tenant already exists: {tenant}; change it with POST")));
        }
        check(context, &info)?;
        let directory = context.directory();
        crate::cluster::settings::check_count_limit(
            "maxTenants",
            directory.defaults().max_tenants,
            "tenants",
            directory.tenants(),
        )?;
        Ok(Edit { compare: Vec::new(), writes: vec![put_json(key.clone(), &info)?], response: no_content() })
    };
    if !inherits {
        return edit_record(own, edit);
    }
    // Purge what a deleted tenant of this name has left. Do it first, because a retry would find the tenant created.
    purge_leftovers(own.clone(), leftovers, move |_| edit_record(own, edit))
}

pub(crate) fn update(_context: &Context<'_>, call: Call) -> Next {
    let tenant = call.tenant()?;
    add_warnings(&call, &call.required("TenantInfo")?)?;
    let body = call.json()?;
    let rejoins = call.flag("rejoin");
    let key = keys::tenant_key(&tenant);
    edit_record(key.clone(), move |context, found| {
        let old: TenantInfo = decode(found.ok_or_else(no_tenant)?, &key)?;
        let info = default_quotas::for_update(body.clone(), &old)?;
        check(context, &info)?;
        // Pulsar's tools omit `suspended`, which must not lift a suspension.
        let suspended = info.suspended.or(old.suspended).filter(|on| *on);
        let role_quotas = info.role_quotas.as_ref().or(old.role_quotas.as_ref()).filter(|all| !all.is_empty()).cloned();
        let mut record = TenantInfo { suspended, role_quotas, ..info.clone() }.versioned(
            &old,
            context.directory().cluster_name(),
            context.now.wall_ms,
        );
        record.predecessor.take_if(|_| rejoins);
        // A region that the tenant has left no longer shares its quotas, and gets no new namespaces.
        if let Some(mirror) = &mut record.mirror {
            mirror.regions.retain(|region| info.allowed_clusters.contains(region));
            mirror
                .new_namespaces
                .iter_mut()
                .for_each(|new| new.regions.retain(|region| info.allowed_clusters.contains(region)));
        }
        let mut removed = old.allowed_clusters.difference(&info.allowed_clusters);
        let in_use = removed.find_map(|cluster| {
            let mut own = context.directory().namespaces_of(&tenant);
            own.find(|(_, record)| record.policies.replication_clusters.contains(cluster))
                .map(|(name, _)| (cluster, name))
        });
        if let Some((cluster, namespace)) = in_use {
            let reason =
                format!("cluster {cluster} is still used by namespace {namespace}: change its replication first");
            return Err(ApiError::new(409, reason));
        }
        Ok(Edit { compare: Vec::new(), writes: vec![put_json(key.clone(), &record)?], response: no_content() })
    })
}

fn add_warnings(call: &Call, info: &TenantInfo) -> Result<(), ApiError> {
    if let Some(role) = info.admin_roles.iter().find(|role| role.trim() != *role) {
        let text =
            format!("admin role '{role:.64}' begins or ends with whitespace, and matches only a role spelt that way");
        call.warnings.add("role with whitespace", text);
    }
    fields(&info.for_clients())?.iter().for_each(|(name, rate)| warn_of_negatives(call, name, rate));
    Ok(())
}

pub(crate) fn check(context: &Context<'_>, info: &TenantInfo) -> Result<(), ApiError> {
    if info.allowed_clusters.is_empty() {
        return Err(ApiError::bad_value("Clusters can not be empty: give allowedClusters"));
    }
    info.check()?;
    let unknown =
        info.allowed_clusters.iter().find(|name| context.directory().cluster(name).is_none_or(|data| data.witness));
    match unknown {
        Some(name) => Err(ApiError::bad_value(format!("Clusters do not exist: {name}; create it first"))),
        None => Ok(()),
    }
}

pub(crate) fn delete(context: &Context<'_>, call: Call) -> Next {
    let tenant = call.known_tenant(context)?;
    if call.flag("force") && !context.directory().defaults().force_delete_tenant_allowed {
        let reason = format!(
            "Broker doesn't allow forced deletion of tenants: delete the namespaces of {tenant} first, or set \
             forceDeleteTenantAllowed"
        );
        return Err(ApiError::new(405, reason));
    }
    let own: Vec<NamespaceName> = context.directory().namespaces_of(&tenant).map(|(name, _)| name.clone()).collect();
    if let Some(first) = own.first()
        && !call.flag("force")
    {
        let reason = format!("The tenant still has active namespaces, such as {first}: delete them first or use force");
        return Err(ApiError::new(409, reason));
    }
    if let Some(redirect) = namespaces::redirect_to_broker(context, &call, &format!("tenants/{tenant}")) {
        return Ok(redirect);
    }
    let warn = table_files::leftover_warning(context, &call, tenant.to_string(), &own);
    namespaces::delete_all(context, own, move |context| {
        warn(context);
        match has_user_records(context, &tenant) {
            true => purge(keys::users_prefix(&tenant), move |_| delete_record(tenant)),
            false => delete_record(tenant),
        }
    })
}

fn has_user_records(context: &Context<'_>, tenant: &TenantName) -> bool {
    context.core.versioned_keys_under(&keys::users_prefix(tenant)).next().is_some()
}

fn delete_record(tenant: TenantName) -> Next {
    let key = keys::tenant_key(&tenant);
    edit_record(key.clone(), move |context, found| {
        // A record that cannot be read must not prevent the deletion.
        let old: TenantInfo = decode(found.ok_or_else(no_tenant)?, &key).unwrap_or_default();
        let none = Compare::NoneWithPrefix { prefix: keys::namespaces_prefix(&tenant) };
        let reason = format!("The tenant still has active namespaces: {tenant}");
        let no_users = Compare::NoneWithPrefix { prefix: keys::users_prefix(&tenant) };
        let added = ApiError::new(409, format!("a user of tenant {tenant} was added meanwhile: try again"));
        let compare = vec![(none, ApiError::new(409, reason)), (no_users, added)];
        let mut writes = Vec::from([key.clone(), keys::tenant_keys_key(&tenant)].map(|key| Write::Delete { key }));
        if has_other_regions(context) {
            writes.push(put_json(keys::deleted_tenant_key(&tenant), &old.lineage().deleted_at(context.now.wall_ms))?);
        }
        Ok(Edit { compare, writes, response: no_content() })
    })
}
