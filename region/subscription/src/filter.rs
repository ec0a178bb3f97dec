//! The built-in entry filter: JMS selectors and key hash ranges.
//!
//! With a selector in [`selector::RULE_PROPERTY`], a subscription gets only entries with a matching message. Other entries cost no permits
//! and are acknowledged when read. A batch is delivered whole or not at all, because clients count its messages to acknowledge
//! it. The filter fails open: encrypted batches and those above [`DECOMPRESSED_BYTES_MAX`] are delivered, as is
//! everything if the selector cannot be parsed.
//! An Exclusive consumer with key hash ranges gets only those keys; the others stay in the backlog.
//!
//! **Invariants**
//! - I1  one call of a subscription does about [`WORK_MAX`] of work, then yields.
//! - I2  an entry that needs more than [`ENTRY_WORK_MAX`] is delivered without further evaluation.
//!
//! **Out of scope**  Parsing and evaluation (`selector`); where the filter is applied (`deliver`).

use super::key_shared::{KeyRanges, RangeError};
use api::client::{ConsumerSpec, KeySharedMode, SubType};
use api::stats::FilterStats;
use bytes::Bytes;
use context::outbox::Outbox;
use context::work::WorkMeter;
use entry::compression::{self, decompress_within};
use entry::{EntryFormat, EntryView};
use managed::Entry;
use selector::{Rule, active_selector};
use std::borrow::Cow;
use std::collections::BTreeMap;
use wire::payload::{BatchLabels, Labels, PayloadView, build_body, key_hash, sticky_key_slot};

/// Work budget of one call. One unit is about a nanosecond.
const WORK_MAX: u64 = 256 << 10;
/// The work for one entry. The longest rule needs about a fifth of it per reading for the 64 KiB of properties that a message may have.
const ENTRY_WORK_MAX: u64 = 24 << 20;
/// Fixed cost of inspecting one message.
const MESSAGE_WORK: u64 = 64;
/// Cost of converting one byte of an expanded Kafka batch.
const CONVERTED_BYTE_WORK: u64 = 2;
/// Cost of decompressing one byte of a Pulsar batch.
const DECOMPRESSED_BYTE_WORK: u64 = 4;
/// The largest batch that is decompressed for a selector (I2).
const DECOMPRESSED_BYTES_MAX: usize = 5 << 20;

/// A subscription's filter and its counters.
#[derive(Debug, Default)]
pub(crate) struct Filter {
    rule: Option<Box<ParsedRule>>,
    /// The key hash ranges of the Exclusive consumer, if it specified any.
    slots: Option<Box<KeyRanges>>,
    /// Messages accepted by the selector.
    pub accepted: u64,
    /// Messages rejected by the selector.
    pub rejected: u64,
    work: u64,
    /// The work of the rule and of conversions that the step's meter has not counted yet.
    unmetered: u64,
    /// Entries were dropped since the last `take_dropped`.
    has_dropped: bool,
}

#[derive(Debug)]
struct ParsedRule {
    /// The selector's source text.
    text: String,
    /// `None` if it cannot be parsed.
    rule: Option<Rule>,
}

impl Filter {
    pub(crate) fn stats(&self) -> FilterStats {
        let accepted = self.accepted;
        let rejected = self.rejected;
        FilterStats {
            filter_processed_msg_count: accepted + rejected,
            filter_accepted_msg_count: accepted,
            filter_rejected_msg_count: rejected,
            filter_rescheduled_msg_count: 0,
        }
    }

    /// Loads the selector from a subscription's properties.
    pub(super) fn configure(&mut self, properties: Option<&BTreeMap<String, String>>) {
        let text = properties.and_then(active_selector);
        if self.rule.as_ref().map(|own| &own.text) != text {
            self.rule = text.map(|text| Box::new(ParsedRule { text: text.clone(), rule: selector::parse(text).ok() }));
        }
    }

    pub(super) fn is_on(&self) -> bool {
        self.rule.is_some() || self.slots.is_some()
    }

    pub(super) fn has_key_ranges(&self) -> bool {
        self.slots.is_some()
    }

    /// Adopts the key hash ranges of a joining Exclusive consumer, or clears them.
    ///
    /// # Errors
    /// [`RangeError`] if the ranges are invalid; nothing changed.
    pub(super) fn set_key_ranges(&mut self, spec: &ConsumerSpec) -> Result<(), RangeError> {
        let mode = spec.key_shared.as_ref().map(|key_shared| &key_shared.mode);
        let mut slots = None;
        if let (SubType::Exclusive, Some(KeySharedMode::Sticky(named))) = (spec.sub_type, mode)
            && !named.is_empty()
        {
            slots.insert(Box::new(KeyRanges::new())).add_sticky(spec.key, named)?;
        }
        self.slots = slots;
        Ok(())
    }

    /// Resets the work budget for a new call.
    pub(super) fn begin(&mut self) {
        self.work = 0;
    }

    /// Counts the rule's work towards the step, so that many subscriptions with rules yield together.
    pub(super) fn charge(&mut self, meter: &mut WorkMeter) {
        meter.add(self.unmetered / 1_000);
        meter.decoding += self.unmetered / 1_000;
        self.unmetered %= 1_000;
    }

    /// Whether this call's work budget is spent (I1).
    pub(super) fn is_exhausted(&self) -> bool {
        self.work >= WORK_MAX
    }

    /// Whether the entry's key is outside the Exclusive consumer's hash ranges.
    pub(super) fn is_out_of_range(&mut self, entry: &Entry) -> bool {
        let Some(slots) = self.slots.as_deref() else { return false };
        self.work += MESSAGE_WORK;
        let hints = EntryView::of(&entry.data).ok().filter(is_filtered);
        hints.is_some_and(|hints| slots.owner(sticky_key_slot(key_hash(&hints))).is_none())
    }

    /// Whether the selector accepts an entry.
    pub(super) fn accepts(&mut self, entry: &Entry) -> bool {
        if self.rule.is_none() {
            return true;
        }
        // An entry that cannot be parsed is left to the client.
        let Some(hints) = EntryView::of(&entry.data).ok().filter(is_filtered) else {
            return true;
        };
        self.work += MESSAGE_WORK;
        if hints.is_batch && hints.has_encryption_keys {
            return true;
        }
        let body = self.convert(entry);
        if hints.is_batch && hints.is_compressed {
            return self.decompress(&body).is_none_or(|body| self.passes(&body, &hints));
        }
        self.passes(&body, &hints)
    }

    /// A batch with its payload decompressed; `None` if it is corrupt or too large.
    fn decompress(&mut self, body: &Bytes) -> Option<Bytes> {
        let PayloadView { metadata, payload, .. } = PayloadView::parse(body).ok()?;
        let codec = metadata.compression();
        let size = metadata.uncompressed_size();
        let plain = decompress_within(codec, &payload, size, DECOMPRESSED_BYTES_MAX).ok();
        // A decoder may fail only after it has reached the limit.
        let bytes = plain.as_ref().map_or(DECOMPRESSED_BYTES_MAX, Bytes::len);
        let work = body.len() as u64 + bytes as u64 * DECOMPRESSED_BYTE_WORK;
        self.work += work;
        self.unmetered += work;
        Some(build_body(&metadata, &plain?))
    }

    /// An entry's body in Pulsar's format. The conversion counts towards the budgets of the call (I1) and of the step.
    pub(super) fn convert<'e>(&mut self, entry: &'e Entry) -> Cow<'e, Bytes> {
        let mut bytes = 0;
        let body = entry::to_pulsar_metered(&entry.data, &mut bytes);
        let work = bytes as u64 * CONVERTED_BYTE_WORK;
        self.work += work;
        self.unmetered += work;
        body
    }

    /// The size at which a consumer's client gets an entry in Pulsar's format. Only Pulsar's clients decompress it themselves.
    pub(super) fn delivered_bytes(&mut self, entry: &Entry, consumer: &ConsumerSpec, out: &Outbox) -> u64 {
        let body = &entry.data.body;
        let is_decompressed = out.wire_protocol(consumer.key.conn).is_none()
            && EntryView::scan(EntryFormat::Pulsar, body)
                .is_ok_and(|view| view.is_compressed && !view.has_encryption_keys);
        let Some(Ok(PayloadView { metadata, payload, .. })) = is_decompressed.then(|| PayloadView::parse(body)) else {
            return body.len() as u64;
        };
        // Each chunk declares the size of the whole message, and only a host joins them.
        let chunks = metadata.num_chunks_from_msg();
        let bytes = match metadata.uncompressed_size() as usize {
            _ if payload.is_empty() || (chunks > 1 && !(consumer.is_host && metadata.chunk_id() == chunks - 1)) => {
                body.len()
            }
            0 => self.decompress(body).map_or(DECOMPRESSED_BYTES_MAX, |plain| plain.len()),
            size if size > compression::DECOMPRESSED_BYTES_MAX => body.len(),
            size => body.len() + size.saturating_sub(payload.len()),
        };
        bytes as u64
    }

    fn passes(&mut self, body: &Bytes, hints: &EntryView) -> bool {
        let Some(rule) = self.rule.as_ref().and_then(|own| own.rule.as_ref()) else { return true };
        let Ok(labels) = Labels::of_entry(body) else { return true };
        let limit = self.work + ENTRY_WORK_MAX;
        let mut passes = |message: &Labels<'_>, batch: Option<&Labels<'_>>| {
            let work = MESSAGE_WORK + rule.work(message, batch);
            self.work += work;
            self.unmetered += work;
            self.work > limit || rule.passes(message, batch) // I2
        };
        if !hints.is_batch {
            return passes(&labels, None);
        }
        let Ok(mut batch) = BatchLabels::new(body) else { return true };
        batch.any(|message| message.ok().is_none_or(|message| passes(&message, Some(&labels))))
    }

    /// Counts an entry that was acknowledged instead of sent.
    pub(super) fn record_dropped(&mut self, messages: u32) {
        self.has_dropped = true;
        if self.rule.is_some() {
            self.rejected += u64::from(messages);
        }
    }

    /// Counts delivered messages.
    pub(super) fn record_sent(&mut self, messages: u32) {
        if self.rule.is_some() {
            self.accepted += u64::from(messages);
        }
    }

    pub(super) fn take_dropped(&mut self) -> bool {
        std::mem::take(&mut self.has_dropped)
    }
}

/// Markers and entries of unknown formats pass every filter.
fn is_filtered(view: &EntryView) -> bool {
    view.marker_type.is_none() && !view.is_opaque()
}
