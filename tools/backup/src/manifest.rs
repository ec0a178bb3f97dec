//! Backup manifest. docs/guides/backup.md describes the format for other tools.
//!
//! A header line with the format version and a checksum, then JSON. Each manifest is self-contained: it lists every segment that
//! its backup needs, including those written by earlier backups.

use super::index::{self, IndexInfo};
use super::missing::{self, Omission};
use super::names::BackupId;
use super::settings::Settings;
use api::log_command::LogOffsets;
use base::{LedgerId, Position, SubscriptionName, TenantName, TopicName};
use parity::{format_bytes, pluralize};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

const MAGIC: &str = "meridian-backup";
const FORMAT: u32 = 1;
/// The format of a manifest with sparse segments or aborted entries, which earlier versions must not read.
const FORMAT_SPARSE: u32 = 2;
/// The format of a manifest with ACLs that deny: an earlier version would restore the grants without them.
const FORMAT_DENIALS: u32 = 3;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Manifest {
    pub(super) id: BackupId,
    pub(super) region: String,
    /// `None`: the whole region.
    pub(super) tenant: Option<TenantName>,
    /// Every publish acknowledged by this time lies before the end of its log.
    pub(super) begun_ms: u64,
    /// Nothing in the backup is later than this.
    pub(super) cut_ms: u64,
    /// Warnings for the user.
    pub(super) notes: Vec<String>,
    /// The notes about missing data. Earlier versions do not tell them from the others.
    #[serde(default)]
    pub(super) missing: Option<Vec<Omission>>,
    #[serde(flatten)]
    pub(super) contents: Contents,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Contents {
    pub(super) settings: Settings,
    /// The region's settings that decide which messages a topic without policies keeps. Only a super user can read them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) defaults: BTreeMap<String, String>,
    /// The tenants that the region encrypts at rest.
    pub(super) encrypted: BTreeSet<TenantName>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) users: BTreeMap<TenantName, Vec<Value>>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) acls: BTreeMap<base::NamespaceName, Vec<tenancy::acl::Acl>>,
    /// By topic (not by partition), in version order.
    pub(super) schemas: BTreeMap<TopicName, Vec<Schema>>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) registries: std::collections::BTreeMap<base::NamespaceName, Vec<String>>,
    /// By non-partitioned topic or partition.
    pub(super) logs: BTreeMap<TopicName, Log>,
    /// The logs that `--without` names, with their subscriptions and groups at the start.
    #[serde(default, rename = "withoutMessages", skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) without_messages: BTreeMap<TopicName, Log>,
    /// AMQP definitions as in `export`, where the service's state topic is not among the logs.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) amqp: BTreeMap<base::NamespaceName, Value>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Schema {
    pub(super) version: u64,
    pub(super) registered_ms: u64,
    /// False if it was deleted but messages still refer to it.
    pub(super) in_force: bool,
    /// In the admin API's format.
    pub(super) definition: Value,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Log {
    /// Distinguishes it from a deleted topic of the same name.
    pub(super) created_ms: u64,
    pub(super) properties: BTreeMap<String, String>,
    pub(super) terminated: bool,
    pub(super) compacted: bool,
    /// The horizon of the compacted log that its sparse segments are from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) horizon: Option<Position>,
    /// The last entry that the region had trimmed, or the earliest position. Earlier versions do not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) trimmed: Option<Position>,
    /// The first record that Kafka's `DeleteRecords` has left.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) start: Option<GroupPosition>,
    /// The recent offsets of `start`, oldest first, each with a time from which it applied.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) deletions: Vec<(u64, u64)>,
    /// Present if Kafka clients may have read it. Earlier versions do not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) offsets: Option<LogOffsets>,
    /// In position order: the new time of each rescheduled message; `None` for a cancelled one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) delay_edits: Vec<(Position, Option<u64>)>,
    /// In the order of the log.
    pub(super) pieces: Vec<Segment>,
    pub(super) subscriptions: BTreeMap<SubscriptionName, Subscription>,
    /// Where Kafka's groups continue, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) groups: BTreeMap<String, GroupPosition>,
    /// The entries of transactions that have further entries after the end of the backup, in order. They are not restored.
    /// A point-in-time restore adds the entries that are too late.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) excluded: Vec<Run>,
    /// The highest sequence id of each producer name that deduplication knew.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) sequence_ids: BTreeMap<String, u64>,
    /// In a restore: it is from [`Contents::without_messages`].
    #[serde(skip)]
    pub(super) lacks_messages: bool,
}

/// A ledger, and the first and last of consecutive entries.
pub(super) type Run = (LedgerId, i64, i64);

/// A committed offset as a place in the backup, because a restored log may have other offsets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct GroupPosition {
    /// The group has read all entries before this position, and `skip` records of the entry there.
    pub(super) entry: Position,
    pub(super) skip: u32,
    pub(super) metadata: String,
    /// The offset that the group had committed. Earlier versions do not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) offset: Option<u64>,
}

/// A file with consecutive entries of one ledger or, if it is sparse, of a compacted log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Segment {
    /// The backup that wrote it.
    pub(super) backup: BackupId,
    pub(super) number: u64,
    pub(super) ledger: LedgerId,
    pub(super) first: i64,
    /// The last entry of a sparse segment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) last: Option<Position>,
    pub(super) entries: u32,
    /// Those of them that are empty, because their transaction was aborted.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) aborted: u32,
    pub(super) messages: u32,
    pub(super) bytes: u32,
    pub(super) crc32c: u32,
    /// Checksum of the last entry alone.
    pub(super) last_crc32c: u32,
    /// The lowest publish time.
    pub(super) earliest_ms: u64,
    pub(super) schema_versions: BTreeSet<u64>,
    /// `None` if the backup or the server was of an earlier version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) index: Option<IndexInfo>,
    /// The ETags that its files had in S3 when they were written or last checked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) etag: Option<String>,
    /// In a point-in-time restore without the index, entries with a later publish time are skipped.
    #[serde(skip)]
    pub(super) until_ms: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Subscription {
    pub(super) properties: BTreeMap<String, String>,
    pub(super) replicated: bool,
    pub(super) acknowledged: Acks,
    /// The lowest and highest backlog after a restore, in entries. It follows from the server's count, not from `acknowledged`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) backlog: Option<(u64, u64)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Acks {
    /// The mark-delete position.
    pub(super) up_to: Option<Position>,
    /// All entries after the first position and up to the second, while `up_to` lies inside the compacted log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) span: Option<(Position, Position)>,
    /// Individually acknowledged ranges: ledger, first and last entry.
    pub(super) ranges: Vec<(LedgerId, i64, i64)>,
    /// Ledger, entry, and a bit for each unacknowledged message of that batch.
    pub(super) batches: Vec<(LedgerId, i64, Vec<i64>)>,
}

/// Totals over segments.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Size {
    pub(super) messages: u64,
    pub(super) bytes: u64,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(count: &u32) -> bool {
    *count == 0
}

/// A line with `magic`, the format and a checksum, then `value` as JSON.
pub(super) fn seal(magic: &str, value: &impl Serialize) -> Vec<u8> {
    seal_as(magic, FORMAT, value)
}

fn seal_as(magic: &str, format: u32, value: &impl Serialize) -> Vec<u8> {
    // Strings, numbers and maps with string keys always serialize.
    let json = serde_json::to_vec(value).unwrap_or_default();
    let mut file = format!("{magic} {format} {:08x}\n", crc32c::crc32c(&json)).into_bytes();
    file.extend(json);
    file
}

/// Reads what [`seal`] wrote.
pub(super) fn unseal<T: DeserializeOwned>(magic: &str, file: &[u8]) -> Result<T, String> {
    let (line, json) = file.split_at(file.iter().position(|byte| *byte == b'\n').map_or(0, |at| at + 1));
    let line = String::from_utf8_lossy(line);
    let words: Vec<&str> = line.split_whitespace().collect();
    let (format, checksum) = match words[..] {
        [first, format, checksum, ..] if first == magic => (format, checksum),
        _ => return Err("has no manifest header".to_owned()),
    };
    if ![FORMAT, FORMAT_SPARSE, FORMAT_DENIALS].iter().any(|known| format == known.to_string()) {
        return Err(format!("has format {format:.10}, and this binary reads up to {FORMAT_DENIALS}: use a newer one"));
    }
    if checksum != format!("{:08x}", crc32c::crc32c(json)) {
        return Err("is damaged: its checksum is wrong".to_owned());
    }
    serde_json::from_slice(json).map_err(|error| format!("cannot be read: {error}"))
}

impl Log {
    pub(super) fn excludes(&self, position: Position) -> bool {
        let passed = self.excluded.partition_point(|&(ledger, _, last)| Position::new(ledger, last) < position);
        self.excluded.get(passed).is_some_and(|&(ledger, first, _)| Position::new(ledger, first) <= position)
    }

    /// Checks that the segments are in order.
    pub(super) fn check(&self, topic: &TopicName) -> Result<(), String> {
        let is_valid = |segment: &Segment| {
            segment.entries > 0 && (0..1 << 48).contains(&segment.first) && segment.start() <= segment.end()
        };
        if !self.pieces.iter().all(is_valid) || !self.pieces.is_sorted_by(|one, next| one.end() < next.start()) {
            return Err(format!("has the segments of {topic} out of order"));
        }
        Ok(())
    }
}

/// A finished backup, for reports.
#[derive(Clone, Debug)]
pub struct Summary {
    pub id: BackupId,
    pub region: String,
    /// `None`: the whole region.
    pub tenant: Option<TenantName>,
    /// The region or tenant, in words.
    pub scope: String,
    pub begun_ms: u64,
    pub topics: usize,
    pub size: Size,
    /// The part of `size` that this backup copied itself.
    pub added: Size,
    pub notes: Vec<String>,
    /// The notes about messages or state that the backup lacks.
    pub missing: Vec<String>,
}

impl Manifest {
    /// Any note of an earlier version may be one.
    pub(super) fn omissions(&self) -> Vec<Omission> {
        self.missing.clone().unwrap_or_else(|| self.notes.iter().cloned().map(Omission::general).collect())
    }

    pub(super) fn into_summary(self) -> Summary {
        let scope = self.scope();
        let size = self.contents.size();
        let added = self.added();
        let missing = missing::texts(&self.omissions());
        let topics = self.contents.settings.topics.len();
        let Self { id, region, tenant, begun_ms, notes, .. } = self;
        Summary { id, region, tenant, scope, begun_ms, topics, size, added, notes, missing }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        if self.contents.acls.values().flatten().any(|acl| acl.effect == tenancy::acl::Effect::Deny) {
            return seal_as(MAGIC, FORMAT_DENIALS, self);
        }
        let is_sparse = self.contents.pieces().any(|(_, segment)| segment.is_sparse() || segment.aborted > 0);
        seal_as(MAGIC, if is_sparse { FORMAT_SPARSE } else { FORMAT }, self)
    }

    /// # Errors
    /// The problem, phrased to follow the file's name.
    pub(super) fn decode(file: &[u8]) -> Result<Self, String> {
        let manifest: Self = unseal(MAGIC, file)?;
        manifest.check().map(|()| manifest)
    }

    /// Checks that nothing lies outside the backup's scope and that segments are in order.
    fn check(&self) -> Result<(), String> {
        let Contents { settings, schemas, logs, .. } = &self.contents;
        let foreign = settings.tenants.keys().find(|name| self.tenant.as_ref().is_some_and(|own| own != *name));
        let orphan = settings.namespaces.keys().find(|name| !settings.tenants.contains_key(name.tenant()));
        if let Some(tenant) = foreign.or_else(|| orphan.map(base::NamespaceName::tenant)) {
            return Err(format!("names tenant {tenant}, which is outside its scope"));
        }
        if let Some(name) = self.contents.users.keys().find(|name| !settings.tenants.contains_key(name)) {
            return Err(format!("has the users of {name} without that tenant"));
        }
        if let Some(name) = self.contents.acls.keys().find(|name| !settings.namespaces.contains_key(name)) {
            return Err(format!("has the ACLs of {name} without that namespace"));
        }
        if let Some(name) = self.contents.registries.keys().find(|name| !settings.namespaces.contains_key(name)) {
            return Err(format!("has the schema registry of {name} without that namespace"));
        }
        if let Some(name) = self.contents.amqp.keys().find(|name| !settings.namespaces.contains_key(name)) {
            return Err(format!("has the AMQP definitions of {name} without that namespace"));
        }
        let mut topics = settings.topics.keys().chain(schemas.keys()).chain(logs.keys());
        if let Some(topic) = topics.find(|topic| !settings.namespaces.contains_key(topic.namespace())) {
            return Err(format!("names {topic} without its namespace"));
        }
        logs.iter().try_for_each(|(topic, log)| log.check(topic))
    }

    /// The region or tenant that is backed up, for display.
    pub(super) fn scope(&self) -> String {
        self.tenant.as_ref().map_or_else(|| format!("region {}", self.region), |tenant| format!("tenant {tenant}"))
    }

    /// The size of the segments that this backup wrote itself.
    pub(super) fn added(&self) -> Size {
        Size::of(self.contents.pieces().map(|(_, segment)| segment).filter(|segment| segment.backup == self.id))
    }
}

impl Contents {
    pub(super) fn pieces(&self) -> impl Iterator<Item = (&TopicName, &Segment)> {
        self.logs.iter().flat_map(|(topic, log)| log.pieces.iter().map(move |segment| (topic, segment)))
    }

    pub(super) fn size(&self) -> Size {
        Size::of(self.pieces().map(|(_, segment)| segment))
    }

    /// The schema versions that each topic's messages refer to.
    pub(super) fn referenced_versions(&self) -> BTreeMap<TopicName, BTreeSet<u64>> {
        let mut named = BTreeMap::<_, BTreeSet<u64>>::new();
        for (topic, segment) in self.pieces().filter(|(_, segment)| !segment.schema_versions.is_empty()) {
            named.entry(topic.partitioned()).or_default().extend(&segment.schema_versions);
        }
        named
    }
}

impl Segment {
    pub(super) fn key(&self) -> String {
        format!("pieces/{}/{}", self.backup, self.number)
    }

    pub(super) fn index_key(&self) -> String {
        self.key() + index::SUFFIX
    }

    /// The keys of its files.
    pub(super) fn keys(&self) -> impl Iterator<Item = String> {
        [self.key()].into_iter().chain(self.index.map(|_| self.index_key()))
    }

    pub(super) fn start(&self) -> Position {
        Position::new(self.ledger, self.first)
    }

    /// Position of the last entry.
    pub(super) fn end(&self) -> Position {
        self.last.unwrap_or_else(|| Position::new(self.ledger, self.first + i64::from(self.entries) - 1))
    }

    pub(super) fn is_sparse(&self) -> bool {
        self.last.is_some()
    }
}

impl Size {
    pub(super) fn of<'a>(segments: impl Iterator<Item = &'a Segment>) -> Self {
        segments.fold(Self::default(), |sum, segment| Self {
            messages: sum.messages + u64::from(segment.messages),
            bytes: sum.bytes + u64::from(segment.bytes),
        })
    }
}

impl std::fmt::Display for Size {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} in {}", pluralize(self.messages, "message"), format_bytes(self.bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::super::samples::{log, manifest, segment, topic};
    use super::*;

    fn sample() -> Manifest {
        manifest(1_000, [("new", log(5, [segment(7, 0, 3), segment(7, 3, 2)]))])
    }

    #[test]
    fn manifest_round_trips_and_corruption_or_truncation_is_detected() {
        let file = sample().encode();
        assert_eq!(Manifest::decode(&file), Ok(sample()));
        for at in 0..file.len() {
            let mut changed = file.clone();
            changed[at] ^= 4;
            assert!(Manifest::decode(&changed).is_err() && Manifest::decode(&file[..at]).is_err(), "{at}");
        }
        assert!(Manifest::decode(b"meridian-backup 4 0\n{}").unwrap_err().contains("use a newer one"));
    }

    #[test]
    fn format_1_stays_readable() {
        let json = r#"{"id":"19700101T000001Z-00000000","region":"east","tenant":"acme","begunMs":1000,"cutMs":1010,"notes":[],
            "settings":{"tenants":{"acme":{}},"namespaces":{"acme/orders":{}},"topics":{"persistent://acme/orders/new":{}}},
            "encrypted":[],"schemas":{},"logs":{"persistent://acme/orders/new":{"createdMs":5,"properties":{},"terminated":false,"compacted":false,
            "pieces":[{"backup":"19700101T000000Z-00000000","number":0,"ledger":7,"first":0,"entries":3,"messages":3,"bytes":0,
            "crc32c":0,"lastCrc32c":0,"earliestMs":0,"schemaVersions":[]}],"subscriptions":{"s":{"properties":{},"replicated":false,
            "acknowledged":{"upTo":{"ledger":7,"entry":0},"ranges":[[7,2,2]],"batches":[[7,1,[6]]]}}}}}}"#;
        let file = format!("meridian-backup 1 {:08x}\n{json}", crc32c::crc32c(json.as_bytes()));
        let mut log = log(5, [segment(7, 0, 3)]);
        let ledger = LedgerId(7);
        let acknowledged = Acks {
            up_to: Some(Position::new(ledger, 0)),
            span: None,
            ranges: vec![(ledger, 2, 2)],
            batches: vec![(ledger, 1, vec![6])],
        };
        log.subscriptions
            .insert(SubscriptionName::parse("s").unwrap(), Subscription { acknowledged, ..Default::default() });
        assert_eq!(Manifest::decode(file.as_bytes()), Ok(manifest(1_000, [("new", log)])));
    }

    #[test]
    fn a_manifest_of_one_tenant_names_nothing_of_another_and_no_path() {
        let mut stray = sample();
        stray.contents.logs.insert(TopicName::parse("other/orders/new").unwrap(), Log::default());
        assert!(Manifest::decode(&stray.encode()).unwrap_err().contains("without its namespace"));
        let mut foreign = sample();
        foreign.contents.settings.tenants.insert(TenantName::parse("other").unwrap(), Default::default());
        assert!(Manifest::decode(&foreign.encode()).unwrap_err().contains("tenant other"));
        let mut twice = sample();
        twice.contents.logs.insert(topic("new"), log(5, [segment(7, 0, 3), segment(7, 2, 2)]));
        assert!(Manifest::decode(&twice.encode()).unwrap_err().contains("out of order"));
        let json = serde_json::to_string(&sample()).unwrap().replace("19700101T000000Z-00000000", "../..");
        let file = format!("meridian-backup 1 {:08x}\n{json}", crc32c::crc32c(json.as_bytes()));
        assert!(Manifest::decode(file.as_bytes()).unwrap_err().contains("not a backup id"));
    }
}
