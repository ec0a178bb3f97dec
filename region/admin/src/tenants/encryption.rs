//! Encryption at rest: tenant keys and the master key that wraps them. Only an export contains key material, and that is wrapped.
//!
//! **Out of scope**  The rules for using master keys (`context::keyring`).

use crate::handler::call::Call;
use crate::handler::record::{Edit, decode, decode_or_default, edit_record_then, no_tenant, put_json, transact};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json};
use base::TenantName;
use context::keyring::{EncryptionScope, KeyringError};
use crypt::{KeyRecord, MasterId};
use meta_api::{Compare, Write};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tenancy::keys;

/// Records per rewrap transaction; with all their versions they stay below the transaction size limit.
const REWRAP_BATCH_MAX: usize = 32;

/// An operation on a tenant's key.
#[derive(Clone, Copy)]
enum KeyAction {
    Enable,
    Rotate,
    Delete,
}

impl From<KeyringError> for ApiError {
    fn from(error: KeyringError) -> Self {
        Self::new(409, error.to_string())
    }
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    show(context, &call.tenant()?)
}

pub(crate) fn enable(_context: &Context<'_>, call: Call) -> Next {
    change(call.tenant()?, KeyAction::Enable)
}

pub(crate) fn rotate(_context: &Context<'_>, call: Call) -> Next {
    change(call.tenant()?, KeyAction::Rotate)
}

pub(crate) fn delete(_context: &Context<'_>, call: Call) -> Next {
    let tenant = call.tenant()?;
    if call.query_param("confirm") != Some(tenant.as_str()) {
        let reason =
            format!("no message that is encrypted under it can be read again: if that is meant, give confirm={tenant}");
        return Err(ApiError::bad_value(format!("the key of tenant {tenant} is not deleted, because {reason}")));
    }
    change(tenant, KeyAction::Delete)
}

/// The tenant's key as it is stored. Like a copy of a data directory, it is useless without the master key.
pub(crate) fn export(context: &Context<'_>, call: Call) -> Next {
    let tenant = call.known_tenant(context)?;
    let key = context.core.keyring.tenant(&tenant).filter(|key| !key.record.versions().is_empty());
    Ok(Step::Reply(json(&key.ok_or_else(|| no_key(&tenant))?.record)))
}

/// Gives an exported key to a tenant that has never had one, so that it neither replaces a key nor undoes `delete`.
pub(crate) fn import(_context: &Context<'_>, call: Call) -> Next {
    let tenant = call.tenant()?;
    let given: KeyRecord = call.required("exported key")?;
    let key = keys::tenant_keys_key(&tenant);
    let shown = tenant.clone();
    let edit = move |context: &Context<'_>, found: Option<&[u8]>| {
        context.directory().tenant(&tenant).ok_or_else(no_tenant)?;
        let core = context.core;
        let key = keys::tenant_keys_key(&tenant);
        let not_its_key = || ApiError::bad_value(format!("the body is not an exported key of tenant {tenant}"));
        given.master().ok_or_else(not_its_key)?;
        let imported = core.keyring.import(&tenant, &given, core.cluster.view());
        let (record, master_unchanged, first) =
            imported.map_err(|error| if error == KeyringError::Corrupt { not_its_key() } else { error.into() })?;
        let writes = match found.map(|found| decode::<KeyRecord>(found, &key)).transpose()? {
            None => first.into_iter().chain([put_json(key, &record)?]).collect(),
            Some(own) if own.versions().starts_with(record.versions()) => Vec::new(),
            // A later export of the same key.
            Some(own) if !own.versions().is_empty() && record.versions().starts_with(own.versions()) => {
                vec![put_json(key, &record)?]
            }
            Some(_) => {
                let remedy = "import into a new tenant of this name, while [encryption] all_tenants is off";
                return Err(ApiError::new(409, format!("tenant {tenant} has or had another key: {remedy}")));
            }
        };
        let compare =
            vec![(Compare::Exists { key: keys::tenant_key(&tenant) }, no_tenant()), (master_unchanged, conflict())];
        Ok(Edit { compare, writes, response: crate::http::response::no_content() })
    };
    edit_record_then(key, edit, move |context, _| show(context, &shown))
}

fn no_key(tenant: &TenantName) -> ApiError {
    ApiError::new(409, format!("tenant {tenant} has no key: make one with `meridian admin tenants encrypt {tenant}`"))
}

fn show(context: &Context<'_>, tenant: &TenantName) -> Next {
    context.directory().tenant(tenant).ok_or_else(no_tenant)?;
    let keyring = &context.core.keyring;
    let Some(key) = keyring.tenant(tenant) else {
        let state = if keyring.scope() == EncryptionScope::All { "awaited" } else { "off" };
        return Ok(Step::Reply(json(&json!({ "state": state, "versions": [] }))));
    };
    let versions = key.record.versions();
    let state = match (key.error(), versions.last()) {
        (Some(_), _) => "locked",
        (None, Some(_)) => "on",
        (None, None) => "deleted",
    };
    let mut response = json!({
        "state": state,
        "reason": key.error().map(ToString::to_string),
        "currentVersion": versions.last().map(|last| last.version),
        "versions": versions,
        "masterKey": key.record.master(),
        "deleted": key.record.deletion(),
    });
    if let Value::Object(fields) = &mut response {
        fields.retain(|_, value| !value.is_null());
    }
    Ok(Step::Reply(json(&response)))
}

fn change(tenant: TenantName, action: KeyAction) -> Next {
    let key = keys::tenant_keys_key(&tenant);
    let shown = tenant.clone();
    let edit = move |context: &Context<'_>, found: Option<&[u8]>| {
        context.directory().tenant(&tenant).ok_or_else(no_tenant)?;
        let core = context.core;
        let key = keys::tenant_keys_key(&tenant);
        let record: KeyRecord = decode_or_default(found, &key)?;
        let mut compare = vec![(Compare::Exists { key: keys::tenant_key(&tenant) }, no_tenant())];
        let writes = match (action, record.versions().is_empty()) {
            (KeyAction::Enable, false) => Vec::new(),
            (KeyAction::Delete, true) if record.deletion().is_some() => Vec::new(),
            (KeyAction::Rotate | KeyAction::Delete, true) => return Err(no_key(&tenant)),
            (KeyAction::Delete, false) => vec![put_json(key, &record.with_keys_deleted(context.now.wall_ms))?],
            (KeyAction::Enable, true) | (KeyAction::Rotate, false) => {
                let (record, master_unchanged, first) =
                    core.keyring.rotate(&tenant, &record, core.cluster.view(), context.now.wall_ms)?;
                compare.push((master_unchanged, conflict()));
                first.into_iter().chain([put_json(key, &record)?]).collect()
            }
        };
        Ok(Edit { compare, writes, response: crate::http::response::no_content() })
    };
    edit_record_then(key, edit, move |context, _| show(context, &shown))
}

/// Lists the master keys and which of them still wrap tenant keys.
pub(crate) fn master_keys(context: &Context<'_>, _call: Call) -> Next {
    show_masters(context)
}

fn show_masters(context: &Context<'_>) -> Next {
    let core = context.core;
    let keyring = &core.keyring;
    let own = core.keyring.master_ids();
    let mut wrapped: BTreeMap<&MasterId, u64> = BTreeMap::new();
    for master in keyring.tenants(None).filter_map(|(_, key)| key.record.master()) {
        *wrapped.entry(master).or_default() += 1;
    }
    let nodes = keyring.masters_of_others(core.cluster.view()).chain([(core.options.node, &own[..])]);
    Ok(Step::Reply(json(&json!({
        "masterKey": keyring.region_master(),
        "allTenants": keyring.scope() == EncryptionScope::All,
        "tenantsByMasterKey": wrapped,
        "masterKeysByNode": nodes.map(|(node, masters)| (node.to_string(), masters)).collect::<BTreeMap<_, _>>(),
    }))))
}

/// Makes this node's newest master key the region's and rewraps all tenant keys. Repeat it to resume after a failure.
pub(crate) fn rewrap(context: &Context<'_>, _call: Call) -> Next {
    let core = context.core;
    let (compare, write) = core.keyring.adopt_newest(core.cluster.view())?;
    transact(vec![compare], vec![write], conflict(), |context| rewrap_after(context, None, None))
}

fn rewrap_after(context: &Context<'_>, after: Option<&TenantName>, mut failure: Option<String>) -> Next {
    let core = context.core;
    let keyring = &core.keyring;
    let mut compare = vec![keyring.master_unchanged()];
    let mut writes = Vec::<Write>::new();
    let mut last = None;
    let others = keyring
        .tenants(after)
        .filter(|(_, key)| key.record.master().is_some_and(|own| Some(own) != keyring.region_master()));
    for (tenant, known) in others {
        match keyring.rewrap(tenant, &known.record, core.cluster.view()) {
            Ok(record) => {
                let key = keys::tenant_keys_key(tenant);
                compare.push(Compare::Version { key: key.clone(), version: known.version });
                writes.push(put_json(key, &record)?);
                last = Some(tenant.clone());
            }
            Err(error) => {
                failure = failure.or_else(|| Some(format!("the key of tenant {tenant} is not rewrapped: {error}")))
            }
        }
        if writes.len() == REWRAP_BATCH_MAX {
            break;
        }
    }
    match (last, failure) {
        (Some(last), failure) => {
            transact(compare, writes, conflict(), move |context| rewrap_after(context, Some(&last), failure))
        }
        (None, Some(first)) => Err(ApiError::new(409, format!("{first}; keys without such an error were rewrapped"))),
        (None, None) => show_masters(context),
    }
}

fn conflict() -> ApiError {
    ApiError::new(409, "Concurrent modification: a key was changed meanwhile, try again")
}
