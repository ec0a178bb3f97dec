//! Geo-replication of a topic: its links, and the replicated subscriptions whose acknowledgements travel on them.

pub(crate) mod copy;
pub mod links;
pub mod replicated;
pub mod sync_frames;

use crate::log::TopicLog;
use crate::replication::links::Links;
use crate::replication::replicated::ReplicatedSubs;
use base::{Mono, RegionName};

/// Progress that a region has not received for this long is an obstacle to a move.
pub(crate) const STALL_TIME: std::time::Duration = std::time::Duration::from_secs(10);
pub(crate) const STALL_REMEDY: &str =
    "they follow the tenant's messages: see `meridian geo status` for the lag, and end open transactions";

/// A switchover waits only for the namespace's own messages, so a stall that another namespace may cause does not prevent it.
pub(crate) fn stall_severity(namespace: &base::NamespaceName, core: &context::BrokerContext) -> parity::Severity {
    let mut others = core.directory.namespaces_of(namespace.tenant()).filter(|(other, _)| *other != namespace);
    let waits_for_others = core.orders_progress(namespace) && others.any(|(other, _)| core.orders_progress(other));
    if waits_for_others { parity::Severity::Notice } else { parity::Severity::Outage }
}

/// The procedures that need both parts are in `data_path`.
#[derive(Default)]
pub struct Replication {
    pub links: Links,
    pub(crate) replicated: ReplicatedSubs,
    pub(crate) copies: copy::Copies,
}

impl Replication {
    /// Whether a barrier may pass, as far as an exact copy needs more than the entries. See `Standbys::passes_barrier`.
    pub fn passes_barrier(&self, region: &RegionName, progress_at: Option<Mono>, log: &TopicLog) -> bool {
        let is_copied = log.is_copy_primary() && log.settings().replicates_with(region);
        !is_copied || self.copies.0.standbys.passes_barrier(region, progress_at, log)
    }
}
