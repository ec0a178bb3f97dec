//! DescribeClientQuotas and AlterClientQuotas (KIP-546), on the quotas of the roles of the login's tenant.
//!
//! A `user` entity is a role. The broker limits no client id or address, so those entities have no quotas and accept none.

use crate::errors::{self, Error};
use crate::scope::{Fallible, Scope, path_segment};
use crate::task::{AdminMethod, Task};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::alter_client_quotas_request::EntryData as Alteration;
use kafka_protocol::messages::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest, DescribeClientQuotasResponse,
    alter_client_quotas_response as altered, describe_client_quotas_response as described,
};
use serde_json::{Map, Value};
use std::collections::BTreeSet;

const USER: &str = "user";
const ENTITY_TYPES: [&str; 3] = [USER, "client-id", "ip"];
/// The admin API's name for the default user.
const DEFAULT_ROLE: &str = "*";
/// Kafka's key, and the admin API's.
const KEYS: [(&str, &str); 2] = [("producer_byte_rate", "publishBytes"), ("consumer_byte_rate", "dispatchBytes")];
const MATCH_EXACT: i8 = 0;
const MATCH_DEFAULT: i8 = 1;
const MATCH_ANY: i8 = 2;

fn invalid<T>(text: impl Into<String>) -> Result<T, Error> {
    Err(Error::new(Code::InvalidRequest, text))
}

fn call(scope: &Scope, method: AdminMethod, query: &str, body: Value) -> Fallible<Value> {
    let path = format!("/admin/v2/tenants/{}/roleQuotas?{query}", path_segment(scope.namespace.tenant().as_str()));
    scope.cluster_admin(method, path, body)
}

pub(crate) fn describe(scope: &Scope, request: DescribeClientQuotasRequest) -> Task<DescribeClientQuotasResponse> {
    call(scope, AdminMethod::Get, "", Value::Null).map(move |quotas| {
        let entries = quotas.and_then(|quotas| matching(&request, &quotas));
        let (code, text) = errors::fields(&entries);
        DescribeClientQuotasResponse::default()
            .with_error_code(code)
            .with_error_message(text)
            .with_entries(entries.ok())
    })
}

fn check_filter(request: &DescribeClientQuotasRequest) -> Result<(), Error> {
    let mut seen = BTreeSet::new();
    for component in &request.components {
        let kind = component.entity_type.as_str();
        if !ENTITY_TYPES.contains(&kind) {
            return Err(Error::new(
                Code::UnsupportedVersion,
                format!("entity type '{kind:.64}' is unknown; use {USER}"),
            ));
        }
        let is_valid = matches!(
            (component.match_type, &component._match),
            (MATCH_EXACT, Some(_)) | (MATCH_DEFAULT | MATCH_ANY, None)
        );
        if !seen.insert(kind) || !is_valid {
            return invalid(format!("a filter has entity type {kind} once, and a name only for an exact match"));
        }
    }
    Ok(())
}

fn matching(request: &DescribeClientQuotasRequest, quotas: &Value) -> Result<Vec<described::EntryData>, Error> {
    check_filter(request)?;
    let is_match = |name: Option<&str>| match &request.components[..] {
        [] => !request.strict,
        [only] => only.entity_type.as_str() == USER && (only.match_type == MATCH_ANY || only._match.as_deref() == name),
        _ => false,
    };
    let mut entries = Vec::new();
    for (role, limits) in quotas.as_object().into_iter().flatten() {
        let name = (role != DEFAULT_ROLE).then_some(role.as_str());
        let values = Vec::from_iter(KEYS.into_iter().filter_map(|(key, field)| {
            Some(described::ValueData::default().with_key(key.into()).with_value(limits[field].as_f64()?))
        }));
        if is_match(name) && !values.is_empty() {
            let entity = described::EntityData::default().with_entity_type(USER.into());
            let entity = entity.with_entity_name(name.map(|name| name.to_owned().into()));
            entries.push(described::EntryData::default().with_entity(vec![entity]).with_values(values));
        }
    }
    Ok(entries)
}

/// The valid entries are applied together, in one write.
pub(crate) fn alter(scope: &Scope, request: AlterClientQuotasRequest) -> Task<AlterClientQuotasResponse> {
    let mut patch = Map::new();
    let checked: Vec<_> = request.entries.iter().map(|entry| add_to_patch(entry, &mut patch)).collect();
    call(scope, AdminMethod::Post, &format!("dryRun={}", request.validate_only), patch.into()).map(move |outcome| {
        let shared = errors::fields(&outcome);
        let entries = request.entries.into_iter().zip(checked).map(|(entry, checked)| {
            let (code, text) = if checked.is_ok() { shared.clone() } else { errors::fields(&checked) };
            let entity = entry.entity.into_iter().map(|part| {
                altered::EntityData::default().with_entity_type(part.entity_type).with_entity_name(part.entity_name)
            });
            altered::EntryData::default().with_error_code(code).with_error_message(text).with_entity(entity.collect())
        });
        AlterClientQuotasResponse::default().with_entries(entries.collect())
    })
}

fn add_to_patch(entry: &Alteration, patch: &mut Map<String, Value>) -> Result<(), Error> {
    let role = match &entry.entity[..] {
        [only] if only.entity_type.as_str() == USER => match only.entity_name.as_deref() {
            Some("" | DEFAULT_ROLE) => return invalid("a user's name is neither empty nor '*'; use the default user"),
            name => name.unwrap_or(DEFAULT_ROLE),
        },
        _ => {
            return invalid(
                "quotas by client id or IP address are not supported; give only a user, or the default user",
            );
        }
    };
    let mut limits = Map::new();
    for op in &entry.ops {
        let key = op.key.as_str();
        let Some((_, field)) = KEYS.into_iter().find(|(own, _)| *own == key) else {
            return invalid(format!("quota {key:.64} is not supported; use producer_byte_rate or consumer_byte_rate"));
        };
        let is_rate = (1.0..=i64::MAX as f64).contains(&op.value) && op.value.fract() == 0.0;
        if !op.remove && !is_rate {
            return invalid(format!("quota {key} must be a whole number from 1 to {}; delete it to lift it", i64::MAX));
        }
        if limits.insert(field.to_owned(), (!op.remove).then_some(op.value as i64).into()).is_some() {
            return invalid(format!("quota {key} appears twice for one user; give it once"));
        }
    }
    if patch.contains_key(role) {
        return invalid(format!("user {role:.64} appears twice in the request; only its first entry is applied"));
    }
    patch.insert(role.to_owned(), limits.into());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_protocol::messages::alter_client_quotas_request::{EntityData, OpData};
    use kafka_protocol::messages::describe_client_quotas_request::ComponentData;
    use serde_json::json;

    type Name = Option<&'static str>;

    fn patch_of(kind: &'static str, name: Name, key: &'static str, value: Option<f64>) -> Result<Value, Error> {
        let entity = EntityData::default().with_entity_type(kind.into()).with_entity_name(name.map(Into::into));
        let op = OpData::default().with_key(key.into()).with_value(value.unwrap_or(0.0)).with_remove(value.is_none());
        let mut patch = Map::new();
        add_to_patch(&Alteration::default().with_entity(vec![entity]).with_ops(vec![op]), &mut patch)?;
        Ok(patch.into())
    }

    #[test]
    fn only_byte_rates_of_users_are_accepted() {
        let key = "producer_byte_rate";
        let most = Some(i64::MAX as f64);
        assert_eq!(patch_of(USER, Some("a"), key, most), Ok(json!({ "a": { "publishBytes": i64::MAX } })));
        assert_eq!(patch_of(USER, None, key, None), Ok(json!({ "*": { "publishBytes": null } })));
        for value in [0.0, -1.0, 1.5, f64::NAN, f64::INFINITY] {
            assert!(patch_of(USER, None, key, Some(value)).is_err(), "{value}");
        }
        for (kind, name, key) in [("client-id", None, key), (USER, Some("*"), key), (USER, None, "request_percentage")]
        {
            assert_eq!(patch_of(kind, name, key, most).unwrap_err().kind, Code::InvalidRequest);
        }
    }

    #[test]
    fn a_filter_selects_the_users_that_have_byte_rates() {
        let quotas = json!({ "*": { "publishBytes": 1 }, "a": { "dispatchBytes": 2 }, "b": { "publishMessages": 3 } });
        let values = |kind: &'static str, match_type, name: Name| {
            let mut component = ComponentData::default().with_entity_type(kind.into()).with_match_type(match_type);
            component._match = name.map(Into::into);
            let entries = matching(&DescribeClientQuotasRequest::default().with_components(vec![component]), &quotas);
            entries.ok().map(|entries| Vec::from_iter(entries.iter().map(|entry| entry.values[0].value)))
        };
        assert_eq!(values(USER, MATCH_ANY, None), Some(vec![1.0, 2.0]));
        assert_eq!(values(USER, MATCH_DEFAULT, None), Some(vec![1.0]));
        assert_eq!(values(USER, MATCH_EXACT, Some("a")), Some(vec![2.0]));
        assert_eq!(values("ip", MATCH_ANY, None), Some(Vec::new()));
        assert_eq!(values(USER, MATCH_EXACT, None), None);
    }
}
