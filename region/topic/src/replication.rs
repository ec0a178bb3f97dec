//! Geo-replication of a topic: its links, and the replicated subscriptions whose acknowledgements travel on them.

use crate::links::Links;
use crate::replicated::ReplicatedSubs;

/// Owns both parts and runs the procedures that need both, because a link holds its entries back until the other region has their
/// acknowledgements.
#[derive(Default)]
pub struct Replication {
    pub links: Links,
    pub(crate) replicated: ReplicatedSubs,
}
