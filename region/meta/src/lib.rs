//! The metadata store of a region: `meta-api` replicated with openraft, on a custom write-ahead log.
//!
//! [`MetaStore`] opens a directory, replays it and runs one openraft node on its own thread, so the caller supplies no runtime or
//! spawn function. [`MetaHandle`] is the cheap clone that the rest of the process uses. A seed node bootstraps the region as its
//! sole voter; other nodes join as learners and are promoted to voters. Every node serves every request: it forwards writes to
//! the leader, and serves reads from its own applied state after a ReadIndex. Concurrent writes are batched into one Raft entry
//! and cost one fdatasync.
//!
//! **Guarantees**
//! - a write is acknowledged after its log record is durable on a majority and applied; a read sees every write that any node
//!   acknowledged before it;
//! - a write is applied at most once; if the outcome is unknown, the response says so;
//! - a watcher sees every change under its prefixes, once and in order, or is closed with a reason;
//! - log corruption is distinguished from a torn tail: corruption prevents startup, while a torn tail, which was never
//!   acknowledged, is truncated;
//! - the first failed write or fsync stops the store: nothing is acknowledged after it.
//!
//! **Out of scope**  The state machine (`meta-api`), the network between nodes ([`PeerTransport`]), membership policy and the
//! lock on the data directory (`server`).

mod admission;
mod applied;
mod chunk_size;
mod chunking;
mod compaction;
mod directory;
mod error;
mod fast_election;
mod fatal;
mod handle;
mod identity;
mod leader_tracker;
mod leadership_transfer;
mod log_recovery;
mod log_store;
mod mem_log;
mod members;
mod options;
mod peer_handler;
mod peer_messages;
mod peers;
mod pre_vote;
mod quorum_monitor;
mod raft_types;
mod read_queue;
mod rejoin;
mod role;
mod snapshots;
mod staggered_election;
mod state_machine;
mod status;
mod store;
mod vote_floor;
mod wal;
mod watch;
mod write_queue;

pub use chunking::RequestChunk;
pub use error::{IoFailure, MetaFatal, OpenError};
pub use fast_election::PreVoteResponse;
pub use handle::{MetaHandle, MetaMetrics};
pub use members::{MemberChange, MemberError};
pub use options::{MetaOptions, Start};
pub use peer_messages::{PEER_MESSAGE_BYTES_MAX, PeerCodecError, PeerRequest, PeerResponse, WriteOutcome};
pub use peers::{PeerError, PeerFuture, PeerTransport};
pub use role::{Connectivity, Leadership, MetaRole};
pub use status::MetaStatus;
pub use store::MetaStore;
pub use watch::{Watch, WatchClosed, WatchReceiver};
