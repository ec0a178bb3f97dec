//! Attaches ledgers that another region has offloaded to a topic without messages of its own (`meridian restore --from-offload`).
//!
//! One request is one transaction, and a long history takes several, oldest first. Ledgers that are attached already are skipped.
//!
//! **Invariants**
//! - I1  a ledger keeps its id only if this region never hands that id out, and has no other use for it.
//! - I2  the transaction withdraws a revived intent to upload the objects, and fails if they are being deleted.
//! - I3  afterwards the topic is unloaded, because its owner may have the shorter log.
//! - I4  an attached ledger never changes, so a request is refused if the source has more of one than the region.
//!
//! **Out of scope**  What a request must satisfy (`request`), entries in journals (`copy`), settings (`settings`), the log's
//! record (`managed`), finding the ledgers (`backup`).

pub(crate) mod copy;
mod request;
pub(crate) mod settings;

use crate::handler::call::Call;
use crate::handler::commands::{command, query_each};
use crate::handler::record::{TRIES_MAX, decode, get_record, meta_error, put_json, require_namespace};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json};
use api::admin_command::{AdminReply, FailureKind, TopicOp};
use base::{LedgerId, NodeId};
use bytes::Bytes;
use context::ledger_counter;
use managed::{Addition, ManagedRecord};
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use offload::{Location, ReadRequest, StoreRequest};
use request::Restore;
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
        log.iter().try_for_each(|log| restore.check_attached(log))?; // I4
        if let Some(restored) = log.as_ref().and_then(ManagedRecord::restored) {
            if let Some(skipped) = restore.ledgers.iter().find(|ledger| restored.has_skipped(&ledger.description)) {
                return Err(not_insertable(&restore, skipped.description.ledger));
            }
            restore.ledgers.retain(|ledger| !restored.covers(&ledger.description));
            restore.keeps_ids = restored.keeps_ids();
        }
        let has_history = log.as_ref().is_some_and(|log| log.restored().is_some() || log.has_own_ledgers());
        if restore.ledgers.is_empty() && has_history {
            restore.rest = None;
            let is_loaded_as_is = restore.is_dry_run || log.is_some_and(|log| log.has_own_ledgers());
            return if is_loaded_as_is { reply(context, &restore) } else { unload(restore) };
        }
        restore.check_topic(context)?;
        check_origin(restore, log)
    });
    step.map(Step::without_redirect)
}

/// Refuses ledgers that this region has offloaded itself. It still has their locations just after their topic is deleted, and
/// from then on a garbage record (I2).
fn check_origin(restore: Restore, log: Option<ManagedRecord>) -> Next {
    let Some(first) = restore.ledgers.first().and_then(|ledger| ledger.location.clone()) else {
        log.iter().try_for_each(|log| restore.check_log(log))?;
        return start_probes(restore);
    };
    get_record(offload::keys::location(first.ledger), move |_, found| {
        let known = found.and_then(|stored| serde_json::from_slice::<Location>(&stored.value).ok());
        if known.is_some_and(|known| !known.is_borrowed && known.upload == first.upload) {
            let reason = format!(
                "this region owns these objects. If it is the source, check --admin-url and delete nothing. If \
                 it is the new region, a client has published too early: delete {}, and restore again once its objects are gone",
                restore.topic
            );
            return Err(ApiError::new(409, reason));
        }
        log.iter().try_for_each(|log| restore.check_log(log))?;
        get_record(offload::keys::garbage(&first.upload), move |_, garbage| match garbage {
            Some(_) => Err(being_deleted(&restore)),
            None => start_probes(restore),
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

fn start_probes(restore: Restore) -> Next {
    let samples = restore.samples();
    probe(restore, samples)
}

/// Reads these entries through the node's own store, newest first.
fn probe(mut restore: Restore, mut samples: Vec<(usize, Location, u64)>) -> Next {
    let Some((index, location, from)) = samples.pop() else { return choose_ids(restore, None) };
    let location = Arc::new(location);
    let read = ReadRequest { location, from, entries_max: 1, bytes_max: 1, is_sparse: true, next: None };
    let then = move |context: &Context<'_>, result| {
        let end = restore.check_sample(context, &restore.ledgers[index].description, from, result)?;
        restore.end.get_or_insert(end);
        probe(restore, samples)
    };
    Ok(Step::Store { request: StoreRequest::Read(read), then: Box::new(then) })
}

/// Raises the counter of ledger ids to `floor`, by default past the clock and the source's ids. Keeps those if it has skipped them (I1).
fn choose_ids(mut restore: Restore, floor: Option<u64>) -> Next {
    let request = MetaRequest::Range { prefix: keys::COUNTERS.to_owned(), after: None, limit: 16 };
    Step::meta(request, move |context, response| {
        let MetaResponse::Range { items, .. } = response else { return Err(meta_error(keys::COUNTERS, response)) };
        let stored = |wanted: &str| items.iter().find(|(key, _)| key == wanted).map(|(_, found)| found);
        let floor = floor.unwrap_or_else(|| ledger_counter::floor_above(restore.highest_counter, context.now.wall_ms));
        let counter = ledger_counter::value_of(stored(keys::LEDGER_COUNTER)).filter(|counter| *counter < floor);
        let jump = counter.and_then(|counter| ledger_counter::first_jump(counter, floor));
        let skipped = jump.unwrap_or_else(|| ledger_counter::skipped(stored(keys::SKIPPED_LEDGERS)));
        let is_free = |id: LedgerId| id.region() == context.core.options.region && skipped.contains(&id.counter());
        let are_free = restore.source_ids().all(is_free);
        restore.keeps_ids &= are_free;
        if restore.is_dry_run {
            return reply(context, &restore);
        }
        match counter.and_then(|_| ledger_counter::take_above(floor, 0, stored(keys::LEDGER_COUNTER))) {
            None => create(context, restore),
            Some((_, raise)) => Step::meta(raise, move |_, response| match response {
                MetaResponse::Committed { .. } | MetaResponse::Conflict { .. } => choose_ids(restore, Some(floor)),
                other => Err(meta_error(keys::LEDGER_COUNTER, other)),
            }),
        }
    })
}

fn create(context: &Context<'_>, restore: Restore) -> Next {
    require_namespace(context, restore.topic.namespace())?;
    // Only its owner creates the records of a partition, when it first loads it.
    let is_partition = context.core.is_existing_partition(&restore.topic);
    let op = if is_partition { TopicOp::LastMessageId } else { TopicOp::Create { properties: BTreeMap::new() } };
    let create = command(restore.topic.clone(), op);
    let commands = if context.directory().has_topic(&restore.topic) { Vec::new() } else { vec![create] };
    Step::commands(commands, move |_, mut replies| match replies.pop() {
        Some(AdminReply::Failed(failure)) if failure.kind != FailureKind::AlreadyExists => Err(failure.into()),
        _ if restore.keeps_ids => {
            let ids = restore.ledgers.iter().map(|ledger| ledger.description.ledger).collect();
            read_records(restore, ids, 1)
        }
        _ => renumber(restore, 1),
    })
}

fn renumber(mut restore: Restore, tries: u32) -> Next {
    restore.keeps_ids = false;
    let by = restore.ledgers.len() as u64;
    if by == 0 {
        return read_records(restore, Vec::new(), tries + 1);
    }
    Step::meta(MetaRequest::Reserve { key: keys::LEDGER_COUNTER.to_owned(), by }, move |context, response| {
        let MetaResponse::Reserved { first } = response else { return Err(meta_error(keys::LEDGER_COUNTER, response)) };
        let ids = (first..first + by).map(|counter| LedgerId::compose(context.core.options.region, counter));
        read_records(restore, ids.collect(), tries + 1)
    })
}

fn read_records(restore: Restore, ids: Vec<LedgerId>, tries: u32) -> Next {
    let changed = ApiError::new(409, format!("Concurrent modification of {}: run the restore again", restore.topic));
    get_record(keys::topic_key(&restore.topic), move |_, topic| {
        get_record(keys::managed_ledger_key(&restore.topic), move |context, log| {
            let (topic, stored) = topic.zip(log).filter(|_| tries <= TRIES_MAX).ok_or_else(|| changed.clone())?;
            let log = decode_log(&restore, &stored)?;
            let first = restore.ledgers.first().map(|ledger| &ledger.description);
            match log.restored() {
                Some(restored) if first.is_none_or(|first| restored.covers(first)) => Err(changed),
                Some(restored) if restored.last_address().ledger >= ids[0] => renumber(restore, tries),
                Some(_) | None => commit(context, restore, ids, &topic, (log, stored.version), tries),
            }
        })
    })
}

/// The topic's record with what it takes from the source's.
fn restored_topic_record(restore: &Restore, stored: &Versioned) -> Result<Write, ApiError> {
    let key = keys::topic_key(&restore.topic);
    let mut record: serde_json::Map<String, Value> = decode(&stored.value, &key)?;
    if record.contains_key("terminated") {
        return Err(ApiError::new(409, format!("{} is terminated: delete it, and restore again", restore.topic)));
    }
    // So that what this region offloads later belongs to the same incarnation.
    record.insert("created_ms".to_owned(), restore.created_ms.into());
    if let Some(rest) = restore.rest.as_ref().filter(|rest| !rest.properties.is_empty()) {
        record.entry("properties").or_insert_with(|| object!(rest.properties));
    }
    put_json(key, &record)
}

fn commit(
    context: &Context<'_>,
    restore: Restore,
    ids: Vec<LedgerId>,
    topic: &Versioned,
    (log, log_version): (ManagedRecord, u64),
    tries: u32,
) -> Next {
    let log_key = keys::managed_ledger_key(&restore.topic);
    restore.check_log(&log)?;
    let mut compare = vec![
        Compare::Version { key: keys::topic_key(&restore.topic), version: topic.version },
        Compare::Version { key: log_key.clone(), version: log_version },
    ];
    let unused = ids.iter().flat_map(|id| [id.key(), offload::keys::location(*id), offload::keys::deleted(*id)]);
    let attached = restore.attached_ids().filter(|_| restore.keeps_ids).map(LedgerId::key);
    compare.extend(unused.chain(attached).map(|key| Compare::Absent { key })); // I1
    let id_conditions = compare.len();

    let journal = context.core.options.node.node().journal();
    let addition = Addition {
        ledgers: ids.iter().copied().zip(restore.ledgers.iter().map(|one| &one.description)).collect(),
        end: restore.end,
        source: restore.rest.as_ref().map(|rest| &rest.log),
        keeps_ids: restore.keeps_ids,
        journal,
        wall_ms: context.now.wall_ms,
    };
    let mut writes = log.restore(&log_key, &addition);
    writes.push(restored_topic_record(&restore, topic)?);
    add_locations(&restore, &ids, &mut compare, &mut writes)?;
    let location_conditions = compare.len();
    add_runs(&restore, journal, &mut compare, &mut writes)?;
    compare.push(Compare::growth());
    Step::meta(MetaRequest::Txn { compare, writes }, move |_, response| match response {
        MetaResponse::Committed { .. } => unload(restore),
        MetaResponse::Conflict { index, .. } => match index as usize {
            ..RECORD_CONDITIONS => read_records(restore, ids, tries + 1),
            index if index < id_conditions => renumber(restore, tries),
            index if index < location_conditions => Err(being_deleted(&restore)),
            _ => Err(request::abandoned(&restore.topic)),
        },
        other => Err(meta_error(&log_key, other)),
    })
}

fn add_locations(
    restore: &Restore,
    ids: &[LedgerId],
    compare: &mut Vec<Compare>,
    writes: &mut Vec<Write>,
) -> Result<(), ApiError> {
    let mut uploads = BTreeSet::new();
    for (id, location) in ids.iter().zip(restore.ledgers.iter().flat_map(|ledger| &ledger.location)) {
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
    Ok(())
}

/// Commits the copies of the attached ledgers to this node's journal, as a flush would.
fn add_runs(
    restore: &Restore,
    journal: NodeId,
    compare: &mut Vec<Compare>,
    writes: &mut Vec<Write>,
) -> Result<(), ApiError> {
    let runs = restore.rest.iter().filter(|_| restore.keeps_ids).flat_map(|rest| &rest.runs);
    let runs: Vec<_> = runs.collect();
    for run in &runs {
        let intent = offload::keys::pending(&run.upload);
        compare.push(Compare::Exists { key: intent.clone() });
        writes.push(Write::Delete { key: intent });
        writes.push(put_json(offload::keys::run(journal, &run.upload), run)?);
        writes.push(Write::Put { key: offload::keys::journal_reference(&run.upload), value: Bytes::new() });
    }
    if !runs.is_empty() {
        writes.push(Write::Put { key: offload::keys::fence(journal), value: Bytes::new() });
    }
    Ok(())
}

/// I3
fn unload(restore: Restore) -> Next {
    query_each(vec![restore.topic.clone()], &TopicOp::Unload, move |context, _| reply(context, &restore))
}

fn reply(context: &Context<'_>, restore: &Restore) -> Next {
    Ok(Step::Reply(json(&object!({
        "ledgers": restore.ledgers.len(),
        "isNew": !restore.ledgers.is_empty() || restore.rest.is_some(),
        "keepsIds": restore.keeps_ids,
        "wouldTrim": restore.would_trim(context),
    }))))
}
