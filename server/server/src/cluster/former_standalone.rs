//! Gives more replicas to the ledgers that a standalone node wrote, when that node becomes the first founder of a cluster.
//!
//! This runs before another node can join or a topic can load, so no ledger has a writer. A crash repeats it. The auditor then
//! copies the entries.
//!
//! **Tests**  `chaos/live/python/operations/scale_up_from_one.py`.

use crate::boot_error::BootError;
use crate::config::ServerConfig;
use ledger::LedgerMetadata;
use meta::MetaHandle;
use meta_api::{MetaRequest, MetaResponse, Versioned, Write};
use tenancy::keys;

/// Ledgers per read, and so per transaction.
const PAGE: u32 = 512;

pub(super) async fn add_replica_slots(meta: &MetaHandle, config: &ServerConfig) -> Result<(), BootError> {
    let founders = u32::try_from(config.node.seed_nodes.len()).unwrap_or(u32::MAX);
    let replicas = config.topics.persistence_shared.bookkeeper_write_quorum.min(founders);
    let mut after = None;
    loop {
        let request = MetaRequest::Range { prefix: keys::LEDGERS.to_owned(), after, limit: PAGE };
        let (items, more) = match meta.request(request).await {
            MetaResponse::Range { items, more } => (items, more),
            other => return Err(failure(&other)),
        };
        let writes: Vec<Write> = items.iter().filter_map(|(key, stored)| rewrite(key, stored, replicas)).collect();
        if !writes.is_empty() {
            match meta.request(MetaRequest::Txn { compare: Vec::new(), writes }).await {
                MetaResponse::Committed { .. } => (),
                other => return Err(failure(&other)),
            }
        }
        if !more {
            return Ok(());
        }
        after = items.into_iter().next_back().map(|(key, _)| key);
    }
}

fn rewrite(key: &str, stored: &Versioned, replicas: u32) -> Option<Write> {
    let metadata: LedgerMetadata = serde_json::from_slice(&stored.value).ok()?;
    metadata.check().ok()?;
    let changed = metadata.with_more_replicas(replicas)?;
    let value = serde_json::to_vec(&changed.stored_form()).ok()?;
    Some(Write::Put { key: key.to_owned(), value: value.into() })
}

fn failure(response: &MetaResponse) -> BootError {
    BootError::Storage(format!("the ledgers of this standalone node cannot be given more replicas: {response:?}"))
}
