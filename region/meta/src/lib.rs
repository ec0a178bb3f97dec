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
//! **Modules**, each using only those after it: `store`, `handle`, `requests`, `election`, `options`, `network`, `storage`,
//! `state`, `fatal`, `error`, `raft_types`, `snapshot_data`.
//!
//! **Out of scope**  The state machine (`meta-api`), the network between nodes ([`PeerTransport`]), membership policy and the
//! lock on the data directory (`server`).

#![expect(clippy::result_large_err, reason = "openraft defines these errors, and its traits return them unboxed")]

mod apply_ahead;
mod election;
mod error;
mod fatal;
mod handle;
mod network;
mod options;
mod raft_types;
mod requests;
mod snapshot_data;
mod state;
mod storage;
mod store;

pub use election::leader_tracker::MetaRole;
pub use election::role::{Connectivity, Leadership};
pub use error::{IoFailure, MetaFatal, OpenError};
pub use handle::forced_membership::{LogEnd, LoggedState};
pub use handle::status::MetaStatus;
pub use handle::{MetaHandle, MetaMetrics};
pub use network::member_change::{MemberChange, MemberError};
pub use network::messages::{
    PEER_MESSAGE_BYTES_MAX, PeerCodecError, PeerRequest, PeerResponse, PreVoteResponse, RequestChunk, WriteOutcome,
};
pub use network::transport::{PeerError, PeerFuture, PeerTransport};
pub use options::{MetaOptions, Start};
pub use state::watch::{Watch, WatchClosed, WatchItems, WatchReceiver};
pub use store::MetaStore;
