//! The managed ledger: a topic's log as a chain of ledgers, with durable cursors.
//!
//! [`ManagedLedger`] is one log. Added entries become readable once a quorum has stored them, cursors track what their readers
//! have acknowledged, and ledgers that are no longer needed are trimmed. Storage knows nothing of topics or tenants: a log is a
//! metadata key, and an entry is opaque bytes, except for the message index and time in its head (`offsets`).
//!
//! **Reading order**  `machine` (routing), then its components: `open` → `recover` → `replay`; `append`; `read_path` → `cache`,
//! `reads` → `readers`, `blocks`; `cursors` → `cursor`, `range_set`, `cursor_set`, `cursor_record`, `pending_ops`, `cursor_log` →
//! `roll`, `summary`, `annotation`, `owner_records`, `progress`; `trimmer` → `trim`, `freeing` → `barrier`; `attachments`; `offloading`;
//! `deletion`, `removal`; `store` → `record`, `pages`. All of them use `chain` and `context`. [`Salvage`] works beside
//! the log: it finds lost entries, and records them.
//!
//! **Out of scope**  The quorum protocol of one ledger (`ledger`), disks (`bookie`), log ownership (`cluster`), the meaning of
//! entries (`broker`).

mod ack_set;
mod annotation;
mod append;
mod attachment_request;
mod attachments;
mod barrier;
mod blocks;
mod cache;
mod chain;
mod context;
mod cursor;
mod cursor_index;
mod cursor_log;
mod cursor_record;
mod cursor_set;
mod cursors;
mod deletion;
mod durable_mark;
mod effect;
mod error;
mod freeing;
mod machine;
mod offloading;
mod offsets;
mod open;
mod options;
mod owner_records;
mod pending_ops;
mod progress;
mod range_set;
mod read_path;
mod reads;
mod record;
mod recover;
mod removal;
mod replay;
mod roll;
mod salvage;
mod store;
mod summary;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
mod trim;
mod trimmer;

pub use ack_set::{ACK_SET_WORDS_MAX, AckSet};
pub use append::Appender;
pub use attachment_request::{
    AttachmentError, AttachmentRequest, AttachmentResponse, SET_LEDGERS_MAX, SET_STATE_BYTES_MAX, SetCommit,
    UNCOMMITTED_LEDGERS_MAX,
};
pub use chain::{Chain, LedgerInfo};
pub use context::Context;
pub use cursor::{Cursor, CursorKind};
pub use cursors::Cursors;
pub use effect::{
    CHECKPOINT_BYTES_MAX, Checkpoint, CursorId, Entry, ManagedEffect, ManagedEvent, Read, ReadCounts, ReadId,
};
pub use error::{AddRejected, CursorError, DeleteError, OpenError, ReadError};
pub use machine::ManagedLedger;
pub use machine::offload::OffloadInput;
pub use offloading::{OffloadProgress, OffloadRule};
pub use offsets::{IndexSearch, IndexStep, entries_around_time, first_index};
pub use options::{CheckpointRule, FreeRule, ManagedOptions, OpenMode, Retention, SegmentLimits};
pub use owner_records::RecordChange;
pub use progress::import::{Imported, ProgressImport, RequiredCursor};
pub use progress::{ProgressRule, ProgressSide};
pub use read_path::ReadPath;
pub use record::attached::{AttachedLedger, AttachedSet, SetName};
pub use record::cut::Cut;
pub use record::losses::{LOSSES_PREFIX, LossSummary, index_after_ledger};
pub use record::offloaded::Offloaded;
pub use record::pages::{PAGES_PREFIX, log_of_page, pages_prefix, read_page};
pub use record::restored::{Addition, Restored, RestoredEnd, SourceLog};
pub use record::{CreateTxn, LedgerRecord, LedgerStart, ManagedRecord};
pub use salvage::{Salvage, SalvageError, SalvageInput, SalvageOptions, SalvageScope};
pub use store::RecordStore;
pub use trimmer::TrimHolder;
