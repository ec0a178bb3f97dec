//! Geo-replication of a topic: its links, and the replicated subscriptions whose acknowledgements travel on them.

pub mod links;
pub mod replicated;

use crate::replication::links::Links;
use crate::replication::replicated::ReplicatedSubs;

/// The procedures that need both parts are in `data_path`.
#[derive(Default)]
pub struct Replication {
    pub links: Links,
    pub(crate) replicated: ReplicatedSubs,
}
