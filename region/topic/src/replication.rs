//! Geo-replication of a topic: its links, and the replicated subscriptions whose acknowledgements travel on them.

pub mod links;
pub mod replicated;

use crate::replication::links::Links;
use crate::replication::replicated::ReplicatedSubs;

/// Progress that a region has not received for this long is an obstacle to a move.
pub(crate) const STALL_TIME: std::time::Duration = std::time::Duration::from_secs(10);
pub(crate) const STALL_REMEDY: &str =
    "they follow the tenant's messages: see `meridian geo status` for the lag, and end open transactions";

/// The procedures that need both parts are in `data_path`.
#[derive(Default)]
pub struct Replication {
    pub links: Links,
    pub(crate) replicated: ReplicatedSubs,
}
