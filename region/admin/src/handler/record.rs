//! Metadata record updates: read, edit, compare-and-put, then respond once the change is visible.
//!
//! **Invariants**
//! - I1  a record is only written over the version that the edit was based on; a concurrent change repeats the edit,
//!   at most [`TRIES_MAX`] times.
//! - I2  the response is sent after the broker's view has reached the revision of the commit.

use crate::HttpResponse;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, no_content};
use base::{NamespaceName, RegionName};
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::sync::Arc;
use tenancy::{Policies, PolicyRecord, PrimaryRecord, keys};

/// Maximum attempts under concurrent modification. One writer wins each round, so this many concurrent writers all succeed.
pub(crate) const TRIES_MAX: u32 = 64;

/// The transaction that an edit produces.
pub(crate) struct Edit {
    /// Additional conditions, each with the error to return if it fails.
    pub compare: Vec<(Compare, ApiError)>,
    pub writes: Vec<Write>,
    pub response: HttpResponse,
}

type EditFn = Arc<dyn Fn(&Context<'_>, Option<&[u8]>) -> Result<Edit, ApiError> + Send + Sync>;
type AfterPurge = Box<dyn FnOnce(&Context<'_>) -> Next + Send>;
type ThenFn = Box<dyn FnOnce(&Context<'_>, HttpResponse) -> Next + Send>;

/// Reads the record under `key` from the metadata store.
pub(crate) fn get_record(
    key: String,
    then: impl FnOnce(&Context<'_>, Option<Versioned>) -> Next + Send + 'static,
) -> Next {
    Step::meta(MetaRequest::Get { key: key.clone() }, move |context, response| match response {
        MetaResponse::Value(found) => then(context, found),
        other => Err(meta_error(&key, other)),
    })
}

/// Edits the record under `key`; `edit` gets its current value.
pub(crate) fn edit_record(
    key: String,
    edit: impl Fn(&Context<'_>, Option<&[u8]>) -> Result<Edit, ApiError> + Send + Sync + 'static,
) -> Next {
    edit_record_then(key, edit, |_, response| Ok(Step::Reply(response)))
}

/// Like [`edit_record`], but continues with `then` once the change is visible.
pub(crate) fn edit_record_then(
    key: String,
    edit: impl Fn(&Context<'_>, Option<&[u8]>) -> Result<Edit, ApiError> + Send + Sync + 'static,
    then: impl FnOnce(&Context<'_>, HttpResponse) -> Next + Send + 'static,
) -> Next {
    attempt(key, Arc::new(edit), Box::new(then), 1)
}

fn attempt(key: String, edit: EditFn, then: ThenFn, tries: u32) -> Next {
    get_record(key.clone(), move |context, found| put(context, key, found, (edit, then), tries))
}

fn put(
    context: &Context<'_>,
    key: String,
    found: Option<Versioned>,
    (edit, then): (EditFn, ThenFn),
    tries: u32,
) -> Next {
    let Edit { compare, writes, response: reply } = edit(context, found.as_ref().map(|item| item.value.as_ref()))?;
    if writes.is_empty() {
        return then(context, reply);
    }
    let own = Compare::unchanged(key.clone(), found.map(|item| item.version));
    let (conditions, errors): (Vec<Compare>, Vec<ApiError>) = compare.into_iter().unzip();
    let compare = std::iter::once(own).chain(conditions).collect();
    Step::meta(MetaRequest::Txn { compare, writes }, move |_, response| match response {
        MetaResponse::Committed { revision } => {
            // I2; I4 of the API
            Step::at_revision(revision, move |context| then(context, reply))
        }
        MetaResponse::Conflict { index: 0, .. } if tries < TRIES_MAX => attempt(key, edit, then, tries + 1), // I1
        MetaResponse::Conflict { index, .. } => {
            let on_conflict =
                usize::try_from(index).ok().and_then(|index| errors.into_iter().nth(index.wrapping_sub(1)));
            Err(on_conflict
                .unwrap_or_else(|| ApiError::new(409, "Concurrent modification: others keep changing it, try again")))
        }
        other => Err(meta_error(&key, other)),
    })
}

/// Runs one transaction without reading first; `on_conflict` is the error for a failed condition.
pub(crate) fn transact(
    compare: Vec<Compare>,
    writes: Vec<Write>,
    on_conflict: ApiError,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    Step::meta(MetaRequest::Txn { compare, writes }, move |_, response| match response {
        MetaResponse::Committed { revision } => Step::at_revision(revision, then),
        MetaResponse::Conflict { .. } => Err(on_conflict),
        other => Err(meta_error("the transaction", other)),
    })
}

/// Deletes every key below `prefix`, then continues.
pub(crate) fn purge(prefix: String, then: impl FnOnce(&Context<'_>) -> Next + Send + 'static) -> Next {
    purge_if(Vec::new(), vec![prefix], u64::MAX, Box::new(then))
}

/// Deletes the keys that the deleted record `parent` has left below `prefixes`, then continues. Stops deleting if that record is
/// created again, because the keys may then belong to the new one.
pub(crate) fn purge_leftovers(
    parent: String,
    prefixes: Vec<String>,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    let is_guarded = !base::seeded::is_active("PurgeAfterRecreation");
    purge_if(Vec::from_iter(is_guarded.then_some(Compare::Absent { key: parent })), prefixes, u64::MAX, Box::new(then))
}

/// Deletes the keys written up to `revision_max`, as long as `compare` holds. `prefixes` must not be empty.
pub(crate) fn purge_if(compare: Vec<Compare>, mut prefixes: Vec<String>, revision_max: u64, then: AfterPurge) -> Next {
    const BATCH: u32 = 500;
    let request = MetaRequest::Range { prefix: prefixes[0].clone(), after: None, limit: BATCH };
    Step::meta(request, move |context, response| {
        let MetaResponse::Range { mut items, .. } = response else { return Err(meta_error(&prefixes[0], response)) };
        items.retain(|(_, item)| item.version <= revision_max);
        if items.is_empty() {
            prefixes.remove(0);
            return if prefixes.is_empty() { then(context) } else { purge_if(compare, prefixes, revision_max, then) };
        }
        let writes = items.into_iter().map(|(key, _)| Write::Delete { key }).collect();
        Step::meta(MetaRequest::Txn { compare: compare.clone(), writes }, move |context, response| match response {
            MetaResponse::Committed { revision } => {
                Step::at_revision(revision, move |_| purge_if(compare, prefixes, revision_max, then))
            }
            MetaResponse::Conflict { .. } => then(context),
            other => Err(meta_error("the transaction", other)),
        })
    })
}

/// Maps a failed or unexpected metadata response to an error.
pub(crate) fn meta_error(key: &str, response: MetaResponse) -> ApiError {
    match response {
        MetaResponse::Unavailable { reason } => ApiError::new(
            503,
            format!("the metadata store did not respond ({reason}): check whether {key} changed, then try again"),
        ),
        MetaResponse::Refused { reason } => ApiError::new(412, format!("the metadata store refuses {key}: {reason}")),
        other => ApiError::new(500, format!("unexpected metadata store response for {key}: {other:?}")),
    }
}

/// Reads a stored record.
pub(crate) fn decode<T: DeserializeOwned>(value: &[u8], key: &str) -> Result<T, ApiError> {
    serde_json::from_slice(value)
        .map_err(|error| ApiError::new(500, format!("the stored record {key} cannot be read: {error}")))
}

/// Writes a record.
pub(crate) fn put_json(key: String, record: &impl Serialize) -> Result<Write, ApiError> {
    match serde_json::to_vec(record) {
        Ok(bytes) => Ok(Write::Put { key, value: bytes.into() }),
        Err(error) => Err(ApiError::new(500, format!("the record {key} cannot be written: {error}"))),
    }
}

/// Changes a namespace's record and raises its version, so that other regions adopt it.
pub(crate) fn edit_namespace(
    namespace: NamespaceName,
    response: HttpResponse,
    change: impl Fn(&Context<'_>, &mut PolicyRecord) -> Result<(), ApiError> + Send + Sync + 'static,
) -> Next {
    edit_namespace_with_response(namespace, move |context, record| change(context, record).map(|()| response.clone()))
}

/// Like [`edit_namespace`], but `change` computes the response.
pub(crate) fn edit_namespace_with_response(
    namespace: NamespaceName,
    change: impl Fn(&Context<'_>, &mut PolicyRecord) -> Result<HttpResponse, ApiError> + Send + Sync + 'static,
) -> Next {
    let key = keys::namespace_key(&namespace);
    edit_record(key.clone(), move |context, found| {
        let bytes = found.ok_or_else(|| no_namespace(context, &namespace))?;
        let before: PolicyRecord = decode(bytes, &key)?;
        let mut record = before.clone();
        let response = change(context, &mut record)?;
        let mut removed = before.policies.replication_clusters.difference(&record.policies.replication_clusters);
        removed.try_for_each(|region| require_removable(context, &namespace, region))?;
        let own = context.directory().cluster_name();
        if let Some(primary) = context.directory().protected_primary(&namespace) {
            record.policies.share_rates(own, (primary != own).then_some(&before.policies));
        }
        let record = record.versioned(&before, own, context.now.wall_ms);
        Ok(Edit { compare: Vec::new(), writes: vec![put_json(key.clone(), &record)?], response })
    })
}

/// Refuses a request in a primary region that may have been replaced.
pub(crate) fn require_lease(context: &Context<'_>, namespace: &NamespaceName) -> Result<(), ApiError> {
    match context.core.is_fenced(namespace) {
        true => Err(ApiError::new(503, context::primary::Routing::Unconfirmed.reason(namespace, true))),
        false => Ok(()),
    }
}

/// A namespace must keep every region that is its primary or may become it: without that region, its primary record is ignored.
fn require_removable(context: &Context<'_>, namespace: &NamespaceName, region: &RegionName) -> Result<(), ApiError> {
    let core = context.core;
    let record = context.core.primary_record(namespace);
    let auto = record.and_then(PrimaryRecord::running_failover).filter(|auto| auto.needs_lease());
    let is_barred = core.is_barred(namespace, region) && !core.is_fenced(namespace);
    if is_barred || auto.is_none_or(|auto| !auto.settings.voters.contains(region)) {
        return Ok(());
    }
    Err(ApiError::new(
        412,
        format!(
            "namespace {namespace} is unchanged: region {region} is its primary, or may be elected. Run `meridian geo pause-failover \
         --namespace {namespace}` before you remove it"
        ),
    ))
}

/// Pulsar's client tests match on these two texts.
pub(crate) fn no_namespace(context: &Context<'_>, namespace: &NamespaceName) -> ApiError {
    match context.directory().tenant(namespace.tenant()) {
        Some(_) => ApiError::new(404, "Namespace does not exist"),
        None => ApiError::new(404, "Tenant does not exist"),
    }
}

/// Checks that the namespace exists in this node's view.
pub(crate) fn require_namespace(context: &Context<'_>, namespace: &NamespaceName) -> Result<(), ApiError> {
    policies(context, namespace).map(drop)
}

pub(crate) fn no_tenant() -> ApiError {
    ApiError::new(404, "Tenant does not exist")
}

pub(crate) fn policies<'a>(context: &'a Context<'_>, namespace: &NamespaceName) -> Result<&'a Policies, ApiError> {
    context.directory().namespace(namespace).ok_or_else(|| no_namespace(context, namespace))
}

/// Applies a change that cannot fail to the namespace's record, and responds with 204.
pub(crate) fn update_namespace(
    name: NamespaceName,
    change: impl Fn(&mut PolicyRecord) + Send + Sync + 'static,
) -> Next {
    edit_namespace_with_response(name, move |_, record| {
        change(record);
        Ok(no_content())
    })
}

pub(crate) fn decode_or_default<T: DeserializeOwned + Default>(found: Option<&[u8]>, key: &str) -> Result<T, ApiError> {
    found.map_or_else(|| Ok(T::default()), |value| decode(value, key))
}
