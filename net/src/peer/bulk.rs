//! Reader of an inbound bulk connection, which delivers frames to the owner.
//!
//! **States**  read by an endpoint task ⇄ read on the owner's thread, while traffic is light and the owner is not busy.
//!
//! **Invariants**
//! - I1  the reader holds the read lock on either thread, so frames of an older connection never follow those of a
//!   newer one (PeerState I2).

use crate::peer::event::PeerEvent;
use crate::peer::frame::Header;
use crate::peer::handshake::rejection_reason;
use crate::peer::peer_state::PeerState;
use crate::peer::reader::{FrameReader, ReadError};
use crate::peer::shared::Shared;
use base::{NodeId, TrafficMeter};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::sync::OwnedMutexGuard;
use tokio::task::JoinSet;

/// Reads the frames of one inbound bulk connection.
pub(crate) struct BulkReader {
    shared: Arc<Shared>,
    node: NodeId,
    peer: Arc<PeerState>,
    reader: FrameReader,
    flow: TrafficMeter,
    #[expect(dead_code, reason = "I1: held as a lock guard")]
    read_guard: OwnedMutexGuard<()>,
}

/// Why reading stopped.
enum StopReason {
    /// Reading should continue on the other thread.
    Migrate,
    Closed,
    /// This side closes the connection, with a reason.
    Rejected(String),
}

impl BulkReader {
    pub(crate) fn new(
        shared: Arc<Shared>,
        node: NodeId,
        peer: Arc<PeerState>,
        reader: FrameReader,
        read_guard: OwnedMutexGuard<()>,
    ) -> Self {
        Self { shared, node, peer, reader, flow: TrafficMeter::default(), read_guard }
    }

    /// Reads until the connection ends. Returns the reader and a reason if this side rejects it.
    pub(crate) async fn serve(mut self) -> Option<(FrameReader, String)> {
        let mut task = JoinSet::new();
        loop {
            match self.read(false).await {
                StopReason::Migrate => (),
                StopReason::Closed => return None,
                StopReason::Rejected(reason) => return Some((self.reader, reason)),
            }
            let shared = Arc::clone(&self.shared);
            let owner = shared.owner_thread.get()?;
            task.spawn_on(self.read_on_owner_thread(), &owner.thread);
            // If the owner's thread exits, the reader is dropped with it and the dialer reconnects.
            let (back, stop) = task.join_next().await?.ok()?.ok()?;
            self = back.migrate().ok()?;
            match stop {
                StopReason::Migrate => (),
                StopReason::Closed => return None,
                StopReason::Rejected(reason) => return Some((self.reader, reason)),
            }
        }
    }

    async fn read_on_owner_thread(self) -> io::Result<(Self, StopReason)> {
        let mut migrated = self.migrate()?;
        let stop = migrated.read(true).await;
        Ok((migrated, stop))
    }

    fn migrate(self) -> io::Result<Self> {
        Ok(Self { reader: self.reader.migrate()?, ..self })
    }

    async fn read(&mut self, on_owner_thread: bool) -> StopReason {
        loop {
            match self.reader.next().await {
                Ok((Header::Data(kind, shards), bytes)) => {
                    self.peer.received_bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
                    self.shared.record_activity(self.node, &self.peer);
                    self.flow.record_read(bytes.len());
                    // Waits until the owner has released enough frames. The semaphore is never closed.
                    let Some(permit) = self.peer.bulk.acquire(bytes.len()).await else { return StopReason::Closed };
                    let from = self.node.shard(shards.from);
                    let to_shard = shards.to;
                    self.shared.emit(PeerEvent::Frame { from, to_shard, kind, bytes, permit });
                }
                Ok((Header::Rejected, body)) => {
                    // Log the reason that the dialer gave for closing the connection.
                    tracing::warn!(node = self.node.0, reason = rejection_reason(&body), "peer: node left");
                    return StopReason::Closed;
                }
                Ok(_) => return StopReason::Rejected("only data frames are allowed on a bulk connection".to_owned()),
                Err(ReadError::Protocol(reason)) => return StopReason::Rejected(reason),
                Err(ReadError::Closed | ReadError::Socket(_)) => return StopReason::Closed,
            }
            if self.should_migrate(on_owner_thread) {
                return StopReason::Migrate;
            }
        }
    }

    fn should_migrate(&self, on_owner_thread: bool) -> bool {
        let Some(owner) = self.shared.owner_thread.get() else { return false };
        if on_owner_thread {
            self.flow.is_heavy() || !owner.is_available()
        } else {
            self.flow.is_light() && owner.is_available()
        }
    }
}
