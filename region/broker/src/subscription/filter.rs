//! Messages that a subscription does not want: the entry filter that is built in.
//!
//! **What**  A subscription whose property [`RULE_PROPERTY`] holds a rule gets only entries of which a message passes it. The others
//! cost no permits and are acknowledged for the subscription as soon as they are read. Of a batch all messages go or none: clients
//! count a batch's messages to know when to acknowledge it. What cannot be looked into (batches that are compressed or encrypted)
//! goes, and so does everything when the rule cannot be read: nothing is lost by a mistake. An Exclusive consumer that names hashes of
//! keys gets these alone, and the others stay for whoever comes after it.
//!
//! **Invariants**
//! - I1  one call of a subscription does about [`WORK_MAX`] of work, then lets others run.
//! - I2  an entry that needs more than [`ENTRY_WORK_MAX`] is delivered without being looked at further.
//!
//! **Not here**  Rules (`filter_parser`, `filter_rule`); where entries are looked at (`deliver`).

use super::Subscription;
use super::consumer::{ConsumerSpec, KeySharedMode, SubType};
use super::filter_parser::{self, RuleError};
use super::filter_rule::Rule;
use super::key_shared::{KeyRanges, RangeError};
use crate::env::Env;
use crate::work::WorkMeter;
use bytes::Bytes;
use managed::Entry;
use std::collections::BTreeMap;
use wire::payload::{BatchLabels, Labels, PayloadHints, key_hash, sticky_key_slot};

/// The filters that namespaces and topics may name in their `entryFilters`.
pub const FILTERS: [&str; 1] = ["jms"];
/// The property of a subscription that holds its rule.
pub const RULE_PROPERTY: &str = "jms.selector";
/// The property that turns the selector off when it is set to anything but `true`.
const ENABLED_PROPERTY: &str = "jms.filtering";

/// The work of one call. One unit is about a nanosecond.
const WORK_MAX: u64 = 256 << 10;
/// The work for one entry. The longest rule needs about a fifth of it per reading for the 64 KiB of properties that a message may have.
const ENTRY_WORK_MAX: u64 = 24 << 20;
/// What looking at one message costs besides its bytes.
const MESSAGE_WORK: u64 = 64;

/// A subscription's rule and what it counts.
#[derive(Debug, Default)]
pub(super) struct Filter {
    rule: Option<Box<ParsedRule>>,
    /// The keys that the only consumer wants, where it does not want all.
    slots: Option<Box<KeyRanges>>,
    /// Messages.
    pub accepted: u64,
    /// Messages.
    pub rejected: u64,
    work: u64,
    /// The work of the rule that the step's meter has not counted yet.
    unmetered: u64,
    /// Entries were acknowledged since the subscription asked last.
    has_dropped: bool,
}

#[derive(Debug)]
struct ParsedRule {
    /// As it stands in the properties.
    text: String,
    /// `None`: it cannot be read.
    rule: Option<Rule>,
}

/// The selector in a subscription's properties, unless it is blank or turned off.
pub fn active_selector(properties: &BTreeMap<String, String>) -> Option<&String> {
    let is_enabled = properties.get(ENABLED_PROPERTY).is_none_or(|value| value.trim().eq_ignore_ascii_case("true"));
    properties.get(RULE_PROPERTY).filter(|text| is_enabled && !text.trim().is_empty())
}

/// Whether the properties of a subscription hold a rule that can be followed, or none.
///
/// # Errors
/// Why not, in words for whoever wrote it.
pub fn check_rule(properties: &BTreeMap<String, String>) -> Result<(), String> {
    let Some(text) = active_selector(properties) else { return Ok(()) };
    let describe =
        |error: RuleError| format!("the subscription property {RULE_PROPERTY} holds no rule that can be read: {error}");
    filter_parser::parse(text).map(|_| ()).map_err(describe)
}

impl Filter {
    /// Takes the rule from a subscription's properties.
    pub(super) fn configure(&mut self, properties: Option<&BTreeMap<String, String>>) {
        let text = properties.and_then(active_selector);
        if self.rule.as_ref().map(|own| &own.text) != text {
            self.rule =
                text.map(|text| Box::new(ParsedRule { text: text.clone(), rule: filter_parser::parse(text).ok() }));
        }
    }

    pub(super) fn is_on(&self) -> bool {
        self.rule.is_some() || self.slots.is_some()
    }

    pub(super) fn has_key_ranges(&self) -> bool {
        self.slots.is_some()
    }

    /// A consumer comes: an Exclusive one may name the hashes of the keys that it wants.
    ///
    /// # Errors
    /// [`RangeError`] when these are no ranges; nothing changed.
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

    /// Another call of the subscription begins.
    pub(super) fn begin(&mut self) {
        self.work = 0;
    }

    /// Counts the rule's work towards the step, so that many subscriptions with rules yield together.
    pub(super) fn charge(&mut self, meter: &mut WorkMeter) {
        meter.add(self.unmetered / 1_000);
        self.unmetered %= 1_000;
    }

    /// Whether this call looked at enough (I1).
    pub(super) fn is_exhausted(&self) -> bool {
        self.work >= WORK_MAX
    }

    /// Whether the only consumer asked for other keys than that of an entry.
    pub(super) fn is_out_of_range(&mut self, entry: &Entry) -> bool {
        let Some(slots) = self.slots.as_deref() else { return false };
        self.work += MESSAGE_WORK;
        let hints = PayloadHints::scan(&entry.data.body).ok().filter(|hints| hints.marker_type.is_none());
        hints.is_some_and(|hints| slots.owner(sticky_key_slot(key_hash(&hints))).is_none())
    }

    /// Whether the subscription wants an entry.
    pub(super) fn accepts(&mut self, entry: &Entry) -> bool {
        if self.rule.is_none() {
            return true;
        }
        let body = &entry.data.body;
        // An entry that cannot be taken apart is the client's to judge.
        let Some(hints) = PayloadHints::scan(body).ok().filter(|hints| hints.marker_type.is_none()) else {
            return true;
        };
        self.work += MESSAGE_WORK;
        self.passes(body, &hints)
    }

    fn passes(&mut self, body: &Bytes, hints: &PayloadHints) -> bool {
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
        if hints.compression != 0 || hints.has_encryption_keys {
            return true;
        }
        let Ok(mut batch) = BatchLabels::new(body) else { return true };
        batch.any(|message| message.ok().is_none_or(|message| passes(&message, Some(&labels))))
    }

    /// An entry was acknowledged instead of sent, with so many messages.
    pub(super) fn record_dropped(&mut self, messages: u32) {
        self.has_dropped = true;
        if self.rule.is_some() {
            self.rejected += u64::from(messages);
        }
    }

    /// Messages went out.
    pub(super) fn record_sent(&mut self, messages: u32) {
        if self.rule.is_some() {
            self.accepted += u64::from(messages);
        }
    }

    pub(super) fn take_dropped(&mut self) -> bool {
        std::mem::take(&mut self.has_dropped)
    }
}

impl Subscription {
    /// The cursor's properties may have changed: which entries are wanted follows them.
    pub(crate) fn reload_filter(&mut self, env: &Env<'_>) {
        self.filter.configure(env.ledger.cursor(self.cursor).map(managed::Cursor::properties));
    }

    /// Ends a call: its work is counted, and what was not wanted is acknowledged.
    pub(super) fn acknowledge_dropped(&mut self, env: &mut Env<'_>) {
        self.filter.charge(&mut env.out.work);
        if self.filter.take_dropped() {
            self.ops.submit(self.op_target(), env);
        }
    }
}
