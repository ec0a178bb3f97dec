//! A request to attach offloaded ledgers, and the reasons for refusing it.

use crate::handler::call::Call;
use crate::handler::step::Context;
use crate::handler::topic::{require_persistent, single};
use crate::http::response::ApiError;
use base::{EntryData, EntryId, LedgerId, LossKind, TopicName};
use context::offload_rules;
use crypt::LogKeys;
use entry::EntryView;
use managed::{ManagedRecord, RestoredEnd, SourceLog};
use offload::journal::RunRecord;
use offload::{Destination, LedgerDescription, Location, StoreResponse, StoreResult, Upload};
use serde::Deserialize;
use std::collections::BTreeMap;
use tenancy::Retention;
use tenancy::keys::{self, Key};
use wire::stored::StoredHead;

/// Each takes up to five conditions of the transaction.
const LEDGERS_MAX: usize = 200;
/// They stay in the log's record until their ledgers are trimmed.
const ABORTED_RUNS_MAX: usize = 100_000;
/// A retention must keep the oldest ledger for at least this much longer.
const RETENTION_MARGIN_MS: u64 = 24 * 3_600_000;

#[derive(Debug, Deserialize)]
pub(super) struct Ledger {
    pub(super) description: LedgerDescription,
    /// A dry run has none for a ledger that is still to be copied from a journal.
    pub(super) location: Option<Location>,
}

/// What the source's checkpoints have of a topic, besides its ledgers.
#[derive(Debug, Deserialize)]
pub(super) struct Rest {
    pub(super) log: SourceLog,
    /// The number of partitions of its partitioned topic, or 0.
    partitions: u32,
    pub(super) properties: BTreeMap<String, String>,
    /// The copies of the ledgers of its sets.
    pub(super) runs: Vec<RunRecord>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Body {
    ledgers: Vec<Ledger>,
    rest: Option<Rest>,
    total_bytes: u64,
    highest_counter: u64,
    dry_run: bool,
    allow_trim: bool,
    source_retention: Option<Retention>,
}

#[derive(Debug)]
pub(super) struct Restore {
    pub(super) topic: TopicName,
    /// Oldest first.
    pub(super) ledgers: Vec<Ledger>,
    /// Comes with the last ledgers, or alone if the topic has none.
    pub(super) rest: Option<Rest>,
    /// Identifies the incarnation of the source's topic.
    pub(super) created_ms: u64,
    partitions: u32,
    /// The size of the whole history, of which this may be a part.
    total_bytes: u64,
    /// The highest counter in the id of any ledger of the source; 0 if unknown.
    pub(super) highest_counter: u64,
    pub(super) is_dry_run: bool,
    /// Of the last entry that is not lost, once that is sampled.
    pub(super) end: Option<RestoredEnd>,
    /// Whether the ledgers keep their ids, once that is decided.
    pub(super) keeps_ids: bool,
    allows_trim: bool,
    /// The topic's retention in the source's checkpoints, while its settings are not restored.
    source_retention: Option<Retention>,
}

impl Restore {
    pub(super) fn parse(context: &Context<'_>, call: &Call) -> Result<Self, ApiError> {
        let topic = single(context, call)?;
        require_persistent(&topic)?;
        let Body { mut ledgers, rest, total_bytes, highest_counter, dry_run, allow_trim, source_retention } =
            call.required("list of offloaded ledgers")?;
        let follows = |before: &Ledger, after: &Ledger| {
            let before = &before.description;
            let after = &after.description;
            before.ledger < after.ledger && before.topic.created_ms == after.topic.created_ms
        };
        let of_ledgers =
            ledgers.first().map(|one| (one.description.topic.created_ms, one.description.topic.partitions));
        let of_rest = rest.as_ref().map(|rest| (rest.log.created_ms, rest.partitions));
        let is_valid = ledgers.len() <= LEDGERS_MAX && ledgers.is_sorted_by(follows) && !topic.is_coordinator();
        let Some((created_ms, partitions)) = of_ledgers.or(of_rest).filter(|_| is_valid) else {
            let rule = format!("send 1 to {LEDGERS_MAX} ledgers of one incarnation of an ordinary topic, oldest first");
            return Err(ApiError::bad_value(rule));
        };
        offload_rules::store(context.core).map_err(ApiError::bad_value)?;
        if rest.as_ref().is_some_and(|rest| !rest.log.lost.is_empty()) && !context.core.is_format_20_enabled() {
            return Err(ApiError::bad_value(format!(
                "{topic} has losses, which needs data format 20: upgrade every node"
            )));
        }
        let is_copy = ledgers.iter().any(|ledger| ledger.description.first.is_some())
            || rest.as_ref().is_some_and(|rest| rest.log.trimmed_address.is_some());
        if is_copy && !context.core.is_format_21_enabled() {
            let rule = format!("{topic} was copied between regions, which needs data format 21: upgrade every node");
            return Err(ApiError::bad_value(rule));
        }
        let log = keys::managed_ledger_key(&topic);
        for ledger in &mut ledgers {
            let id = ledger.description.ledger;
            if ledger.description.log != log || !ledger.is_well_formed(&topic, dry_run) {
                return Err(ApiError::bad_value(format!("ledger {id} is not a complete ledger of {topic}")));
            }
            if !ledger.description.lost.is_empty() && !context.core.is_format_20_enabled() {
                let rule = format!("ledger {id} has lost entries, which needs data format 20: upgrade every node");
                return Err(ApiError::bad_value(rule));
            }
            if let Some(location) = &mut ledger.location {
                location.upload = restorable(context, &topic, &location.upload)?;
            }
        }
        Ok(Self {
            topic,
            ledgers,
            rest,
            created_ms,
            partitions,
            total_bytes,
            highest_counter,
            is_dry_run: dry_run,
            end: None,
            keeps_ids: true,
            allows_trim: allow_trim,
            source_retention,
        })
    }

    /// The ids of the source that this region must never hand out, if the ledgers are to keep theirs.
    pub(super) fn source_ids(&self) -> impl Iterator<Item = LedgerId> {
        let trimmed = self.rest.iter().map(|rest| rest.log.last_trimmed()).filter(|id| *id != LedgerId::default());
        // Otherwise the first ledger's id is higher.
        let trimmed = trimmed.filter(|_| self.ledgers.is_empty());
        let lost = self.rest.iter().flat_map(|rest| &rest.log.lost).map(|loss| loss.ledger);
        let lost = lost.filter(|id| *id != LedgerId::default());
        self.ledgers
            .iter()
            .map(|ledger| ledger.description.ledger)
            .chain(trimmed)
            .chain(lost)
            .chain(self.attached_ids())
    }

    pub(super) fn attached_ids(&self) -> impl Iterator<Item = LedgerId> {
        let sets = self.rest.iter().flat_map(|rest| &rest.log.sets);
        sets.flat_map(|(_, set)| &set.ledgers).map(|ledger| ledger.id)
    }

    /// A dry run does not need the namespace or the partitioned topic to exist.
    pub(super) fn check_topic(&self, context: &Context<'_>) -> Result<(), ApiError> {
        let topic = &self.topic;
        let directory = context.directory();
        let base = self.topic.partitioned();
        let is_partition = topic.partition().is_some() && self.partitions > 0;
        // The source's checkpoints raise their number.
        let gets_partitions = self.is_dry_run && self.rest.is_some();
        let regions = directory.effective(topic).map(|policies| policies.replication_clusters).unwrap_or_default();
        let reason = if is_partition && directory.has_topic(&base) {
            format!("{base} exists without partitions: delete it, and restore again")
        } else if regions.iter().any(|region| region != directory.cluster_name()) {
            format!("{topic} is replicated, so other regions would receive its history again: turn replication off")
        } else if self.would_trim(context) && !self.allows_trim && !self.is_dry_run {
            format!("the retention of {topic} would delete restored messages within a day: raise it first")
        } else if directory.has_topic(topic) || (gets_partitions && context.core.is_surplus_partition(topic)) {
            return Ok(());
        } else if self.is_dry_run && !topic.is_system() && !is_partition {
            // Reserves nothing.
            return context.core.check_topic_quota(context.now.mono, topic, 1).map(drop).map_err(ApiError::from);
        } else {
            return crate::topics::check_limits(context, topic, usize::from(!is_partition));
        };
        Err(ApiError::bad_value(reason))
    }

    pub(super) fn would_trim(&self, context: &Context<'_>) -> bool {
        let own = context.directory().effective(&self.topic).map(|policies| policies.storage.retention);
        let namespace = Key::Namespace(self.topic.namespace().clone());
        let is_replaced =
            |_: &Retention| own.is_none() || super::settings::unused_builtin(context, &namespace).is_some();
        let retention = self.source_retention.filter(is_replaced).or(own);
        let (Some(retention), Some(oldest)) = (retention, self.ledgers.first()) else { return false };
        let age_ms = (context.now.wall_ms + RETENTION_MARGIN_MS).saturating_sub(oldest.description.closed_ms);
        retention.ms().is_some_and(|ms| age_ms >= ms)
            || retention.bytes().is_some_and(|bytes| self.total_bytes >= bytes)
    }

    /// Refuses to report a history as attached if the source has more of it now.
    pub(super) fn check_attached(&self, log: &ManagedRecord) -> Result<(), ApiError> {
        let Some(restored) = log.restored().filter(|restored| restored.created_ms == self.created_ms) else {
            return Ok(());
        };
        let mut descriptions = self.ledgers.iter().map(|ledger| &ledger.description);
        // The source may also have trimmed what it has added.
        let is_ahead = |rest: &Rest| rest.log.lost.is_empty() && rest.log.next_index > restored.end.next_index;
        let has_trimmed_more = self.ledgers.is_empty() && self.rest.as_ref().is_some_and(is_ahead);
        if !has_trimmed_more && !descriptions.any(|description| log.lacks_part_of(description)) {
            return Ok(());
        }
        let reason = format!(
            "the source has messages that the earlier restore of {} lacks, and they cannot be added to its ledgers: stop the \
             source, delete the topic here and restore again, or restore into a new region",
            self.topic
        );
        Err(ApiError::new(409, reason))
    }

    pub(super) fn check_log(&self, log: &ManagedRecord) -> Result<(), ApiError> {
        let topic = &self.topic;
        let created_ms = self.created_ms;
        if log.has_own_ledgers() || log.restored().is_some_and(|restored| restored.created_ms != created_ms) {
            return Err(ApiError::new(
                409,
                format!("{topic} has other messages, and a history must come first: stop its clients and delete it"),
            ));
        }
        let kept = log.restored().into_iter().flat_map(|restored| &restored.aborted).map(|(_, runs)| runs.len());
        let added = self.ledgers.iter().map(|ledger| ledger.description.topic.aborted.len());
        if kept.chain(added).sum::<usize>() > ABORTED_RUNS_MAX {
            return Err(ApiError::bad_value(format!(
                "the history of {topic} has more than {ABORTED_RUNS_MAX} runs of aborted messages: restore less of it with --since"
            )));
        }
        Ok(())
    }

    /// The index of one ledger for each bucket and key version, with its location and its last entry that is not lost. The last
    /// sample is the newest.
    pub(super) fn samples(&self) -> Vec<(usize, Location, u64)> {
        let mut kinds = BTreeMap::new();
        for (index, Ledger { description, location }) in self.ledgers.iter().enumerate() {
            if let Some((location, entry)) = location.as_ref().zip(description.last_surviving()) {
                let kind = (&location.upload.bucket, description.key.map(|key| key.version));
                kinds.insert(kind, (index, location, entry));
            }
        }
        let mut samples: Vec<_> = kinds.into_values().map(|(index, at, entry)| (index, at.clone(), entry)).collect();
        samples.sort_by_key(|(index, ..)| *index);
        samples
    }

    /// Checks the result of reading a sample.
    pub(super) fn check_sample(
        &self,
        context: &Context<'_>,
        description: &LedgerDescription,
        entry: u64,
        result: StoreResult,
    ) -> Result<RestoredEnd, ApiError> {
        let malformed = || ApiError::bad_value(format!("ledger {} has no readable last entry", description.ledger));
        let stored = match result {
            Ok(StoreResponse::Entries(entries)) => entries.into_iter().next().ok_or_else(malformed)?,
            Ok(_) => return Err(malformed()),
            Err(error) => return Err(ApiError::bad_value(format!("the server cannot read the history: {error}"))),
        };
        let keys = context.core.keyring.log_keys(self.topic.tenant());
        end_of(&decrypt(keys.as_deref(), &self.topic, description, entry, stored)?).ok_or_else(malformed)
    }
}

/// An entry of the source as its producer sent it.
pub(super) fn decrypt(
    keys: Option<&LogKeys>,
    topic: &TopicName,
    description: &LedgerDescription,
    entry: u64,
    stored: EntryData,
) -> Result<EntryData, ApiError> {
    let Some(params) = description.key else { return Ok(stored) };
    let tenant = topic.tenant();
    let cipher = keys.and_then(|keys| keys.cipher(&description.log, description.ledger, params));
    cipher.and_then(|cipher| cipher.decrypt(EntryId(entry.cast_signed()), &stored).ok()).ok_or_else(|| {
        ApiError::bad_value(format!(
            "the history is encrypted under version {} of the source's key of tenant {tenant}, which this region does not \
             have: create the tenant without a key, and run `meridian admin tenants import-key {tenant} --file FILE`",
            params.version
        ))
    })
}

/// Another region's upload as this one names it.
pub(super) fn restorable(context: &Context<'_>, topic: &TopicName, upload: &Upload) -> Result<Upload, ApiError> {
    let options = offload_rules::store(context.core).map_err(ApiError::bad_value)?;
    offload_rules::restorable(options, topic.tenant(), upload).ok_or_else(|| {
        let directory = upload.directory();
        let bucket = &upload.bucket;
        ApiError::bad_value(format!(
            "this region may not use {directory} in bucket {bucket}: add the bucket to [offload] allowed on every node"
        ))
    })
}

pub(super) fn abandoned(topic: &TopicName) -> ApiError {
    ApiError::new(409, format!("a copy of messages of {topic} took too long, and was given up: run the restore again"))
}

pub(super) fn has_valid_losses(description: &LedgerDescription) -> bool {
    description.lost.iter().all(|loss| {
        let is_ordered = loss.last_entry.is_none_or(|last| (loss.first_entry..u64::MAX).contains(&last));
        loss.kind == LossKind::Messages && is_ordered
    })
}

/// A later tenure and the ledger's other entries must fit behind it.
fn is_valid_start(first: base::Position) -> bool {
    first.ledger.tenure() < base::Tenure::MAX && (0..=u32::MAX.into()).contains(&first.entry.0)
}

fn end_of(data: &EntryData) -> Option<RestoredEnd> {
    let head = StoredHead::decode(&data.head).ok()?;
    let view = EntryView::of(data).ok()?;
    let batch_index = if view.is_batch { i32::try_from(view.num_messages).ok()? - 1 } else { -1 };
    Some(RestoredEnd { next_index: head.index.checked_add(1)?, batch_index, broker_ms: head.broker_timestamp_ms })
}

impl Ledger {
    /// Whether the location covers every entry, and lies in a directory of the topic's namespace.
    fn is_well_formed(&self, topic: &TopicName, is_dry_run: bool) -> bool {
        let description = &self.description;
        let entries = description.entries;
        let is_whole = |Location { ledger, upload, extents, .. }: &Location| {
            let end = extents.iter().try_fold(0_u64, |next, extent| {
                let is_ordered =
                    extent.start < extent.index && extent.index < extent.end && extent.end <= u32::MAX.into();
                next.checked_add(extent.entries).filter(|_| extent.first_entry == next && is_ordered)
            });
            *ledger == description.ledger
                && (end, upload.parts as usize) == (Some(entries), extents.len())
                && upload.directory().ends_with(&Destination::new("", "", "", topic.namespace()).directory)
        };
        let mut runs = description.topic.aborted.iter();
        let aborted_end =
            runs.try_fold(0, |next, (first, last)| last.checked_add(1).filter(|_| next <= *first && first <= last));
        (1..=u32::MAX.into()).contains(&entries)
            && description.bytes >> 48 == 0
            && description.ledger.0 >> 48 == 0
            && description.first.is_none_or(is_valid_start)
            && aborted_end.is_some_and(|end| end.cast_unsigned() <= entries)
            && has_valid_losses(description)
            && self.location.as_ref().map_or(is_dry_run, is_whole)
    }
}
