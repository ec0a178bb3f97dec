//! Counts the messages of a queue that are not in its window yet.
//!
//! The service's own publishes are counted as they happen. Those of other producers and of earlier runs are added by each sync, so
//! between two syncs the count errs on the low side. A sync also counts entries that are aborted or not due. A batch counts
//! as one message, except in [`Backlog::estimate`].

use service::MessageId;

/// The mean size of batches is taken over about this many.
const SAMPLE_ENTRIES: u64 = 64;

#[derive(Clone, Copy, Default)]
pub(crate) struct Amount {
    pub messages: u64,
    /// Of bodies.
    pub bytes: u64,
}

impl Amount {
    fn add(&mut self, bytes: u64) {
        *self = Self { messages: self.messages + 1, bytes: self.bytes + bytes };
    }

    fn minus(self, messages: u64, bytes: u64) -> Self {
        Self { messages: self.messages.saturating_sub(messages), bytes: self.bytes.saturating_sub(bytes) }
    }
}

#[derive(Default)]
pub(crate) struct Backlog {
    /// Includes `writing`.
    pub expected: Amount,
    writing: Amount,
    /// The expected messages of known size that are not in batches: this run has published or released them.
    own: u64,
    /// An operator has removed messages, so the bytes of the others are unknown until all are read.
    has_lost_sizes: bool,
    /// The entries of other producers that were read lately, their messages, and the last entry.
    sampled_entries: u64,
    sampled_messages: u64,
    last_entry: Option<MessageId>,
    /// The publishes that the current sync may miss.
    unsynced: u64,
    /// Of the unread bodies that a stream had when this run started.
    pub inherited_bytes: u64,
}

impl Backlog {
    pub(crate) fn stored(&self) -> Amount {
        self.expected.minus(self.writing.messages, self.writing.bytes)
    }

    /// The stored messages that this run has published or released.
    pub(crate) fn own_stored(&self) -> u64 {
        self.own.saturating_sub(self.writing.messages)
    }

    /// The stored messages, if unread batches are as large as recent ones.
    pub(crate) fn estimate(&self) -> u64 {
        let stored = self.stored().messages;
        let batches = self.expected.messages.saturating_sub(self.own).min(stored);
        stored + batches * (self.sampled_messages - self.sampled_entries) / self.sampled_entries.max(1)
    }

    /// Whether some entries may be batches, aborted or not due.
    pub(crate) fn has_unknown_entries(&self) -> bool {
        self.expected.messages > self.own
    }

    /// Whether the bytes leave out messages that only reading can measure.
    pub(crate) fn has_unknown_sizes(&self) -> bool {
        self.has_unknown_entries() || self.has_lost_sizes
    }

    pub(crate) fn on_write(&mut self, bytes: u64) {
        self.own += 1;
        self.expected.add(bytes);
        self.writing.add(bytes);
        self.unsynced += 1;
    }

    pub(crate) fn on_written(&mut self, bytes: u64, is_stored: bool) {
        self.writing = self.writing.minus(1, bytes);
        if !is_stored {
            self.on_read_own(bytes);
        }
    }

    pub(crate) fn on_read_own(&mut self, bytes: u64) {
        self.expected = self.expected.minus(1, bytes);
        self.own = self.own.saturating_sub(1);
    }

    /// A message of another producer, or of an earlier run.
    pub(crate) fn on_read_other(&mut self, id: MessageId, bytes: u64) {
        self.inherited_bytes = self.inherited_bytes.saturating_sub(bytes);
        let entry = MessageId { index: 0, ..id };
        if self.last_entry.replace(entry) != Some(entry) {
            self.expected = self.expected.minus(1, 0);
            if self.sampled_entries == SAMPLE_ENTRIES {
                self.sampled_entries /= 2;
                self.sampled_messages /= 2;
            }
            self.sampled_entries += 1;
        }
        self.sampled_messages += 1;
    }

    /// Takes back a message that will arrive through [`Self::on_read_own`].
    pub(crate) fn on_released_own(&mut self, bytes: u64) {
        self.own += 1;
        self.expected.add(bytes);
    }

    /// Takes back an entry that will arrive through [`Self::on_read_other`].
    pub(crate) fn on_released_other(&mut self) {
        self.expected.add(0);
        self.last_entry = None;
    }

    pub(crate) fn on_sync(&mut self) {
        self.unsynced = self.writing.messages;
    }

    pub(crate) fn on_synced(&mut self, unread: u64) {
        let Amount { messages, bytes } = self.expected;
        let corrected = messages.clamp(unread, unread.saturating_add(self.unsynced));
        // The sizes of messages that an operator has removed are unknown.
        self.has_lost_sizes = corrected > 0 && (self.has_lost_sizes || corrected < messages);
        let bytes = if corrected < messages || corrected == 0 { 0 } else { bytes };
        self.expected = Amount { messages: corrected, bytes };
        self.own = self.own.min(corrected);
        if corrected == self.own || corrected < messages {
            self.inherited_bytes = 0;
        }
    }
}
