//! The limits of connections. `docs/reference/amqp-0-9-1.md` lists them.

use std::time::Duration;

pub(crate) const CHANNELS_MAX: u16 = 2047;
pub(crate) const FRAME_BYTES_MIN: usize = 4096;
pub(crate) const FRAME_BYTES_MAX: usize = 128 << 10;
pub(crate) const HEARTBEAT_SECONDS: u16 = 60;

/// Open channels, partial messages and transactions of one connection, besides one message of the largest size.
pub(crate) const CONNECTION_BYTES_MAX: usize = 64 << 20;
/// The same for all connections.
pub(crate) const NAMESPACE_BYTES_MAX: usize = 512 << 20;
/// A connection may use this much even if others have used up the namespace's limit.
pub(crate) const CONNECTION_BYTES_MIN: usize = 256 << 10;
/// What an open channel counts as.
pub(crate) const CHANNEL_BYTES: usize = 1 << 10;

/// The wait for `connection.close-ok`.
pub(crate) const CLOSE_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the remaining input of a disconnected client may wait for its queues.
pub(crate) const LINGER_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a `basic.get` may wait for a full socket while input is paused. A disconnect goes unnoticed meanwhile.
pub(crate) const STALL_TIMEOUT: Duration = Duration::from_secs(60);
