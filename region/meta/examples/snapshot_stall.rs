//! Benchmark of how long a snapshot stalls the Raft thread, which sends the heartbeats.
//!
//! `cargo run --release -p meta --example snapshot_stall -- [TOPICS]`: fills a store with that many topic records (100,000), then
//! repeatedly probes the thread with a request that needs no disk: while idle, and while snapshots are built.

use base::NodeId;
use bytes::Bytes;
use meta::{MemberChange, MetaHandle, MetaOptions, MetaStore};
use meta_api::{MetaRequest, MetaResponse, Write};
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

const RECORD_BYTES: usize = 300;
const TOPICS_AT_ONCE: usize = 1000;
/// Bytes of one write that makes the log grow.
const FILLER_BYTES: usize = 64 << 10;

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let topics = std::env::args().nth(1).map_or(Ok(100_000), |topics| topics.parse())?;
    let dir = tempfile::tempdir()?;
    let fatal = |cause| panic!("the store failed: {cause}");
    let store = MetaStore::open(dir.path(), MetaOptions::single(NodeId(1)), fatal).await?;
    let handle = store.handle();
    for first in (0..topics).step_by(TOPICS_AT_ONCE) {
        let keys = (first..topics.min(first + TOPICS_AT_ONCE)).map(|topic| format!("/topics/tenant/ns/{topic:08}"));
        put(&handle, keys, RECORD_BYTES).await?;
    }
    let mut quiet = Vec::new();
    while quiet.len() < 5000 {
        quiet.push(probe(&handle).await?);
    }
    report("quiet", quiet);
    let mut busy = Vec::new();
    let mut made = 0;
    let mut last = written_at(dir.path());
    while made < 3 {
        put(&handle, std::iter::once("/filler".to_owned()), FILLER_BYTES).await?;
        for _ in 0..20 {
            busy.push(probe(&handle).await?);
        }
        let now = written_at(dir.path());
        made += u32::from(now != last);
        last = now;
    }
    report("with 3 snapshots", busy);
    store.close().await;
    Ok(())
}

async fn put(handle: &MetaHandle, keys: impl Iterator<Item = String>, bytes: usize) -> anyhow::Result<()> {
    let value = Bytes::from(vec![b'r'; bytes]);
    let writes = keys.map(|key| Write::Put { key, value: value.clone() }).collect();
    let response = handle.request(MetaRequest::Txn { compare: vec![], writes }).await;
    anyhow::ensure!(matches!(response, MetaResponse::Committed { .. }), "{response:?}");
    Ok(())
}

/// Node 1 is already a voter, so this request needs only the Raft thread.
#[expect(clippy::disallowed_methods, reason = "it measures")]
async fn probe(handle: &MetaHandle) -> anyhow::Result<Duration> {
    let asked = Instant::now();
    handle.change_members(MemberChange::Promote(NodeId(1))).await?;
    Ok(asked.elapsed())
}

fn written_at(dir: &Path) -> Option<SystemTime> {
    std::fs::metadata(dir.join("snapshot")).and_then(|file| file.modified()).ok()
}

#[expect(clippy::print_stdout, reason = "a person reads it")]
fn report(name: &str, mut took: Vec<Duration>) {
    took.sort_unstable();
    let at = |share: usize| took.get(took.len() * share / 1000).copied().unwrap_or_default();
    let longest = took.last().copied().unwrap_or_default();
    println!(
        "{name}: {} answers, p50 {:?}, p99 {:?}, p99.9 {:?}, longest {longest:?}",
        took.len(),
        at(500),
        at(990),
        at(999)
    );
}
