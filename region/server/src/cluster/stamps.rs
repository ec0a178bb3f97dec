//! Stamps: every few seconds a running node raises a number in the metadata and in `node.json`.
//!
//! **What**  A copy of a data folder lacks what was promised after it was made. From before the last start it is told by its
//! incarnation; from within the life that ended last, by its stamp, if it is older than two stamps. With each stamp the file
//! gets the addresses of the members, which the next start begins with.
//!
//! **Not here**  The comparison (`passport`).

use super::node_identity::NodeIdentity;
use super::startup::AddressBook;
use crate::stop;
use base::NodeId;
use bytes::Bytes;
use meta::MetaHandle;
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use std::io;
use std::path::PathBuf;
use std::time::Duration;
use tenancy::keys;

/// Between two stamps: three small syncs here and one entry of the metadata.
const STAMP_INTERVAL: Duration = Duration::from_secs(10);

/// What the metadata holds, as it answers.
pub(super) async fn fetch(meta: &MetaHandle, node: NodeId) -> MetaResponse {
    meta.request(MetaRequest::Get { key: keys::stamp_key(node) }).await
}

/// The number in it.
pub(super) fn parse(held: &Versioned) -> u64 {
    std::str::from_utf8(&held.value).ok().and_then(|text| text.parse().ok()).unwrap_or_default()
}

/// A full disk, or a want of descriptors, keeps a node from writing, not from serving.
fn is_transient(error: &io::Error) -> bool {
    files::is_full(error) || files::is_out_of_files(error)
}

/// Stamps until the process ends.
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
            // The file is as it was, and the metadata was not asked.
            Err(error) if is_transient(&error) => {
                tracing::warn!(
                    "no room for a stamp in node.json: {}; copies of this disk are not told from it meanwhile",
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
        // Whatever becomes of it, the next round sees.
        let _ = meta.request(MetaRequest::Txn { compare: vec![compare], writes }).await;
    }
}
