//! Attaches ledgers that another region has offloaded to a topic without messages of its own (`meridian restore --from-offload`).
//!
//! One request is one transaction, and a long history takes several, oldest first. Ledgers that are attached already are skipped.
//!
//! **Invariants**
//! - I1  a ledger keeps its id only if this region never hands that id out, and has no other use for it.
//! - I2  the transaction withdraws a revived intent to upload the objects, and fails if they are being deleted.
//! - I3  afterwards the topic is unloaded, because its owner may have the shorter log.
//!
//! **Out of scope**  What a request must satisfy (`request`), the log's record (`managed`), finding the ledgers (`backup`).

mod request;

use crate::handler::call::Call;
use crate::handler::commands::{command, query_each};
use crate::handler::record::{TRIES_MAX, decode, get_record, meta_error, put_json, require_namespace};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json};
use api::admin_command::{AdminReply, FailureKind, TopicOp};
use base::LedgerId;
use bytes::Bytes;
use context::ledger_counter;
use managed::ManagedRecord;
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use offload::{ReadRequest, StoreRequest};
use request::{Ledger, Restore};
use serde_json::{Value, json as object};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tenancy::keys;

/// The conditions that come before those of the ledgers: the versions of the topic's and the log's record.
const RECORD_CONDITIONS: usize = 2;

pub(crate) fn attach(context: &Context<'_>, call: Call) -> Next {
    let mut restore = Restore::parse(context, &call)?;
    let step = get_record(keys::managed_ledger_key(&restore.topic), move |context, found| {
        let log = found.as_ref().map(|found| decode_log(&restore, found)).transpose()?;
        if let Some(restored) = log.as_ref().and_then(ManagedRecord::restored) {
            if let Some(skipped) = restore.ledgers.iter().find(|ledger| restored.has_skipped(&ledger.description)) {
                return Err(not_insertable(&restore, skipped.description.ledger));
            }
            restore.ledgers.retain(|ledger| !restored.covers(&ledger.description));
        }
        if restore.ledgers.is_empty() {
            let is_loaded_as_is = restore.is_dry_run || log.is_some_and(|log| log.has_own_ledgers());
            return if is_loaded_as_is { reply(context, &restore, true) } else { unload(restore, true) };
        }
        restore.check_topic(context)?;
        check_origin(restore, log)
    });
    step.map(Step::without_redirect)
}

/// Refuses ledgers that this region has offloaded itself. It still has their locations just after their topic is deleted, and
/// from then on a garbage record (I2).
fn check_origin(restore: Restore, log: Option<ManagedRecord>) -> Next {
    get_record(offload::keys::location(restore.ledgers[0].location.ledger), move |_, found| {
        let known = found.and_then(|stored| serde_json::from_slice::<offload::Location>(&stored.value).ok());
        if known.is_some_and(|known| !known.is_borrowed && known.upload == restore.ledgers[0].location.upload) {
            let reason = format!(
                "this region owns these objects. If it is the source, check --admin-url and delete nothing. If \
                 it is the new region, a client has published too early: delete {}, and restore again once its objects are gone",
                restore.topic
            );
            return Err(ApiError::new(409, reason));
        }
        log.iter().try_for_each(|log| restore.check_log(log))?;
        get_record(offload::keys::garbage(&restore.ledgers[0].location.upload), move |_, garbage| match garbage {
            Some(_) => Err(being_deleted(&restore)),
            None => {
                let samples = restore.samples();
                probe(restore, samples)
            }
        })
    })
}

fn being_deleted(restore: &Restore) -> ApiError {
    let topic = &restore.topic;
    ApiError::new(
        409,
        format!("this region owns objects of {topic} and is deleting them: restore again once they are gone"),
    )
}

fn not_insertable(restore: &Restore, ledger: LedgerId) -> ApiError {
    let reason = format!(
        "ledger {ledger} cannot be inserted before those that {} has already: restore into a new region, with all stores in one \
         command, or leave it out with --since",
        restore.topic
    );
    ApiError::new(409, reason)
}

fn decode_log(restore: &Restore, stored: &Versioned) -> Result<ManagedRecord, ApiError> {
    ManagedRecord::read(&stored.value)
        .ok_or_else(|| ApiError::new(500, format!("the log record of {} cannot be read", restore.topic)))
}

/// Reads the last entry of each of these ledgers through the node's own store.
fn probe(mut restore: Restore, mut samples: Vec<usize>) -> Next {
    let Some(index) = samples.pop() else { return choose_ids(restore, None) };
    let Ledger { description, location } = &restore.ledgers[index];
    let location = Arc::new(location.clone());
    let from = description.entries - 1;
    let read = ReadRequest { location, from, entries_max: 1, bytes_max: 1, is_sparse: true, next: None };
    let then = move |context: &Context<'_>, result| {
        let end = restore.check_sample(context, &restore.ledgers[index].description, result)?;
        if index + 1 == restore.ledgers.len() {
            restore.end = end;
        }
        probe(restore, samples)
    };
    Ok(Step::Store { request: StoreRequest::Read(read), then: Box::new(then) })
}

/// Raises the counter of ledger ids to `floor`, by default the present one, and keeps the ids if it has skipped them (I1).
fn choose_ids(restore: Restore, floor: Option<u64>) -> Next {
    let request = MetaRequest::Range { prefix: keys::COUNTERS.to_owned(), after: None, limit: 16 };
    Step::meta(request, move |context, response| {
        let MetaResponse::Range { items, .. } = response else { return Err(meta_error(keys::COUNTERS, response)) };
        let stored = |wanted: &str| items.iter().find(|(key, _)| key == wanted).map(|(_, found)| found);
        let floor = floor.or_else(|| ledger_counter::floor_at(context.now.wall_ms)).unwrap_or(1);
        let counter = ledger_counter::value_of(stored(keys::LEDGER_COUNTER)).filter(|counter| *counter < floor);
        let jump = counter.and_then(|counter| ledger_counter::first_jump(counter, floor));
        let skipped = jump.unwrap_or_else(|| ledger_counter::skipped(stored(keys::SKIPPED_LEDGERS)));
        let is_free = |id: LedgerId| id.region() == context.core.options.region && skipped.contains(&id.counter());
        let keeps_ids = restore.ledgers.iter().all(|ledger| is_free(ledger.location.ledger));
        if restore.is_dry_run {
            return reply(context, &restore, keeps_ids);
        }
        match counter.and_then(|_| ledger_counter::take_above(floor, 0, stored(keys::LEDGER_COUNTER))) {
            None => create(context, restore, keeps_ids),
            Some((_, raise)) => Step::meta(raise, move |_, response| match response {
                MetaResponse::Committed { .. } | MetaResponse::Conflict { .. } => choose_ids(restore, Some(floor)),
                other => Err(meta_error(keys::LEDGER_COUNTER, other)),
            }),
        }
    })
}

fn create(context: &Context<'_>, restore: Restore, keeps_ids: bool) -> Next {
    require_namespace(context, restore.topic.namespace())?;
    // Only its owner creates the records of a partition, when it first loads it.
    let is_partition = context.core.is_existing_partition(&restore.topic);
    let op = if is_partition { TopicOp::LastMessageId } else { TopicOp::Create { properties: BTreeMap::new() } };
    let create = command(restore.topic.clone(), op);
    let commands = if context.directory().has_topic(&restore.topic) { Vec::new() } else { vec![create] };
    Step::commands(commands, move |_, mut replies| match replies.pop() {
        Some(AdminReply::Failed(failure)) if failure.kind != FailureKind::AlreadyExists => Err(failure.into()),
        _ if keeps_ids => {
            let ids = restore.ledgers.iter().map(|ledger| ledger.location.ledger).collect();
            read_records(restore, ids, 1)
        }
        _ => renumber(restore, 1),
    })
}

fn renumber(restore: Restore, tries: u32) -> Next {
    let by = restore.ledgers.len() as u64;
    Step::meta(MetaRequest::Reserve { key: keys::LEDGER_COUNTER.to_owned(), by }, move |context, response| {
        let MetaResponse::Reserved { first } = response else { return Err(meta_error(keys::LEDGER_COUNTER, response)) };
        let ids = (first..first + by).map(|counter| LedgerId::compose(context.core.options.region, counter));
        read_records(restore, ids.collect(), tries + 1)
    })
}

fn read_records(restore: Restore, ids: Vec<LedgerId>, tries: u32) -> Next {
    let changed = ApiError::new(409, format!("Concurrent modification of {}: run the restore again", restore.topic));
    get_record(keys::topic_key(&restore.topic), move |_, topic| {
        get_record(keys::managed_ledger_key(&restore.topic), move |_, log| {
            let (topic, stored) = topic.zip(log).filter(|_| tries <= TRIES_MAX).ok_or_else(|| changed.clone())?;
            let log = decode_log(&restore, &stored)?;
            match log.restored() {
                Some(restored) if restored.covers(&restore.ledgers[0].description) => Err(changed),
                Some(restored) if restored.last.ledger >= ids[0] => renumber(restore, tries),
                Some(_) | None => commit(restore, ids, &topic, (log, stored.version), tries),
            }
        })
    })
}

fn commit(restore: Restore, ids: Vec<LedgerId>, topic: &Versioned, log: (ManagedRecord, u64), tries: u32) -> Next {
    let topic_key = keys::topic_key(&restore.topic);
    let log_key = keys::managed_ledger_key(&restore.topic);
    let (log, log_version) = log;
    restore.check_log(&log)?;
    let mut record: serde_json::Map<String, Value> = decode(&topic.value, &topic_key)?;
    if record.contains_key("terminated") {
        return Err(ApiError::new(409, format!("{} is terminated: delete it, and restore again", restore.topic)));
    }
    // So that what this region offloads later belongs to the same incarnation.
    record.insert("created_ms".to_owned(), restore.ledgers[0].description.topic.created_ms.into());
    let mut compare = vec![
        Compare::Version { key: topic_key.clone(), version: topic.version },
        Compare::Version { key: log_key.clone(), version: log_version },
    ];
    let unused = ids.iter().flat_map(|id| [id.key(), offload::keys::location(*id), offload::keys::deleted(*id)]);
    compare.extend(unused.map(|key| Compare::Absent { key })); // I1
    let id_conditions = compare.len();
    let mut writes =
        log.restore(&log_key, ids.iter().copied().zip(restore.ledgers.iter().map(|one| &one.description)), restore.end);
    writes.push(put_json(topic_key, &record)?);
    let mut uploads = BTreeSet::new();
    for (id, Ledger { location, .. }) in ids.iter().zip(&restore.ledgers) {
        writes.push(put_json(offload::keys::location(*id), location)?);
        if !location.is_borrowed {
            let key = offload::keys::reference(&location.upload, location.ledger);
            compare.push(Compare::Absent { key: key.clone() });
            writes.push(Write::Put { key, value: Bytes::new() });
        }
        if uploads.insert(location.upload.id()) {
            compare.push(Compare::Absent { key: offload::keys::garbage(&location.upload) }); // I2
            writes.push(Write::Delete { key: offload::keys::pending(&location.upload) });
        }
    }
    compare.push(Compare::growth());
    Step::meta(MetaRequest::Txn { compare, writes }, move |_, response| match response {
        MetaResponse::Committed { .. } => {
            let keeps_ids = ids[0] == restore.ledgers[0].location.ledger;
            unload(restore, keeps_ids)
        }
        MetaResponse::Conflict { index, .. } => match index as usize {
            ..RECORD_CONDITIONS => read_records(restore, ids, tries + 1),
            index if index < id_conditions => renumber(restore, tries),
            _ => Err(being_deleted(&restore)),
        },
        other => Err(meta_error(&log_key, other)),
    })
}

/// I3
fn unload(restore: Restore, keeps_ids: bool) -> Next {
    query_each(vec![restore.topic.clone()], &TopicOp::Unload, move |context, _| reply(context, &restore, keeps_ids))
}

fn reply(context: &Context<'_>, restore: &Restore, keeps_ids: bool) -> Next {
    let ledgers = restore.ledgers.len();
    let would_trim = restore.would_trim(context);
    Ok(Step::Reply(json(&object!({ "ledgers": ledgers, "keepsIds": keeps_ids, "wouldTrim": would_trim }))))
}
