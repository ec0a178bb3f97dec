//! The limits that `docs/reference/amqp-1-0.md` lists.

use std::time::Duration;

pub(crate) const FRAME_BYTES_MAX: usize = 128 << 10;
pub(crate) const FRAME_BYTES_MIN: usize = 512;
pub(crate) const FRAME_VALUES_MAX: usize = 10_000;
pub(crate) const NESTING_MAX: usize = crate::queues::VALUE_DEPTH_MAX;
/// Container ids, host names, link names and addresses.
pub(crate) const NAME_BYTES_MAX: usize = 1024;

pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// For the client's time-out, which sets the rate of keep-alive frames.
pub(crate) const IDLE_TIMEOUT_MIN: Duration = Duration::from_millis(100);

pub(crate) const CHANNEL_MAX: u16 = 2047;
pub(crate) const HANDLE_MAX: u32 = 4095;
/// The messages of one link that are on their way or not yet durable.
pub(crate) const LINK_CREDIT: u32 = 2_000;

/// All sections of a message but its body.
pub(crate) const METADATA_BYTES_MAX: usize = 128 << 10;
pub(crate) const METADATA_VALUES_MAX: usize = 10_000;
pub(crate) const BODY_VALUES_MAX: usize = 250_000;
pub(crate) const BODY_SECTIONS_MAX: usize = 1_000;

pub(crate) const TRANSACTIONS_MAX: usize = 4096;
pub(crate) const TRANSACTION_OPERATIONS_MAX: usize = 20_000;

/// Sessions, links, partly transferred messages and open transactions.
pub(crate) const CONNECTION_BYTES_MAX: usize = if cfg!(test) { 1 << 20 } else { 128 << 20 };
pub(crate) const NAMESPACE_BYTES_MAX: usize = 4 * CONNECTION_BYTES_MAX;
/// What a session, link or transaction counts as.
pub(crate) const ENDPOINT_BYTES: usize = 4 << 10;
