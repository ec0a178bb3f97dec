//! What the Kafka clients sent and received.

use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::ApiKey;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

/// An index into [`KafkaHistory::records`]. A record's value starts with it.
pub type RecordNumber = usize;
/// An index into [`KafkaHistory::transactions`].
pub type TxnNumber = usize;
/// An index into [`KafkaHistory::commits`]. It is the metadata of the committed offset.
pub type CommitNumber = usize;
/// Records by offset.
pub type Log = BTreeMap<i64, RecordNumber>;

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Partition {
    pub topic: String,
    pub index: i32,
}

impl Partition {
    pub fn new(topic: &str, index: i32) -> Self {
        Self { topic: topic.to_owned(), index }
    }
}

impl fmt::Debug for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.topic, self.index)
    }
}

/// A request and its response. The server acted between the two steps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RoundTrip {
    pub region: usize,
    pub sent: u64,
    pub received: u64,
}

impl RoundTrip {
    /// Whether it had ended when the other one began.
    pub fn precedes(self, other: Self) -> bool {
        self.received <= other.sent
    }
}

#[derive(Clone, Debug, Default)]
pub struct Record {
    pub partition: Partition,
    /// The id of its producer, if that is idempotent.
    pub producer_id: Option<i64>,
    pub txn: Option<TxnNumber>,
    /// The input from which an exactly-once processor made it.
    pub source: Option<RecordNumber>,
    pub timestamp: i64,
    /// The regions of all attempts to produce it.
    pub sent_to: BTreeSet<usize>,
    pub is_acknowledged: bool,
    /// The region and offset that the acknowledgement named.
    pub stored_at: Option<(usize, i64)>,
}

/// A successful InitProducerId with a transactional id.
#[derive(Clone, Debug, Default)]
pub struct Initialization {
    pub transactional_id: String,
    pub trip: RoundTrip,
}

#[derive(Clone, Debug, Default)]
pub struct Transaction {
    /// That of its producer.
    pub initialization: Initialization,
    /// The step at which the producer first asked to commit it.
    pub commit_requested: Option<u64>,
    pub is_committed: bool,
}

/// One partition of a Fetch response.
#[derive(Clone, Debug, Default)]
pub struct Fetch {
    pub partition: Partition,
    pub trip: RoundTrip,
    /// From the requested offset to the next one.
    pub offsets: Range<i64>,
    pub records: Log,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetQuery {
    Earliest,
    /// The end, including open transactions.
    Latest,
    Time(i64),
}

/// A response to ListOffsets.
#[derive(Clone, Debug)]
pub struct ListedOffset {
    pub partition: Partition,
    pub trip: RoundTrip,
    pub query: OffsetQuery,
    pub offset: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IsolationLevel {
    ReadUncommitted = 0,
    ReadCommitted = 1,
}

/// A consumer has asked for the end offset, and has then fetched until it got there or timed out.
#[derive(Clone, Debug)]
pub struct BoundedRead {
    pub partition: Partition,
    pub isolation: IsolationLevel,
    pub fetch_version: i16,
    pub end: i64,
    /// The offset after the last record or control record that it got, or the offset at which it started.
    pub position: i64,
    /// The last record that it got is a control record, although no transaction or region has left a gap.
    pub has_needless_marker: bool,
}

/// A member of a group got a partition that it did not have.
#[derive(Clone, Debug, Default)]
pub struct Assignment {
    pub group: String,
    pub partition: Partition,
    pub member: String,
    pub trip: RoundTrip,
}

/// An attempt to commit one offset.
#[derive(Clone, Debug, Default)]
pub struct Commit {
    /// The member has held the partition since then.
    pub assignment: Assignment,
    pub offset: i64,
    pub txn: Option<TxnNumber>,
    /// `None` if it was refused, or if the client does not know whether or when it was applied.
    pub accepted: Option<RoundTrip>,
}

/// One partition of an OffsetFetch response.
#[derive(Clone, Debug, Default)]
pub struct FetchedOffset {
    pub group: String,
    pub partition: Partition,
    pub trip: RoundTrip,
    pub offset: i64,
    pub commit: Option<CommitNumber>,
}

/// An application that must process every record of its topics: a group, or a consumer without one.
#[derive(Clone, Debug, Default)]
pub struct Reader {
    pub topics: Vec<String>,
    /// The step at which it first processed each record.
    pub processed: BTreeMap<RecordNumber, u64>,
}

/// A record that a member of the share group acquired.
#[derive(Clone, Debug, Default)]
pub struct Acquisition {
    pub record: RecordNumber,
    pub offset: i64,
    pub trip: RoundTrip,
    /// The confirmation that it was accepted or rejected.
    pub finished: Option<RoundTrip>,
}

/// The start of a switchover from a region that took over in a failover.
#[derive(Clone, Copy, Debug)]
pub struct Failback {
    pub to: usize,
    pub step: u64,
}

/// The time after a protected namespace's first failover in which the former primary was cut off.
#[derive(Clone, Copy, Debug)]
pub struct Takeover {
    pub by: usize,
    /// Steps at which that time had begun, and had not ended yet.
    pub from: u64,
    pub until: u64,
}

/// An error code that the client has no specific handling for.
#[derive(Clone, Debug)]
pub struct ErrorResponse {
    pub client: String,
    pub api: ApiKey,
    pub code: Code,
    pub step: u64,
}

#[derive(Clone, Debug, Default)]
pub struct KafkaHistory {
    /// All regions accept records at the same time.
    pub has_several_writers: bool,
    /// The topic of which an exactly-once processor transforms every record.
    pub transformed_topic: Option<String>,
    pub records: Vec<Record>,
    pub initializations: Vec<Initialization>,
    pub transactions: Vec<Transaction>,
    /// With `read_committed`.
    pub fetches: Vec<Fetch>,
    pub uncommitted_fetches: Vec<Fetch>,
    /// Each partition from its start, in each region that serves clients at the end.
    pub final_reads: Vec<Fetch>,
    pub listed_offsets: Vec<ListedOffset>,
    pub bounded_reads: Vec<BoundedRead>,
    pub assignments: Vec<Assignment>,
    pub commits: Vec<Commit>,
    pub fetched_offsets: Vec<FetchedOffset>,
    pub readers: BTreeMap<String, Reader>,
    pub acquisitions: Vec<Acquisition>,
    pub errors: Vec<ErrorResponse>,
    /// The last move of the run, if the workload made it.
    pub failback: Option<Failback>,
    /// The logs whose former primary was forced to take over again before it had set its tail aside.
    pub revived_tails: BTreeSet<String>,
    pub is_protected: bool,
    /// The standbys are exact copies.
    pub has_copies: bool,
    /// A failover loses nothing that a client has seen.
    pub is_lossless: bool,
    pub takeover: Option<Takeover>,
}

impl KafkaHistory {
    pub fn mark_processed(&mut self, reader: &str, record: RecordNumber, step: u64) {
        self.readers.entry(reader.to_owned()).or_default().processed.entry(record).or_insert(step);
    }
}
