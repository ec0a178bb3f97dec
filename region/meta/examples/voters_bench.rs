//! Measures three voters in one process on this disk: creates per second against raw fdatasync per second of the same
//! run, at the leader and at a follower, and how long the region is without a leader when it is lost.
//!
//! `cargo run --release -p meta --example voters_bench [DIR]`

#![expect(clippy::print_stdout, reason = "the output is the purpose")]
#![expect(clippy::disallowed_methods, reason = "it measures time")]

use anyhow::{Context, Result, ensure};
use base::NodeId;
use bytes::Bytes;
use meta::{
    MemberChange, MetaHandle, MetaOptions, MetaStore, PeerError, PeerFuture, PeerRequest, PeerTransport, Start,
};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// As in the server.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const SYNCS: u32 = 2_000;
/// Total creates, and how many are in flight at a time.
const RUNS: [(u32, u32); 4] = [(300, 1), (20_000, 64), (100_000, 1_024), (400_000, 16_384)];
const VALUE: &[u8] = &[7; 200];

/// Hands requests over in memory: what is measured is the store.
#[derive(Default)]
struct Memory(Mutex<BTreeMap<NodeId, MetaHandle>>);

impl PeerTransport for Memory {
    fn exchange(&self, to: NodeId, request: PeerRequest) -> PeerFuture<'_> {
        let node = self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&to).cloned();
        Box::pin(async move {
            match node {
                Some(node) => node.handle_peer_request(request).await,
                None => Err(PeerError::not_sent(to, "it was stopped")),
            }
        })
    }
}

#[tokio::main(worker_threads = 2)]
async fn main() -> Result<()> {
    let dir = std::env::args().nth(1).map_or_else(std::env::temp_dir, PathBuf::from).join("voters-bench");
    if dir.exists() {
        std::fs::remove_dir_all(&dir)?;
    }
    std::fs::create_dir_all(&dir)?;
    let memory = Arc::new(Memory::default());
    let mut stores = open_three(&dir, &memory).await?;
    let leader = stores[0].handle();
    let follower = stores[1].handle();
    ensure!(leader.status().is_leader, "the seed node lost its leadership while nothing happened");

    for (who, handle) in [("leader", &leader), ("follower", &follower)] {
        for (count, in_flight) in RUNS {
            let batches = leader.metrics().batches_total;
            let mut raw = raw_syncs(&dir)?;
            let creates = creates(handle, who, count, in_flight).await?;
            raw = f64::midpoint(raw, raw_syncs(&dir)?);
            let per_entry = f64::from(count) / (leader.metrics().batches_total - batches) as f64;
            println!(
                "{who:<9} {in_flight:>6} in flight {creates:>8.0}/s  {:>5.1} per raw sync ({raw:.0}/s)  {per_entry:.0} per entry",
                creates / raw
            );
        }
    }
    failover(&memory, &mut stores).await?;
    for store in stores {
        store.close().await;
    }
    std::fs::remove_dir_all(&dir)?;
    Ok(())
}

async fn open_three(dir: &Path, memory: &Arc<Memory>) -> Result<Vec<MetaStore>> {
    let mut stores = Vec::new();
    for node in (1..=3).map(NodeId) {
        let start = if node == NodeId(1) { Start::Bootstrap } else { Start::Join };
        let transport: Arc<dyn PeerTransport> = Arc::<Memory>::clone(memory);
        let options = MetaOptions { start, transport: Some(transport), ..MetaOptions::single(node) };
        let store = MetaStore::open(&dir.join(node.to_string()), options, |cause| panic!("{cause}")).await?;
        memory.0.lock().unwrap_or_else(PoisonError::into_inner).insert(node, store.handle());
        stores.push(store);
        if node != NodeId(1) {
            let seed = stores[0].handle();
            seed.change_members(MemberChange::AddLearner(node)).await?;
            seed.change_members(MemberChange::Promote(node)).await?;
        }
    }
    Ok(stores)
}

/// `pwrite` and `fdatasync` per second on a file preallocated like the WAL.
fn raw_syncs(dir: &Path) -> Result<f64> {
    let file = File::create(dir.join("raw"))?;
    file.write_all_at(&vec![0; 512 * SYNCS as usize], 0)?;
    file.sync_all()?;
    let start = Instant::now();
    for index in 0..SYNCS {
        file.write_all_at(&[1; 512], u64::from(index) * 512)?;
        file.sync_data()?;
    }
    Ok(f64::from(SYNCS) / start.elapsed().as_secs_f64())
}

async fn creates(handle: &MetaHandle, who: &str, count: u32, lanes: u32) -> Result<f64> {
    let start = Instant::now();
    let mut tasks = JoinSet::new();
    for lane in 0..lanes {
        let handle = handle.clone();
        let prefix = format!("/{who}/{lanes}");
        tasks.spawn(async move {
            for index in (lane..count).step_by(lanes as usize) {
                create(&handle, format!("{prefix}/{index}")).await?;
            }
            anyhow::Ok(())
        });
    }
    while let Some(done) = tasks.join_next().await {
        done??;
    }
    Ok(f64::from(count) / start.elapsed().as_secs_f64())
}

async fn create(handle: &MetaHandle, key: String) -> Result<()> {
    let compare = vec![Compare::Absent { key: key.clone() }];
    let writes = vec![Write::Put { key, value: Bytes::from_static(VALUE) }];
    let response = handle.request(MetaRequest::Txn { compare, writes }).await;
    ensure!(matches!(response, MetaResponse::Committed { .. }), "{response:?}");
    Ok(())
}

/// Stops the leader and measures the write that meets the election.
async fn failover(memory: &Arc<Memory>, stores: &mut Vec<MetaStore>) -> Result<()> {
    let leads = stores.iter().position(|store| store.handle().status().is_leader).context("no node is the leader")?;
    let leader = stores.remove(leads);
    let node = leader.handle().status().node;
    memory.0.lock().unwrap_or_else(PoisonError::into_inner).remove(&node);
    let start = Instant::now();
    leader.close().await;
    create(&stores[0].handle(), "/failover".to_owned()).await?;
    let gap: Duration = start.elapsed();
    println!("first write after a lost leader  {:>9.0} ms", gap.as_secs_f64() * 1e3);
    Ok(())
}
