//! The quotas that a new tenant gets. They are copied into its record, so a later change affects no existing tenant.
//!
//! **Tests**  `tests/default_quotas.rs`.

use crate::handler::body::{Reader, UnknownFields, field_mut};
use crate::handler::call::Call;
use crate::handler::record::{decode_or_default, get_record, meta_error, put_json};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, fields, json, no_content};
use crate::http::warnings::Warnings;
use crate::policies::rules::warn_of_negatives;
use meta_api::{MetaRequest, MetaResponse, Write};
use serde::Deserialize;
use serde_json::{Map, Value};
use tenancy::TenantInfo;
use tenancy::keys::DEFAULT_QUOTAS;

/// Fields of the tenant record.
type Quotas = Map<String, Value>;

const NOT_QUOTAS: [&str; 3] = ["adminRoles", "allowedClusters", "suspended"];

fn quotas_of(info: &TenantInfo) -> Result<Quotas, ApiError> {
    let mut quotas = fields(&info.quotas())?;
    quotas.retain(|name, _| !NOT_QUOTAS.contains(&name.as_str()));
    Ok(quotas)
}

fn load(then: impl FnOnce(&Context<'_>, Quotas) -> Next + Send + 'static) -> Next {
    get_record(DEFAULT_QUOTAS.to_owned(), |context, found| {
        then(context, decode_or_default(found.as_ref().map(|record| &record.value[..]), DEFAULT_QUOTAS)?)
    })
}

pub(crate) fn get(_context: &Context<'_>, _call: Call) -> Next {
    load(|_, quotas| Ok(Step::Reply(json(&quotas))))
}

pub(crate) fn set(_context: &Context<'_>, call: Call) -> Next {
    // A misspelt quota would leave every new tenant without it.
    let call = Call { is_strict: true, ..call };
    let info: TenantInfo = call.required("default quotas")?;
    if !info.admin_roles.is_empty() || !info.allowed_clusters.is_empty() || info.suspended.is_some() {
        let names = NOT_QUOTAS.join(", ");
        return Err(ApiError::bad_value(format!("default quotas cannot include {names}: set these on each tenant")));
    }
    info.check()?;
    let quotas = quotas_of(&info)?;
    quotas.iter().for_each(|(name, rate)| warn_of_negatives(&call, name, rate));
    store(put_json(DEFAULT_QUOTAS.to_owned(), &quotas)?)
}

pub(crate) fn remove(_context: &Context<'_>, _call: Call) -> Next {
    store(Write::Delete { key: DEFAULT_QUOTAS.to_owned() })
}

/// No node watches the record, so there is no view to wait for.
fn store(write: Write) -> Next {
    Step::meta(MetaRequest::Txn { compare: Vec::new(), writes: vec![write] }, |_, response| match response {
        MetaResponse::Committed { .. } => Ok(Step::Reply(no_content())),
        other => Err(meta_error(DEFAULT_QUOTAS, other)),
    })
}

/// Continues with the record of a new tenant: the request's body, and the defaults for what it omits.
pub(super) fn for_creation(
    context: &Context<'_>,
    call: Call,
    then: impl FnOnce(&Context<'_>, Call, TenantInfo) -> Next + Send + 'static,
) -> Next {
    let given: TenantInfo = call.optional("TenantInfo")?.unwrap_or_default();
    if call.flag("skipDefaultQuotas") {
        return then(context, call, given);
    }
    load(move |context, mut defaults| {
        let mut body = call.json()?;
        if defaults.is_empty() || body.is_null() {
            return then(context, call, given);
        }
        defaults.entry("keepQuotas").or_insert(Value::Bool(true));
        for (name, default) in &defaults {
            // A limit on a rate's messages must not lift the default on its bytes.
            if let (Some(rate), Value::Object(halves)) = (field_mut(&mut body, name), default) {
                add_omitted(rate, halves);
            }
        }
        add_omitted(&mut body, &defaults);
        then(context, call, read(body)?)
    })
}

/// The record that an update requests. Pulsar's tools know no quotas, so they omit all of them.
pub(super) fn for_update(mut body: Value, old: &TenantInfo) -> Result<TenantInfo, ApiError> {
    if old.keep_quotas == Some(true) {
        add_omitted(&mut body, &quotas_of(old)?);
    }
    read(body)
}

/// The request's own fields have already been checked, and their warnings added.
fn read(body: Value) -> Result<TenantInfo, ApiError> {
    TenantInfo::deserialize(Reader(body, UnknownFields::Reported(&Warnings::default())))
        .map_err(|error| ApiError::new(400, format!("the body is not a valid TenantInfo: {error}")))
}

/// A field that is null is not omitted: it lifts the quota.
fn add_omitted(body: &mut Value, from: &Quotas) {
    for (name, value) in from {
        if body.is_object() && field_mut(body, name).is_none() {
            body[name] = value.clone();
        }
    }
}
