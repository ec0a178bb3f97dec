//! Restores one record of a lost region's settings from its checkpoints (ADR 0064).
//!
//! **Invariants**
//! - I1  no record is replaced, except those of `public` and `public/default` while they have no topics.
//! - I2  what is restored belongs to this region alone, so that no other region receives the history again. A namespace remembers
//!   its former peers, which would otherwise turn its replication on again.
//! - I3  a namespace that had a primary region is not served until `geo start-fresh`, because a former peer may be its primary now.

use crate::handler::call::Call;
use crate::handler::record::{Edit, decode, edit_record, get_record, no_tenant};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use base::{NamespaceName, RegionName};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use context::offload_rules;
use meta_api::{Compare, Write};
use offload::checkpoint::{SERIES_KEY, Series};
use offload::format::to_json;
use offload::{StoreRequest, StoreResult};
use serde::Deserialize;
use serde_json::json as object;
use std::collections::BTreeSet;
use tenancy::keys::{self, Key};
use tenancy::{PartitionedRecord, PolicyRecord, RESTORED_UNTIL, TenantInfo, TopicPolicyRecord};

#[derive(Debug, Deserialize)]
struct Body {
    source: RegionName,
    key: String,
    /// Base64.
    value: String,
    /// For a namespace: the other regions that had messages of it.
    #[serde(default)]
    peers: BTreeSet<RegionName>,
    #[serde(default, rename = "hadPrimary")]
    had_primary: bool,
}

/// The id of this region's own checkpoints, which a restore into it ignores.
pub(crate) fn own_series(_context: &Context<'_>, _call: Call) -> Next {
    get_record(SERIES_KEY.to_owned(), |_, found| {
        let series = found.map(|found| decode::<Series>(&found.value, SERIES_KEY)).transpose()?;
        Ok(Step::Reply(json(&object!({ "id": series.map(|series| series.id) }))))
    })
}

/// Responds when this region's own checkpoints have what was restored.
pub(crate) fn save_metadata(context: &Context<'_>, _call: Call) -> Next {
    offload_rules::store(context.core).map_err(ApiError::bad_value)?;
    let then = |_: &Context<'_>, result: StoreResult| match result {
        Ok(_) => Ok(Step::Reply(no_content())),
        Err(error) if error.is_denied() => Err(ApiError::bad_value(error.message)),
        Err(error) => Err(ApiError::new(503, error.message)),
    };
    Ok(Step::Store { request: StoreRequest::SaveMetadata, then: Box::new(then) })
}

/// Responds with the state `restored`, `same`, or `kept` if this region has another record of that name.
pub(crate) fn restore(_context: &Context<'_>, call: Call) -> Next {
    let Body { source, key: text, value, peers, had_primary } = call.required("metadata record")?;
    let value = STANDARD.decode(value).map_err(|_| ApiError::bad_value("the value is not in Base64"))?;
    let key = Key::parse(&text).ok_or_else(|| not_a_setting(&text))?;
    edit_record(text.clone(), move |context, found| {
        let wanted = adapt(context, &key, &value, &source, found)?;
        let reply = |state: &str| json(&object!({ "state": state }));
        let mut compare = Vec::from_iter(parent_condition(&key));
        let own = context.directory().cluster_name();
        let (state, stored) = match (found, unused_builtin(context, &key)) {
            (Some(found), _) if adapt(context, &key, found, own, Some(found))? == wanted => ("same", found),
            (Some(found), None) => ("kept", found), // I1
            (Some(_), Some(prefix)) => {
                let in_use = ApiError::new(409, format!("a client has created a topic below {text}: stop it"));
                compare.push((Compare::NoneWithPrefix { prefix }, in_use));
                ("restored", &wanted[..])
            }
            (None, _) => ("restored", &wanted[..]),
        };
        let mut writes = isolate(context, &key, stored, &peers, had_primary)?;
        if writes.is_empty() && state == "restored" {
            writes.push(Write::Put { key: text.clone(), value: wanted.clone() });
        }
        Ok(Edit { compare, writes, response: reply(state) })
    })
}

/// The writes that store a namespace's record with its former peers (I2, I3). There are none if it has those already, or is
/// replicated with one of them. The restore refuses the topics of such a namespace.
fn isolate(
    context: &Context<'_>,
    key: &Key,
    stored: &[u8],
    peers: &BTreeSet<RegionName>,
    had_primary: bool,
) -> Result<Vec<Write>, ApiError> {
    let Key::Namespace(namespace) = key else { return Ok(Vec::new()) };
    let mut record: PolicyRecord = decode(stored, &key.text())?;
    let mut peers = peers.clone();
    peers.remove(context.directory().cluster_name());
    if peers.is_subset(&record.former_peers) || !peers.is_disjoint(&record.policies.replication_clusters) {
        return Ok(Vec::new());
    }
    record.former_peers.append(&mut peers);
    let mut writes = vec![Write::Put { key: key.text(), value: to_json(&record) }];
    if had_primary && !is_in_use(context, namespace) {
        writes.push(context::emptied::mark(namespace));
    }
    Ok(writes)
}

/// Whether it has topics in this region.
fn is_in_use(context: &Context<'_>, namespace: &NamespaceName) -> bool {
    !context.directory().topics_of(namespace, base::Domain::Persistent, None, 1).is_empty()
}

fn not_a_setting(key: &str) -> ApiError {
    let kinds = "a resource group, tenant, namespace, partitioned topic, topic's policies, schema or ACL";
    ApiError::bad_value(format!("{key:.200} is not the key of {kinds}"))
}

/// The prefix of the topics of `public` or `public/default`, which every new region has, if there are none.
pub(super) fn unused_builtin(context: &Context<'_>, key: &Key) -> Option<String> {
    let (prefix, scope) = match key {
        Key::Tenant(tenant) if tenant.as_str() == "public" => (format!("{}public/", keys::TOPICS), None),
        Key::Namespace(name) if name.to_string() == "public/default" => (keys::topics_prefix(name), Some(name)),
        _ => return None,
    };
    let directory = context.directory();
    let public = base::TenantName::parse("public").ok()?;
    let mut namespaces = directory.namespaces_of(&public).filter(|(name, _)| scope.is_none_or(|own| own == *name));
    namespaces.all(|(name, _)| !is_in_use(context, name)).then_some(prefix)
}

fn parent_condition(key: &Key) -> Option<(Compare, ApiError)> {
    let of_namespace = |namespace: &NamespaceName| {
        let missing = ApiError::new(404, format!("Namespace does not exist: {namespace}"));
        (Compare::Exists { key: keys::namespace_key(namespace) }, missing)
    };
    match key {
        Key::Namespace(name) => Some((Compare::Exists { key: keys::tenant_key(name.tenant()) }, no_tenant())),
        Key::Partitioned(topic) | Key::TopicPolicies(topic) | Key::Schema(topic, _) => {
            Some(of_namespace(topic.namespace()))
        }
        Key::Acl(namespace, _) => Some(of_namespace(namespace)),
        _ => None,
    }
}

/// A record of region `source` as this region stores it (I2). `found` is the record that it would replace.
fn adapt(
    context: &Context<'_>,
    key: &Key,
    value: &[u8],
    source: &RegionName,
    found: Option<&[u8]>,
) -> Result<Bytes, ApiError> {
    let own = context.directory().cluster_name();
    let text = key.text();
    let invalid =
        |_| ApiError::bad_value(format!("the value of {text} cannot be read: use the source's version or a later one"));
    match key {
        Key::Tenant(_) => {
            let given: TenantInfo = decode(value, &text).map_err(invalid)?;
            let earlier: Option<TenantInfo> = found.map(|found| decode(found, &text)).transpose()?;
            let created_ms = earlier.map_or(Some(context.now.wall_ms), |earlier| earlier.created_ms);
            Ok(to_json(&TenantInfo { allowed_clusters: [own.clone()].into(), created_ms, ..given.for_clients() }))
        }
        Key::Namespace(_) => {
            let PolicyRecord { mut policies, local, .. } = decode(value, &text).map_err(invalid)?;
            let earlier: Option<PolicyRecord> = found.map(|found| decode(found, &text)).transpose()?;
            policies.replication_clusters = [own.clone()].into();
            policies.properties.remove(RESTORED_UNTIL);
            policies.share_rates(source, None);
            policies.geo_durability = None;
            if !policies.allowed_clusters.is_empty() {
                policies.allowed_clusters = [own.clone()].into();
            }
            let created_after =
                earlier.as_ref().map_or_else(|| context.core.revision(), |earlier| earlier.created_after);
            let above = earlier.as_ref().map_or(0, |earlier| earlier.version);
            // Its bundles may have owners.
            if let Some(earlier) = earlier {
                policies.bundles = earlier.policies.bundles;
            }
            Ok(to_json(&PolicyRecord { local, created_after, ..PolicyRecord::created(policies, own, above) }))
        }
        Key::TopicPolicies(_) => {
            let given: TopicPolicyRecord = decode(value, &text).map_err(invalid)?;
            let mut policies = given.effective().into_owned();
            policies.replication_clusters = policies.replication_clusters.map(|_| [own.clone()].into());
            policies.geo_durability = None;
            Ok(to_json(&TopicPolicyRecord { policies, version: 1, writer: Some(own.clone()), ..Default::default() }))
        }
        Key::Partitioned(topic) if context.directory().has_topic(topic) => {
            Err(ApiError::new(409, format!("{topic} exists without partitions: delete it, and restore again")))
        }
        Key::Partitioned(_) => {
            let given: PartitionedRecord = decode(value, &text).map_err(invalid)?;
            Ok(to_json(&PartitionedRecord { property_history: Default::default(), ..given }))
        }
        Key::ResourceGroup(_) | Key::Schema(..) | Key::Acl(..) => Ok(Bytes::copy_from_slice(value)),
        _ => Err(not_a_setting(&text)),
    }
}
