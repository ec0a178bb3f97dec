//! The limits that `docs/reference/mqtt.md` lists, and the budget that slices long work.

use std::time::Duration;

/// After this time a request proceeds without its barrier, so a backlog or a throttled publisher cannot block it.
pub(crate) const BARRIER_TIMEOUT: Duration = Duration::from_secs(5);
pub(crate) const LEVELS_MAX: usize = 200;
/// A message must fit in one update of the state.
pub(crate) const MESSAGE_BYTES_MAX: usize = 30 << 20;
/// Of any packet except PUBLISH.
pub(crate) const CONTROL_BYTES_MAX: usize = 1 << 20;
pub(crate) const PROPERTY_BYTES_MAX: usize = 256 << 10;
/// Unacknowledged messages of a connection, in each direction.
pub(crate) const RECEIVE_MAX: u16 = 1024;
pub(crate) const WINDOW_BYTES_MAX: usize = 4 << 20;
/// A session with this many unacknowledged messages gets none from a shared group.
pub(crate) const SHARED_WINDOW_MAX: u16 = 128;
pub(crate) const ALIASES_MAX: u16 = 64;

pub(crate) const QUEUE_BYTES_MAX: usize = 128 << 20;
/// A larger queue takes no QoS 0 messages.
pub(crate) const QUEUE_BYTES_MAX_QOS_0: usize = 32 << 20;
/// For the queues of all connected clients, while a shared dispatch rate throttles them. Further messages wait in the log.
pub(crate) const THROTTLED_QUEUE_BYTES_MAX: usize = QUEUE_BYTES_MAX_QOS_0 / 4;
pub(crate) const SESSION_SUBSCRIPTION_BYTES_MAX: usize = 128 << 20;
pub(crate) const SESSION_GROUPS_MAX: usize = 1000;

pub(crate) const NAMESPACE_OFFLINE_QUEUE_BYTES_MAX: usize = 256 << 20;
/// Leaves room for the others when all offline sessions reconnect with full queues.
pub(crate) const NAMESPACE_CONNECTED_QUEUE_BYTES_MAX: usize = 320 << 20;
/// Beyond this, offline queues stay in memory. Pages can repeat a message that many queues share, so this exceeds their limits.
pub(crate) const NAMESPACE_PAGE_BYTES_MAX: usize = 1 << 30;
/// A page of waiting messages is larger only if it has a single one.
pub(crate) const PAGE_BYTES_MAX: usize = 256 << 10;
pub(crate) const NAMESPACE_RETAINED_BYTES_MAX: usize = 256 << 20;
/// The index of their topic names.
pub(crate) const NAMESPACE_INDEX_BYTES_MAX: usize = 256 << 20;
/// Remembered deletions of retained messages.
pub(crate) const NAMESPACE_DELETION_BYTES_MAX: usize = 16 << 20;
/// Remembered connections that have published to the topics of their wills.
pub(crate) const NAMESPACE_PRESENCE_BYTES_MAX: usize = 16 << 20;
/// How long each of those is remembered.
pub(crate) const PRESENCE_TIME_MS: u64 = 600_000;
/// Includes wills.
pub(crate) const NAMESPACE_SESSION_BYTES_MAX: usize = 512 << 20;
pub(crate) const NAMESPACE_SUBSCRIPTION_BYTES_MAX: usize = 512 << 20;
/// Partial packets, topic aliases and responses that wait.
pub(crate) const NAMESPACE_BUFFER_BYTES_MAX: usize = 256 << 20;
/// QoS 2 publishes that wait for PUBREL or PUBCOMP.
pub(crate) const NAMESPACE_RECEIPTS_MAX: usize = 1_000_000;

/// What a tenant at its limit may still have: in a clean session, in a will, and in a namespace's queues and partial packets.
pub(crate) const SESSION_SUBSCRIPTION_BYTES_MIN: usize = 8 << 10;
pub(crate) const WILL_BYTES_MIN: usize = 8 << 10;
pub(crate) const NAMESPACE_QUEUE_BYTES_MIN: usize = 256 << 10;
pub(crate) const NAMESPACE_BUFFER_BYTES_MIN: usize = 2 * CONTROL_BYTES_MAX;

const STEPS_PER_SLICE: usize = 8192;
const COPIED_BYTES_PER_STEP: usize = 1024;
/// For text that is hashed or compared several times.
const TEXT_BYTES_PER_STEP: usize = 256;
pub(crate) const DECODED_BYTES_PER_STEP: usize = 64;
/// The steps to write or remove a row of the state.
const ROW_STEPS: usize = 4;
/// The steps to open or end a session, or to publish its will.
pub(crate) const SESSION_STEPS: usize = 16;

/// The work that is left in one slice. A step is a few map operations, or a copy of 1 KiB.
pub(crate) struct Budget(usize);

impl Budget {
    pub(crate) fn slice() -> Self {
        Self(STEPS_PER_SLICE)
    }

    pub(crate) fn spend(&mut self, steps: usize) {
        self.0 = self.0.saturating_sub(steps);
    }

    pub(crate) fn spend_on_bytes(&mut self, bytes: usize) {
        self.spend(1 + bytes / COPIED_BYTES_PER_STEP);
    }

    pub(crate) fn spend_on_text(&mut self, text: &str) {
        self.spend(text.len() / TEXT_BYTES_PER_STEP);
    }

    pub(crate) fn spend_on_row(&mut self, key: &[u8]) {
        self.spend(ROW_STEPS + key.len() / TEXT_BYTES_PER_STEP);
    }

    /// Accounts for adding or removing a subscription or retained message: its row, and an index entry for each level of its name.
    pub(crate) fn spend_on_indexed_row(&mut self, name: &str) {
        self.spend(ROW_STEPS + name.split('/').count());
        self.spend_on_text(name);
    }

    #[cfg(test)]
    pub(crate) fn spent(&self) -> usize {
        Self::slice().0 - self.0
    }

    pub(crate) fn remains(&self) -> bool {
        self.0 > 0
    }
}
