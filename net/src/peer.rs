//! Connections between the nodes of one region: TCP with mutual TLS 1.3 under the region's own CA.
//!
//! [`PeerEndpoint`] dials every other node and keeps two connections to each: control for pings and calls, bulk for frames. A
//! node sends on its outbound connections and receives frames on inbound ones. The owner's thread may read and write light
//! traffic directly ([`OwnerThread`]). Timeouts, refused connections and disconnects become events, which the owner interprets.
//!
//! **Bounds**  Each connection has a send queue limited in bytes; frames beyond it are rejected. Each received frame holds a
//! [`FramePermit`]; when a sender's permits run out, its connection is not read, and TCP applies backpressure. Each connection
//! has at most 256 KiB staged, 256 KiB encrypted and 4 MiB of pooled buffers. Connections are limited in number and time until
//! their certificate and [`Hello`] are verified.
//!
//! **Out of scope**  Payloads (`wire::bookie`, `meta`), liveness decisions (the controller), certificates (`identity`).
//!
//! **Tests**  `tests/` on loopback: trust, order, loss, timeouts, limits; `examples/peer_throughput.rs` is a benchmark.

mod config;
mod endpoint;
mod event;

mod buffer_pool;
mod bulk;
mod calls;
mod dial;
mod frame;
mod handshake;
mod inbound;
mod link;
mod listen;
mod owner_thread;
mod peer_state;
mod reader;
mod send_queue;
mod shared;

pub use config::{Hello, OpenError, PeerConfig, PeerLimits};
pub use endpoint::PeerEndpoint;
pub use event::{
    CallError, CallFuture, CallHandler, Chunks, FrameKind, FramePermit, PeerEvent, PeerStatus, SendOutcome,
};
pub use owner_thread::OwnerThread;
