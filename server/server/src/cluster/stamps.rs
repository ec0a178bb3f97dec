//! Stamps: a counter that a running node increments periodically and at shutdown, in the metadata and in `node.json`.
//!
//! A copy of a data directory lacks the writes acknowledged after it was made. The incarnation reveals a copy from before the
//! last start; the stamp reveals a copy from the last incarnation, if it predates the last stamp. Each stamp also saves the
//! members' addresses for the next start.
//!
//! **Out of scope**  The comparison (`node_identity`).

use super::startup::{AddressBook, ClusterStartup};
use crate::node_identity::NodeIdentity;
use crate::state_file::is_transient;
use crate::{stop, task};
use base::NodeId;
use bytes::Bytes;
use meta::MetaHandle;
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use std::path::Path;
use std::time::Duration;
use tenancy::keys;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};

/// Each stamp costs three small local fsyncs and one metadata log entry.
const STAMP_INTERVAL: Duration = Duration::from_secs(10);
/// Without a majority, as when the whole region stops, the last stamp is given up.
const LAST_STAMP_WAIT_MAX: Duration = Duration::from_secs(1);

/// Reads a node's stamp record from the metadata.
pub(super) async fn fetch(meta: &MetaHandle, node: NodeId) -> MetaResponse {
    meta.request(MetaRequest::Get { key: keys::stamp_key(node) }).await
}

/// Parses a stamp record.
pub(super) fn parse(held: &Versioned) -> u64 {
    std::str::from_utf8(&held.value).ok().and_then(|text| text.parse().ok()).unwrap_or_default()
}

/// The task that writes stamps.
#[derive(Debug)]
pub(crate) struct Stamps {
    /// Requests a stamp; the enclosed sender is dropped after the attempt.
    requests: mpsc::Sender<oneshot::Sender<()>>,
}

impl Stamps {
    pub(crate) fn start(meta: &MetaHandle, data: &Path, startup: &ClusterStartup, pool: &Handle) -> Self {
        let meta = meta.clone();
        let data = data.to_owned();
        let address_book = startup.address_book.clone();
        let mut identity = startup.membership.identity.clone();
        let (requests, mut requested) = mpsc::channel(1);
        task::spawn(pool, "stamps", async move {
            let mut ticks = tokio::time::interval(STAMP_INTERVAL);
            ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
            loop {
                let _waiter = tokio::select! {
                    _ = ticks.tick() => None,
                    Some(waiter) = requested.recv() => Some(waiter),
                };
                write(&meta, &data, &address_book, &mut identity).await;
            }
        });
        Self { requests }
    }

    /// Writes a stamp after the node's last acknowledgement, which makes every copy taken while it ran stale.
    pub(crate) async fn finish(self) {
        let (waiter, done) = oneshot::channel();
        if self.requests.try_send(waiter).is_ok() {
            let _ = tokio::time::timeout(LAST_STAMP_WAIT_MAX, done).await;
        }
    }
}

async fn write(meta: &MetaHandle, data: &Path, address_book: &AddressBook, identity: &mut NodeIdentity) {
    let node = address_book.own();
    let MetaResponse::Value(found) = fetch(meta, node).await else { return };
    let next = identity.next_stamp(found.as_ref().map_or(0, parse));
    identity.members = address_book.addresses();
    match tokio::task::block_in_place(|| identity.store(data)) {
        Ok(()) => (),
        // The file is unchanged, and the metadata was not written.
        Err(error) if is_transient(&error) => {
            tracing::warn!(
                "no room for a stamp in node.json: {}; stale copies of this disk cannot be detected meanwhile",
                files::explain(&error)
            );
            return;
        }
        Err(error) => stop::storage_failed("node.json", &error),
    }
    let key = keys::stamp_key(node);
    let compare = Compare::unchanged(key.clone(), found.map(|found| found.version));
    let writes = vec![Write::Put { key, value: Bytes::from(next.to_string()) }];
    // The next round reads the outcome.
    let _ = meta.request(MetaRequest::Txn { compare: vec![compare], writes }).await;
}
