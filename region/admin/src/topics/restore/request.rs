//! A request to attach offloaded ledgers, and the reasons for refusing it.

use crate::handler::call::Call;
use crate::handler::step::Context;
use crate::handler::topic::{require_persistent, single};
use crate::http::response::ApiError;
use base::{EntryData, EntryId, TopicName};
use context::offload_rules;
use entry::EntryView;
use managed::{ManagedRecord, RestoredEnd};
use offload::{Destination, LedgerDescription, Location, StoreResponse, StoreResult};
use serde::Deserialize;
use std::collections::BTreeMap;
use tenancy::keys;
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
    pub(super) location: Location,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Body {
    ledgers: Vec<Ledger>,
    total_bytes: u64,
    dry_run: bool,
    allow_trim: bool,
}

#[derive(Debug)]
pub(super) struct Restore {
    pub(super) topic: TopicName,
    /// Oldest first.
    pub(super) ledgers: Vec<Ledger>,
    /// The size of the whole history, of which this may be a part.
    total_bytes: u64,
    pub(super) is_dry_run: bool,
    /// Of the last ledger, once that is sampled.
    pub(super) end: RestoredEnd,
    allows_trim: bool,
}

impl Restore {
    pub(super) fn parse(context: &Context<'_>, call: &Call) -> Result<Self, ApiError> {
        let topic = single(context, call)?;
        require_persistent(&topic)?;
        let Body { mut ledgers, total_bytes, dry_run, allow_trim } = call.required("list of offloaded ledgers")?;
        let follows = |before: &Ledger, after: &Ledger| {
            let before = &before.description;
            let after = &after.description;
            before.ledger < after.ledger && before.topic.created_ms == after.topic.created_ms
        };
        if !(1..=LEDGERS_MAX).contains(&ledgers.len()) || !ledgers.is_sorted_by(follows) || topic.is_coordinator() {
            let rule = format!("send 1 to {LEDGERS_MAX} ledgers of one incarnation of an ordinary topic, oldest first");
            return Err(ApiError::bad_value(rule));
        }
        let options = offload_rules::store(context.core).map_err(ApiError::bad_value)?;
        let log = keys::managed_ledger_key(&topic);
        for ledger in &mut ledgers {
            if ledger.description.log != log || !ledger.is_well_formed(&topic) {
                let id = ledger.description.ledger;
                return Err(ApiError::bad_value(format!("ledger {id} is not a complete ledger of {topic}")));
            }
            let upload = &mut ledger.location.upload;
            *upload = offload_rules::restorable(options, topic.tenant(), upload).ok_or_else(|| {
                let directory = upload.directory();
                let bucket = &upload.bucket;
                ApiError::bad_value(format!(
                    "this region may not use {directory} in bucket {bucket}: add the bucket to [offload] allowed on every node"
                ))
            })?;
        }
        Ok(Self {
            topic,
            ledgers,
            total_bytes,
            is_dry_run: dry_run,
            end: RestoredEnd::default(),
            allows_trim: allow_trim,
        })
    }

    /// A dry run does not need the namespace or the partitioned topic to exist.
    pub(super) fn check_topic(&self, context: &Context<'_>) -> Result<(), ApiError> {
        let topic = &self.topic;
        let directory = context.directory();
        let base = self.topic.partitioned();
        let is_partition = topic.partition().is_some() && self.ledgers[0].description.topic.partitions > 0;
        let regions = directory.effective(topic).map(|policies| policies.replication_clusters).unwrap_or_default();
        let reason = if is_partition && directory.has_topic(&base) {
            format!("{base} exists without partitions: delete it, and restore again")
        } else if regions.iter().any(|region| region != directory.cluster_name()) {
            format!("{topic} is replicated, so other regions would receive its history again: turn replication off")
        } else if self.would_trim(context) && !self.allows_trim && !self.is_dry_run {
            format!("the retention of {topic} would delete restored messages within a day: raise it first")
        } else if directory.has_topic(topic) {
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
        let (Some(policies), Some(oldest)) = (context.directory().effective(&self.topic), self.ledgers.first()) else {
            return false;
        };
        let retention = policies.storage.retention;
        let age_ms = (context.now.wall_ms + RETENTION_MARGIN_MS).saturating_sub(oldest.description.closed_ms);
        retention.ms().is_some_and(|ms| age_ms >= ms)
            || retention.bytes().is_some_and(|bytes| self.total_bytes >= bytes)
    }

    pub(super) fn check_log(&self, log: &ManagedRecord) -> Result<(), ApiError> {
        let topic = &self.topic;
        let created_ms = self.ledgers[0].description.topic.created_ms;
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

    /// The indexes of one ledger for each bucket and key version.
    pub(super) fn samples(&self) -> Vec<usize> {
        let kinds =
            self.ledgers.iter().map(|one| (&one.location.upload.bucket, one.description.key.map(|key| key.version)));
        kinds.zip(0..).collect::<BTreeMap<_, _>>().into_values().collect()
    }

    /// Checks the result of reading a ledger's last entry.
    pub(super) fn check_sample(
        &self,
        context: &Context<'_>,
        description: &LedgerDescription,
        result: StoreResult,
    ) -> Result<RestoredEnd, ApiError> {
        let entries = match result {
            Ok(StoreResponse::Entries(entries)) => entries,
            Ok(_) => Vec::new(),
            Err(error) => return Err(ApiError::bad_value(format!("the server cannot read the history: {error}"))),
        };
        let end_of = |data: Option<&EntryData>| {
            let malformed = || ApiError::bad_value(format!("ledger {} has no readable last entry", description.ledger));
            data.and_then(end_of).ok_or_else(malformed)
        };
        let Some(params) = description.key else { return end_of(entries.first()) };
        let tenant = self.topic.tenant();
        let keys = context.core.keyring.log_keys(tenant);
        let cipher = keys.and_then(|keys| keys.cipher(&description.log, description.ledger, params));
        let last = EntryId(description.entries.cast_signed() - 1);
        if let Some(plain) = cipher.zip(entries.first()).and_then(|(cipher, entry)| cipher.decrypt(last, entry).ok()) {
            return end_of(Some(&plain));
        }
        Err(ApiError::bad_value(format!(
            "the history is encrypted under version {} of the source's key of tenant {tenant}, which this region does not \
             have: create the tenant without a key, and run `meridian admin tenants import-key {tenant} --file FILE`",
            params.version
        )))
    }
}

fn end_of(data: &EntryData) -> Option<RestoredEnd> {
    let head = StoredHead::decode(&data.head).ok()?;
    let view = EntryView::of(data).ok()?;
    let batch_index = if view.is_batch { i32::try_from(view.num_messages).ok()? - 1 } else { -1 };
    Some(RestoredEnd { next_index: head.index.checked_add(1)?, batch_index, broker_ms: head.broker_timestamp_ms })
}

impl Ledger {
    /// Whether the location covers every entry, and lies in a directory of the topic's namespace.
    fn is_well_formed(&self, topic: &TopicName) -> bool {
        let Self { description, location } = self;
        let upload = &location.upload;
        let entries = description.entries;
        let end = location.extents.iter().try_fold(0_u64, |next, extent| {
            let is_ordered = extent.start < extent.index && extent.index < extent.end && extent.end <= u32::MAX.into();
            next.checked_add(extent.entries).filter(|_| extent.first_entry == next && is_ordered)
        });
        let mut runs = description.topic.aborted.iter();
        let aborted_end =
            runs.try_fold(0, |next, (first, last)| last.checked_add(1).filter(|_| next <= *first && first <= last));
        (1..=u32::MAX.into()).contains(&entries)
            && description.bytes >> 48 == 0
            && description.ledger.0 >> 48 == 0
            && location.ledger == description.ledger
            && (end, upload.parts as usize) == (Some(entries), location.extents.len())
            && aborted_end.is_some_and(|end| end.cast_unsigned() <= entries)
            && upload.directory().ends_with(&Destination::new("", "", "", topic.namespace()).directory)
    }
}
