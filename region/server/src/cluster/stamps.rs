//! Stamps: a counter that a running node increments periodically in the metadata and in `node.json`.
//!
//! A copy of a data directory lacks the writes acknowledged after it was made. The incarnation reveals a copy from before the
//! last start; the stamp reveals a copy from the last incarnation, if it is more than two stamps old. Each stamp also saves the
//! members' addresses for the next start.
//!
//! **Out of scope**  The comparison (`node_identity`).

use super::startup::AddressBook;
use crate::node_identity::NodeIdentity;
use crate::state_file::is_transient;
use crate::stop;
use base::NodeId;
use bytes::Bytes;
use meta::MetaHandle;
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use std::path::PathBuf;
use std::time::Duration;
use tenancy::keys;

/// Each stamp costs three small local fsyncs and one metadata log entry.
const STAMP_INTERVAL: Duration = Duration::from_secs(10);

/// Reads a node's stamp record from the metadata.
pub(super) async fn fetch(meta: &MetaHandle, node: NodeId) -> MetaResponse {
    meta.request(MetaRequest::Get { key: keys::stamp_key(node) }).await
}

/// Parses a stamp record.
pub(super) fn parse(held: &Versioned) -> u64 {
    std::str::from_utf8(&held.value).ok().and_then(|text| text.parse().ok()).unwrap_or_default()
}

/// Writes stamps until the process exits.
pub(crate) async fn run(meta: MetaHandle, data: PathBuf, address_book: AddressBook, mut identity: NodeIdentity) {
    let node = address_book.own();
    let mut ticks = tokio::time::interval(STAMP_INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let MetaResponse::Value(found) = fetch(&meta, node).await else { continue };
        let next = identity.next_stamp(found.as_ref().map_or(0, parse));
        identity.members = address_book.addresses();
        match tokio::task::block_in_place(|| identity.store(&data)) {
            Ok(()) => (),
            // The file is unchanged, and the metadata was not written.
            Err(error) if is_transient(&error) => {
                tracing::warn!(
                    "no room for a stamp in node.json: {}; stale copies of this disk cannot be detected meanwhile",
                    files::explain(&error)
                );
                continue;
            }
            Err(error) => stop::storage_failed("node.json", &error),
        }
        let key = keys::stamp_key(node);
        let compare = match found {
            Some(found) => Compare::Version { key: key.clone(), version: found.version },
            None => Compare::Absent { key: key.clone() },
        };
        let writes = vec![Write::Put { key, value: Bytes::from(next.to_string()) }];
        // The next round reads the outcome.
        let _ = meta.request(MetaRequest::Txn { compare: vec![compare], writes }).await;
    }
}
