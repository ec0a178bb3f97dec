//! QUIC transport with mutual TLS between regions.
//!
//! [`QuicEndpoint`] keeps one connection per lane to every peer region and carries [`wire::region::RegionFrame`]s over it: frames of
//! one group in order on one of K streams, responses and policies on a control stream that bulk data does not delay. [`Trust`]
//! authenticates a peer before its first frame is read. All queues are bounded: sending returns [`SendStatus::Full`], a received
//! frame holds a [`FramePermit`], and QUIC flow control stops a peer that is not read.
//!
//! **Out of scope**  The meaning of frames (`link`, `broker`), configuration of peers and their certificates (`admin`).
//!
//! **Tests**  `tests/` on loopback: identities, reconnecting, order, bounds; `examples/frames` measures throughput.

mod config;
mod endpoint;
mod event;

mod bbr;
mod close;
mod compression;
mod connection;
mod dial;
mod fair_queue;
mod handshake;
mod liveness;
mod outbound;
mod peer;
mod peers;
mod scheduler;
mod shared;
mod supervisor;
mod tie_break;
mod tls;
mod transport;
mod unsent;
mod writer;

pub use config::{Congestion, Peer, PeerAddress, PeerAddressError, QuicConfig, QuicLimits};
pub use endpoint::{FrameSendError, OpenError, PeerStatus, QuicEndpoint, SendErrorKind, SendStatus};
pub use event::{FramePermit, QuicEvent};
pub use net::identity::{Identity, IdentityError, Trust, TrustError};
