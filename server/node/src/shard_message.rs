//! Messages between the shards of one process (ADR 0035): those that nodes exchange, without encoding, and admin commands.

use crate::shard_commands::CommandMessage;
use base::NodeId;
use bytes::Bytes;
use wire::bookie::{BookieRequest, BookieResponse};
use wire::cluster::ClusterFrame;

/// A message for another shard of this process. The I/O layer delivers it without loss, and in order for each pair of shards.
#[derive(Debug)]
pub struct ShardMessage(pub(crate) Content);

#[derive(Debug)]
pub(crate) enum Content {
    BookieRequests(Vec<BookieRequest>),
    BookieResponses(Vec<(NodeId, BookieResponse)>),
    /// Each with its journal.
    JournalRequests(Vec<(offloader::Requester, NodeId, BookieRequest)>),
    JournalResponses(Vec<(NodeId, BookieResponse)>),
    Cluster(Box<ClusterFrame>),
    Relay(Vec<Bytes>),
    Command(Box<CommandMessage>),
}
