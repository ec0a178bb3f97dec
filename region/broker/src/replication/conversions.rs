//! Converts the protected namespaces of which this region is the primary to exact copies, once all their regions can (ADR 0065).
//!
//! Each standby then copies the logs again, and cannot take over until it has caught up. So only a small namespace is converted without
//! an operator.
//!
//! **Invariants**
//! - I1  a namespace is converted only after all its regions have been connected for [`SETTLE_TIME`], under the same primary record.
//!   By then a former primary has delivered its state, and connected consumers have translated their offsets.
//!
//! **Tests**  `topic_tests/copies/conversion.rs`.

use base::{Mono, NamespaceName, Now};
use context::BrokerContext;
use context::outbox::Outbox;
use context::primary::Routing;
use meta_api::{Compare, MetaRequest, Write};
use parity::Capability;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{PrimaryAuthor, PrimaryTransition, keys};

const SETTLE_TIME: Duration = Duration::from_secs(15);
const REVIEW_INTERVAL: Duration = Duration::from_secs(2);
/// Stands for the role in the primary record.
const CONVERTED_BY: &str = "conversion to exact copies";

#[derive(Debug, Default)]
pub(crate) struct Conversions {
    due: Option<Mono>,
    /// The namespaces that could be converted, each with the term and step of its record, and since when (I1).
    ready: BTreeMap<NamespaceName, ((u64, u64), Mono)>,
    /// No other one is converted before then, so that few standbys copy at once.
    next_at: Mono,
}

impl Conversions {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    /// Called when a primary record has changed.
    pub(crate) fn review_soon(&mut self, now: Mono, core: &BrokerContext) {
        if core.options.convert_bytes_max.is_some() {
            self.due.get_or_insert(now + REVIEW_INTERVAL);
        }
    }

    pub(crate) fn on_deadline(&mut self, now: Now, core: &BrokerContext, out: &mut Outbox) {
        if self.due.take_if(|due| *due <= now.mono).is_none() {
            return;
        }
        let before = std::mem::take(&mut self.ready);
        for (namespace, record) in core.directory.primaries(None).filter(|(_, record)| record.awaits_conversion()) {
            self.due = Some(now.mono + REVIEW_INTERVAL);
            if !can_convert(namespace, now.mono, core) {
                continue;
            }
            let version = (record.term, record.step);
            let known = before.get(namespace).filter(|(known, _)| *known == version);
            let since = known.map_or(now.mono, |(_, since)| *since);
            self.ready.insert(namespace.clone(), (version, since));

            if now.mono >= self.next_at.max(since + SETTLE_TIME) {
                convert(namespace, now, core, out);
                self.next_at = now.mono + pause_after(core.usage.stored_bytes_of(namespace));
            }
        }
    }
}

/// Roughly the time in which a standby copies these bytes over a slow link.
fn pause_after(bytes: u64) -> Duration {
    const BYTES_PER_MS: u64 = 10_000;
    Duration::from_millis(bytes / BYTES_PER_MS)
}

fn can_convert(namespace: &NamespaceName, now: Mono, core: &BrokerContext) -> bool {
    if !core.is_gateway || !core.is_format_21_enabled() || core.producer_routing(namespace) != Routing::Local {
        return false;
    }
    let capability = Capability::exact_copies();
    let is_ready = |region| {
        let inventory = core.inventories.get(now, namespace, region);
        core.is_region_up(region) && inventory.is_some_and(|theirs| theirs.region.offers.contains(&capability))
    };
    core.is_primary_of(namespace) && core.converts_by_itself(namespace) && core.inventory_peers(namespace).all(is_ready)
}

/// After a failure, the next review tries again.
fn convert(namespace: &NamespaceName, now: Now, core: &BrokerContext, out: &mut Outbox) {
    let key = keys::primary_key(namespace);
    let Some((version, record)) = core.version_of(&key).zip(core.directory.primary(namespace)) else { return };
    let own = core.options.region_name.clone();
    let by = Some(CONVERTED_BY.to_owned());
    let author = PrimaryAuthor { writer: own.clone(), writer_number: core.options.region, by, now_ms: now.wall_ms };
    let Ok(next) = record.apply(PrimaryTransition::Set { home: own }, None, author) else { return };
    let Ok(value) = serde_json::to_vec(&core.converted(namespace, next, now.wall_ms)) else { return };

    out.alarm(format!(
        "namespace {namespace} is being converted to exact copies: its standbys can take over again when they have copied its logs"
    ));
    let compare = vec![Compare::Version { key: key.clone(), version }];
    out.send_unawaited(MetaRequest::Txn { compare, writes: vec![Write::Put { key, value: value.into() }] });
}
