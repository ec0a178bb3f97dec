//! Decoding and forwarding of peer events to the shards.

use crate::node_handle::{NodeHandle, ShardInput};
use crate::shard_set::ShardSet;
use base::NodeId;
use bytes::{Buf, Bytes};
use meta::{Connectivity, MetaHandle};
use net::peer::{FrameKind, FramePermit, PeerEvent};
use node::{Input, RelayInput};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::mpsc;
use wire::PeerFrameError;

/// Size of a frame's inner length prefix.
const LENGTH_BYTES: usize = 4;

/// Channel capacity. Each frame holds a permit of at least 1 KiB and the endpoint rate-limits other events, so the channel only
/// fills if the node thread hangs.
const EVENTS_MAX: usize = 1 << 18;

/// The nodes that have sent something since the node thread last looked. Their events may wait behind the frames of many relayed
/// clients, and a leader must not take its own backlog for their silence.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActivePeers(Arc<Mutex<BTreeSet<NodeId>>>);

impl ActivePeers {
    pub(crate) fn record(&self, event: &PeerEvent) {
        if let PeerEvent::Activity { node } = event {
            self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(*node);
        }
    }

    pub(crate) fn pop(&self) -> Option<NodeId> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).pop_first()
    }
}

/// A decoded peer event.
pub(crate) enum DecodedEvent {
    Up { node: NodeId, incarnation: u64, relay_version: u32 },
    Down { node: NodeId, reason: String, refused: bool },
    Input(Box<ShardInput>),
}

/// One shard's channel from the endpoint to [`forward`].
pub(crate) fn channel() -> (mpsc::Sender<DecodedEvent>, mpsc::Receiver<DecodedEvent>) {
    mpsc::channel(EVENTS_MAX)
}

/// Decodes an endpoint event on the thread that read it, and queues it without blocking.
///
/// `relays`: whether remote sessions are used. An owner trusts the principal in their frames, so they need an encrypted connection.
pub(crate) fn enqueue(shards: &[mpsc::Sender<DecodedEvent>], event: PeerEvent, relays: bool) {
    let send = |shard: usize, event| {
        // A frame may name a shard of an earlier start. A closed channel means that the process is exiting.
        if let Some(Err(mpsc::error::TrySendError::Full(_))) = shards.get(shard).map(|events| events.try_send(event)) {
            tracing::warn!(shard, "dropped a peer event: the node thread is not keeping up");
        }
    };
    match event {
        PeerEvent::Up { node, hello } => {
            let incarnation = hello.incarnation;
            let relay_version = if relays { hello.relay_version } else { 0 };
            (0..shards.len()).for_each(|shard| send(shard, DecodedEvent::Up { node, incarnation, relay_version }));
        }
        PeerEvent::Frame { from, kind: FrameKind::Relay, .. } if !relays => {
            tracing::warn!("dropped a relayed session's frame of node {}: encrypt_entries is false", from.node().0);
        }
        PeerEvent::Down { node, reason, refused } => {
            (0..shards.len())
                .for_each(|shard| send(shard, DecodedEvent::Down { node, reason: reason.clone(), refused }));
        }
        PeerEvent::Activity { node } => {
            send(0, DecodedEvent::Input(Box::new(ShardInput::Node(Input::PeerActivity { node }))))
        }
        PeerEvent::Frame { from, to_shard, kind, bytes, permit } => match decode_frame(from, kind, bytes, permit) {
            Ok(input) => send(to_shard, DecodedEvent::Input(Box::new(input))),
            Err(error) => tracing::warn!("a frame of node {} is dropped: {error}", from.node().0),
        },
    }
}

/// Forwards events while the endpoint exists. Runs on the node thread, so that frames read there wake no other thread.
///
/// Only one shard gets `meta`, and reports changes of connectivity.
pub(crate) async fn forward(mut events: mpsc::Receiver<DecodedEvent>, node: NodeHandle, meta: Option<MetaHandle>) {
    let mut reached = Connectivity::default();
    while let Some(event) = events.recv().await {
        let input = match event {
            DecodedEvent::Up { node: peer, incarnation, relay_version: version } => {
                if let Some(meta) = &meta {
                    tracing::info!("node {} is connected", peer.0);
                    reached.connected.insert(peer);
                    reached.exited.remove(&peer);
                    meta.set_connectivity(reached.clone());
                }
                // If the node thread has exited, the next send fails too.
                let _ = node.send(ShardInput::Node(Input::Relay(RelayInput::PeerUp { node: peer, version }))).await;
                ShardInput::Node(Input::PeerUp { node: peer, incarnation })
            }
            DecodedEvent::Down { node, reason, refused } => {
                if let Some(meta) = &meta {
                    tracing::info!("node {} is disconnected: {reason}", node.0);
                    reached.connected.remove(&node);
                    if refused {
                        reached.exited.insert(node);
                    }
                    meta.set_connectivity(reached.clone());
                }
                ShardInput::Node(Input::PeerDown { node, refused })
            }
            DecodedEvent::Input(input) => *input,
        };
        if node.send(input).await.is_err() {
            return;
        }
    }
}

fn decode_frame(
    from: NodeId,
    kind: FrameKind,
    mut bytes: Bytes,
    permit: FramePermit,
) -> Result<ShardInput, PeerFrameError> {
    let inner = |bytes: &mut Bytes| bytes.advance(bytes.len().min(LENGTH_BYTES));
    let input = match kind {
        FrameKind::BookieRequest => {
            inner(&mut bytes);
            Input::PeerRequest { from, request: wire::bookie::decode_request(&bytes)? }
        }
        FrameKind::BookieResponse => {
            inner(&mut bytes);
            Input::PeerResponse { from, response: wire::bookie::decode_response(&bytes)? }
        }
        FrameKind::Relay => Input::Relay(RelayInput::Frame { from, bytes }),
        FrameKind::Cluster => Input::ClusterFrame { from, frame: wire::cluster::decode(&bytes)? },
    };
    Ok(ShardInput::Peer(input, permit))
}

/// Notifies the shards of metadata leader changes while the store runs.
pub(crate) async fn forward_leadership(meta: MetaHandle, shards: ShardSet) {
    let mut leadership = meta.leadership();
    loop {
        let meta::Leadership { leader, term, isolated } = *leadership.borrow_and_update();
        if isolated {
            tracing::warn!("no majority of the region's voters is within reach: topics are left to the other nodes");
        } else if let Some(leader) = leader {
            tracing::info!("node {} leads the metadata in term {term}", leader.0);
        }
        let input = |()| Input::Leadership { leader, term, isolated };
        if shards.broadcast((), input).await.is_err() || leadership.changed().await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{DecodedEvent, channel, enqueue};
    use base::{NodeId, RegionName};
    use net::peer::{Hello, PeerEvent};

    #[test]
    fn a_node_without_encryption_treats_its_peers_as_unable_to_relay() {
        for (relays, expected) in [(true, 1), (false, 0)] {
            let region = RegionName::parse("east").unwrap();
            let address = "a:1".parse().unwrap();
            let hello = Hello {
                region,
                node: None,
                incarnation: 1,
                cookie: 1,
                address,
                relay_version: 1,
                supports_shards: true,
            };
            let (sender, mut events) = channel();
            enqueue(&[sender], PeerEvent::Up { node: NodeId(2), hello }, relays);
            assert!(
                matches!(events.try_recv(), Ok(DecodedEvent::Up { relay_version, .. }) if relay_version == expected)
            );
        }
    }
}
