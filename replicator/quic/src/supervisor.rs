//! Supervisor task: owns one task per peer and lane, and one per incoming handshake.
//!
//! Above `handshakes_before_retry` concurrent handshakes a client must first validate its address; above `handshakes_max` it is
//! refused. Nothing that a client sends is parsed before its certificate was checked. An authenticated connection goes to its
//! peer's task.

use crate::close::{CloseCode, close};
use crate::handshake::{Candidate, HandshakeError};
use crate::peer::PeerTask;
use crate::peers::PeerTable;
use crate::shared::{PeerSlot, Shared, Slots};
use crate::tie_break::{ConnectionKey, DialledBy};
use crate::{Peer, handshake, tls};
use base::RegionName;
use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use wire::region::Lane;

/// Authenticated connections that may wait for a peer's task.
const CANDIDATES_MAX: usize = 4;

struct PeerHandle {
    /// As in the last table that was applied.
    peer: Peer,
    slot: Arc<PeerSlot>,
    epoch: u64,
    /// Dropping it stops the peer's task.
    candidates: mpsc::Sender<Candidate>,
    task: JoinSet<()>,
}

impl PeerHandle {
    fn start(shared: &Arc<Shared>, peer: &Peer, lane: Lane, epoch: u64) -> Self {
        let slot = Arc::new(PeerSlot::new(peer, lane));
        let (candidates, queue) = mpsc::channel(CANDIDATES_MAX);
        let mut task = JoinSet::new();
        task.spawn(PeerTask::new(Arc::clone(shared), Arc::clone(&slot), queue).run());
        Self { peer: peer.clone(), slot, epoch, candidates, task }
    }

    /// Takes the peer's new settings. Returns false if they need a new task.
    fn update(&mut self, new: &Peer) -> bool {
        let old = std::mem::replace(&mut self.peer, new.clone());
        // A region that scales or adds a CA keeps its connection. A dropped CA may be the one that has authenticated it.
        let shares_address = new.urls == old.urls || new.urls.iter().any(|url| old.urls.contains(url));
        let keeps_connection = new.number == old.number && shares_address && new.trust.includes(&old.trust);
        *new == old || (keeps_connection && self.slot.is_connected())
    }

    async fn stop(mut self) {
        drop(self.candidates);
        self.task.join_next().await;
    }
}

pub(crate) struct Supervisor {
    shared: Arc<Shared>,
    slots: Slots,
    handles: BTreeMap<(RegionName, Lane), PeerHandle>,
    handshakes: JoinSet<Option<(RegionName, Candidate)>>,
}

impl Supervisor {
    pub(crate) fn new(shared: Arc<Shared>, slots: Slots) -> Self {
        Self { shared, slots, handles: BTreeMap::new(), handshakes: JoinSet::new() }
    }

    /// Runs until told to stop; then closes everything.
    pub(crate) async fn run(mut self, mut stop: oneshot::Receiver<()>) {
        let mut peers = self.shared.peers.clone();
        loop {
            tokio::select! {
                _ = &mut stop => break,
                changed = peers.changed() => match changed {
                    Ok(()) => {
                        let table = Arc::clone(&peers.borrow_and_update());
                        self.apply(&table).await;
                    }
                    Err(_) => break, // The handle is gone.
                },
                incoming = self.shared.endpoint.accept() => match incoming {
                    Some(incoming) => self.admit(incoming),
                    None => break,
                },
                Some(done) = self.handshakes.join_next() => {
                    if let Ok(Some((region, candidate))) = done {
                        self.hand_over(&region, candidate);
                    }
                }
            }
        }
        self.apply(&PeerTable::default()).await;
        self.handshakes.shutdown().await;
        self.shared.endpoint.close((CloseCode::Stopping as u32).into(), b"this region is stopping");
        self.shared.endpoint.wait_idle().await;
    }

    /// Ends the tasks of peers that are gone or changed, then starts those that are missing.
    async fn apply(&mut self, table: &PeerTable) {
        let leaves = |(region, lane): &(RegionName, Lane), entry: &mut PeerHandle| {
            !table.get(region).is_some_and(|peer| entry.update(peer)) || table.lanes().get(lane) != Some(&entry.epoch)
        };
        let leaving: Vec<PeerHandle> = self.handles.extract_if(.., leaves).map(|(_, entry)| entry).collect();
        for entry in leaving {
            entry.stop().await;
        }
        for peer in table.iter().filter(|peer| peer.region != self.shared.config.region) {
            for (&lane, &epoch) in table.lanes() {
                let start = || PeerHandle::start(&self.shared, peer, lane, epoch);
                self.handles.entry((peer.region.clone(), lane)).or_insert_with(start);
            }
        }
        let slots = self.handles.iter().map(|(key, entry)| (key.clone(), Arc::clone(&entry.slot))).collect();
        *self.slots.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(slots);
    }

    fn admit(&mut self, incoming: quinn::Incoming) {
        let limits = &self.shared.config.limits;
        let in_progress = self.handshakes.len();
        if in_progress >= limits.handshakes_max {
            return incoming.refuse();
        }
        if in_progress >= limits.handshakes_before_retry && incoming.may_retry() {
            // This fails only for a repeated retry; the client then tries again.
            let _ = incoming.retry();
            return;
        }
        let shared = Arc::clone(&self.shared);
        let timeout = limits.handshake_timeout;
        self.handshakes.spawn(async move {
            let address = incoming.remote_address();
            let reason = match tokio::time::timeout(timeout, accept_connection(&shared, incoming)).await {
                Ok(Ok(authenticated)) => return Some(authenticated),
                Ok(Err(reason)) => reason,
                Err(_) => "the handshake took too long".to_owned(),
            };
            tracing::warn!(%address, reason, "a connection from another region was refused");
            None
        });
    }

    fn hand_over(&mut self, region: &RegionName, candidate: Candidate) {
        let connection = candidate.connection.clone();
        let handle = self.handles.get(&(region.clone(), tls::lane(&connection)));
        let handed = handle.is_some_and(|entry| entry.candidates.try_send(candidate).is_ok());
        if !handed {
            close(&connection, CloseCode::Removed, "this node is not the gateway; list all nodes in replicatorUrl");
        }
    }
}

/// Runs the TLS and application handshakes of one incoming connection.
async fn accept_connection(shared: &Shared, incoming: quinn::Incoming) -> Result<(RegionName, Candidate), String> {
    let connection = incoming.await.map_err(|error| match error {
        quinn::ConnectionError::TransportError(e) => {
            format!(
                "its certificate does not belong to a peer of this region, or it is not a Meridian region: {}",
                e.reason
            )
        }
        other => other.to_string(),
    })?;
    let (hello, control_recv, leftover) = match handshake::receive(&connection).await {
        Ok(received) => received,
        Err(HandshakeError::Connection(error)) => return Err(error.to_string()),
        Err(HandshakeError::Protocol(reason)) => {
            close(&connection, CloseCode::WrongHello, &reason);
            return Err(reason);
        }
    };
    let table = Arc::clone(&shared.peers.borrow());
    if let Err(reason) = handshake::check(&hello, &connection, &table) {
        close(&connection, CloseCode::WrongHello, &reason);
        return Err(reason);
    }
    let key = ConnectionKey { dialled_by: DialledBy::Peer, peer_instance: hello.instance };
    let candidate = Candidate { connection, key, control_send: None, control_recv, leftover };
    Ok((hello.region, candidate))
}
