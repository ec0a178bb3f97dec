//! The frames of one connection that another node dialled, handed to the owner.
//!
//! **States**  read by a task of the endpoint ⇄ read on the owner's thread, while it brings little and the owner is not busy.
//!
//! **Invariants**
//! - I1  whoever reads holds the lane's turn, wherever it reads: frames of an older connection never come after those of a
//!   newer one (Face I2).

use crate::event::PeerEvent;
use crate::frame::Header;
use crate::handshake::rejection_reason;
use crate::peer_state::PeerState;
use crate::reader::{FrameReader, ReadError};
use crate::shared::Shared;
use base::{NodeId, TrafficMeter};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::sync::OwnedMutexGuard;
use tokio::task::JoinSet;

/// See the module.
pub(crate) struct BulkReader {
    shared: Arc<Shared>,
    node: NodeId,
    peer: Arc<PeerState>,
    reader: FrameReader,
    flow: TrafficMeter,
    #[expect(dead_code, reason = "I1: holding it is its use")]
    read_guard: OwnedMutexGuard<()>,
}

/// Why reading stopped.
enum StopReason {
    /// It is to go on at the other place.
    Migrate,
    /// The connection is over.
    Closed,
    /// This side ends it, with a sentence.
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

    /// Reads until the connection ends; a sentence when this side ends it, and the way to say it.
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
            // If the owner's thread ends the reader goes with it, and the dialler comes again.
            let (back, stop) = task.join_next().await?.ok()?.ok()?;
            self = back.migrate().ok()?;
            match stop {
                StopReason::Migrate => (),
                StopReason::Closed => return None,
                StopReason::Rejected(reason) => return Some((self.reader, reason)),
            }
        }
    }

    /// Reads on the owner's thread.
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
                Ok((Header::Data(kind), bytes)) => {
                    self.peer.received_bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
                    self.shared.record_activity(self.node, &self.peer);
                    self.flow.record_read(bytes.len());
                    // The owner has to let go of enough others first. The budget is never closed.
                    let Some(permit) = self.peer.bulk.acquire(bytes.len()).await else { return StopReason::Closed };
                    self.shared.emit(PeerEvent::Frame { from: self.node, kind, bytes, permit });
                }
                Ok((Header::Rejected, body)) => {
                    // The dialler left with a sentence: this node's log has it too.
                    tracing::warn!(node = self.node.0, reason = rejection_reason(&body), "peer: node left");
                    return StopReason::Closed;
                }
                Ok(_) => return StopReason::Rejected("only frames belong on bulk".to_owned()),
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
