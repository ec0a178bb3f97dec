//! Geo-replication of a topic: its links, and the replicated subscriptions whose acknowledgements travel on them.

pub mod links;
pub mod replicated;

use crate::replication::links::Links;
use crate::replication::replicated::ReplicatedSubs;

/// Owns both parts and runs the procedures that need both, because a link holds its entries back until the other region has their
/// acknowledgements.
#[derive(Default)]
pub struct Replication {
    pub links: Links,
    pub(crate) replicated: ReplicatedSubs,
}
