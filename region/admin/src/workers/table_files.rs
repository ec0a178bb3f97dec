//! The register of tables' directories, which outlasts their namespaces, and their share of the stored bytes (ADR 0049).
//!
//! **Invariants**
//! - I1  a namespace's table usage is the sum of its live records: one transaction changes both.
//! - I2  only the deletion of a namespace marks a record as deleted, and no live record outlasts that deletion.
//! - I3  the worker of a deleted namespace adds no record to a later one of the same name.
//!
//! **Tests**  `tests/table_files.rs`.

use crate::handler::call::{Call, read};
use crate::handler::record::{TRIES_MAX, decode, get_record, meta_error, put_json};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json};
use base::{NamespaceName, RegionName};
use context::deleted_tables::Deletion;
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tenancy::keys::{self, DELETED_TABLE_FILES, TABLE_FILES};
use tenancy::{FunctionTopic, PolicyRecord};

const PAGE_RECORDS: u32 = if cfg!(test) { 2 } else { 250 };
/// Keeps sums within the signed counters of usage.
const TABLE_BYTES_MAX: u64 = 1 << 52;

type Then = Box<dyn FnOnce(&Context<'_>) -> Next + Send>;

#[derive(Serialize, Deserialize)]
struct Record {
    /// Where the files are. Only workers read it.
    table: Value,
    bytes: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    deleted: Option<Deletion>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Report {
    /// Without it, only an existing record changes.
    table: Option<Value>,
    /// The incarnation of the catalog that has the table.
    catalog: u64,
    bytes: Option<u64>,
}

pub(crate) fn live_prefix(namespace: &NamespaceName) -> String {
    format!("{TABLE_FILES}{namespace}/")
}

fn deleted_key(live_key: &str) -> String {
    live_key.replacen(TABLE_FILES, DELETED_TABLE_FILES, 1)
}

fn live_key(call: &Call) -> Result<String, ApiError> {
    match call.param("name") {
        id if FunctionTopic::is_id(id) => Ok(live_prefix(&call.namespace()?) + id),
        _ => Err(ApiError::bad_value("the ID of a table has 16 hexadecimal digits")),
    }
}

/// Returns the condition that this incarnation of the namespace's catalog still exists.
pub(super) fn require_catalog(
    context: &Context<'_>,
    namespace: &NamespaceName,
    incarnation: u64,
) -> Result<Compare, ApiError> {
    match FunctionTopic::catalog(namespace).filter(|topic| context.directory().incarnation(topic) == Some(incarnation))
    {
        Some(topic) => Ok(Compare::Exists { key: keys::topic_key(&topic) }),
        None => Err(ApiError::new(409, format!("namespace {namespace} was deleted, with its functions and tables"))),
    }
}

pub(crate) fn list(_context: &Context<'_>, call: Call) -> Next {
    let prefix = match call.query_param("namespace") {
        Some(namespace) => live_prefix(&NamespaceName::parse(namespace)?),
        None if call.flag("deleted") => DELETED_TABLE_FILES.to_owned(),
        None => TABLE_FILES.to_owned(),
    };
    let after = call.query_param("after").filter(|key| key.starts_with(&prefix)).map(str::to_owned);
    Step::meta(MetaRequest::Range { prefix, after, limit: PAGE_RECORDS }, |_, response| {
        let MetaResponse::Range { items, more } = response else { return Err(meta_error(TABLE_FILES, response)) };
        Step::report(move |_| {
            let records: Vec<Value> =
                items.iter().filter_map(|(_, found)| serde_json::from_slice(&found.value).ok()).collect();
            let next = items.last().filter(|_| more).map(|(key, _)| key);
            serde_json::to_vec(&json!({ "records": records, "next": next }))
        })
    })
}

pub(crate) fn put(_context: &Context<'_>, call: Call) -> Next {
    update(call.namespace()?, live_key(&call)?, Some(read(call.json()?, "report of a table")?), 1)
}

pub(crate) fn remove(_context: &Context<'_>, call: Call) -> Next {
    let key = live_key(&call)?;
    update(call.namespace()?, if call.flag("deleted") { deleted_key(&key) } else { key }, None, 1)
}

/// Without a report, it removes the record.
fn update(namespace: NamespaceName, key: String, report: Option<Report>, tries: u32) -> Next {
    get_record(key.clone(), move |context, found| {
        let old = found.as_ref().map(|found| decode::<Record>(&found.value, &key)).transpose()?;
        let mut change = Change::default();
        change.compare.push(Compare::unchanged(key.clone(), found.map(|found| found.version)));
        change.removed_bytes = old.as_ref().map_or(0, |old| old.bytes);
        if let Some(Report { table, catalog, bytes }) = &report {
            if table.is_some() {
                change.compare.push(require_catalog(context, &namespace, *catalog)?); // I3
                // A region that joins the namespace again shares the files again.
                change.writes.push(Write::Delete { key: deleted_key(&key) });
            }
            let bytes = bytes.unwrap_or(change.removed_bytes).min(TABLE_BYTES_MAX);
            let is_new = |table: &&Value| old.as_ref().is_none_or(|old| (&old.table, old.bytes) != (*table, bytes));
            let Some(table) = table.as_ref().or_else(|| old.as_ref().map(|old| &old.table)).filter(is_new) else {
                return respond(context, &namespace);
            };
            change.added_bytes = bytes;
            change.writes.push(put_json(key.clone(), &Record { table: table.clone(), bytes, deleted: None })?);
        } else {
            change.writes.push(Write::Delete { key: key.clone() });
        }
        change.commit(&namespace.clone(), move |context, is_done| match is_done {
            true => respond(context, &namespace),
            false if tries < TRIES_MAX => update(namespace, key, report, tries + 1),
            false => Err(ApiError::new(409, format!("the tables of {namespace} keep changing: try again"))),
        })
    })
}

fn respond(context: &Context<'_>, namespace: &NamespaceName) -> Next {
    Ok(Step::Reply(json(&json!({ "storageFull": context.core.check_storage_quota(namespace.tenant()).is_err() }))))
}

/// Hands the tables of a namespace without topics to the workers for deletion (I2). It also continues if the namespace has got a
/// topic meanwhile, so the caller's transaction must require that no live record is left.
pub(crate) fn mark_deleted(namespace: NamespaceName, conflicts: u32, then: Then) -> Next {
    let request = MetaRequest::Range { prefix: live_prefix(&namespace), after: None, limit: PAGE_RECORDS };
    Step::meta(request, move |context, response| {
        let MetaResponse::Range { items, .. } = response else { return Err(meta_error(TABLE_FILES, response)) };
        if items.is_empty() || conflicts >= TRIES_MAX {
            return then(context);
        }
        let key = keys::namespace_key(&namespace);
        get_record(key.clone(), move |context, found| {
            let Some(Versioned { value, version }) = found else { return then(context) };
            let regions = decode::<PolicyRecord>(&value, &key)?.policies.replication_clusters;
            let deletion = Deletion { time_ms: context.now.wall_ms, regions };
            let mut change = Change::default();
            let topics = [keys::topics_prefix(&namespace), keys::partitioned_prefix(&namespace)];
            change.compare.extend(topics.map(|prefix| Compare::NoneWithPrefix { prefix }));
            change.compare.push(Compare::Version { key, version });
            for (key, found) in items {
                let Record { table, bytes, .. } = decode(&found.value, &key)?;
                let marked = Record { table, bytes: 0, deleted: Some(deletion.clone()) };
                change.removed_bytes += bytes;
                change.compare.push(Compare::Version { key: key.clone(), version: found.version });
                change.writes.extend([put_json(deleted_key(&key), &marked)?, Write::Delete { key }]);
            }
            change.commit(&namespace.clone(), move |_, is_done| {
                mark_deleted(namespace, conflicts + u32::from(!is_done), then)
            })
        })
    })
}

/// Call it before the deletion of `namespaces`, and its result afterwards: that warns of the files which are left. `name` is that
/// of the namespace or the tenant.
pub(crate) fn leftover_warning(
    context: &Context<'_>,
    call: &Call,
    name: String,
    namespaces: &[NamespaceName],
) -> impl FnOnce(&Context<'_>) + Send + use<> {
    let directory = context.directory();
    let warnings = call.warnings.clone();
    let is_old = |one: &NamespaceName| directory.namespace_record(one).is_some_and(|record| record.created_after == 0);
    let may_have_unregistered = namespaces.iter().any(|one| directory.has_worker_catalog(one) && is_old(one));
    move |context| {
        let left = context.core.deleted_tables.of(&name);
        let mut regions: BTreeSet<_> = left.iter().flat_map(|one| &one.regions).map(RegionName::as_str).collect();
        regions.insert(context.core.options.region_name.as_str());
        if !left.is_empty() {
            let text = format!(
                "the files of the tables of {name} ({}) remain until it is deleted and a worker runs in: {}; `meridian doctor` \
                 reports those that are left after 30 minutes",
                left.len(),
                Vec::from_iter(regions).join(", ")
            );
            warnings.add("table files", text);
        }
        if may_have_unregistered {
            let text = format!(
                "tables of {name} that only an older version has written may keep their files: check the directory or bucket \
                 of --tables"
            );
            warnings.add("unregistered table files", text);
        }
    }
}

/// A transaction on the records of one namespace.
#[derive(Default)]
struct Change {
    compare: Vec<Compare>,
    writes: Vec<Write>,
    added_bytes: u64,
    removed_bytes: u64,
}

impl Change {
    /// I1. `then` gets false after a conflict.
    fn commit(self, namespace: &NamespaceName, then: impl FnOnce(&Context<'_>, bool) -> Next + Send + 'static) -> Next {
        let Self { mut compare, mut writes, added_bytes, removed_bytes } = self;
        let key = keys::usage_key(namespace, api::usage::TABLES_NODE);
        get_record(key.clone(), move |_, found| {
            if added_bytes != removed_bytes {
                let usage = found.as_ref().and_then(|found| api::usage::Usage::decode(&found.value));
                let bytes = (usage.unwrap_or_default().stored_bytes() + added_bytes).saturating_sub(removed_bytes);
                compare.push(Compare::unchanged(key.clone(), found.map(|found| found.version)));
                writes.push(put_json(key, &json!({ "storedBytes": bytes, "tableBytes": bytes }))?);
            }
            Step::meta(MetaRequest::Txn { compare, writes }, move |context, response| match response {
                // A node's view has no live records, only their usage.
                MetaResponse::Committed { .. } if added_bytes == removed_bytes => then(context, true),
                MetaResponse::Committed { revision } => Step::at_revision(revision, |context| then(context, true)),
                MetaResponse::Conflict { .. } => then(context, false),
                other => Err(meta_error(TABLE_FILES, other)),
            })
        })
    }
}
