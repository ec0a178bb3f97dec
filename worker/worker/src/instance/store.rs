//! An instance's access to the state topic.
//!
//! **Invariants**
//! - I1  a session starts with everything that earlier sessions of its instance have committed or will commit.

use super::Instance;
use crate::catalog::put;
use crate::follower::{Follower, RowWriter};
use crate::region::unless_missing;
use client::error::ClientError;
use client::pulsar::Client;
use client::task::lock;
use functions::catalog::REGIONS;
use functions::name::SystemTopic;
use functions::state::State;
use std::sync::Arc;

const ROWS_PER_COPY: usize = 1000;

pub(super) struct Store {
    pub follower: Arc<Follower>,
    pub writer: RowWriter,
}

impl Store {
    pub(super) async fn exists(instance: &Instance) -> Result<bool, ClientError> {
        let topic = SystemTopic::state(&instance.function.name.namespace, &instance.function.record.id);
        let path = format!("/admin/v2/persistent/{topic}/properties");
        Ok(unless_missing(instance.worker.region.call("GET", &path, None).await)?.is_some())
    }

    /// The inner error is a refusal, as at a quota.
    pub(super) async fn create(instance: &Instance) -> Result<Result<(), String>, ClientError> {
        let topic = SystemTopic::state(&instance.function.name.namespace, &instance.function.record.id);
        match instance.worker.region.create_topic(&topic).await {
            Err(error) if !matches!(error.status, 403 | 412) => Err(error.into()),
            result => Ok(result.map_err(|error| error.reason)),
        }
    }

    pub(super) async fn open(instance: &Instance, client: &Client) -> Result<(Self, State), ClientError> {
        let topic = SystemTopic::state(&instance.function.name.namespace, &instance.function.record.id);
        instance.worker.region.create_topic(&topic).await?;
        let limit = instance.spec().limits.memory_bytes;
        // Instances reach the limit concurrently, and each has its own windows.
        let hard_limit = limit * (1 + u64::from(instance.spec().parallelism)) + (64 << 20);
        let follower = Arc::new(Follower::open(client, &topic, String::new(), hard_limit).await?);
        *lock(&instance.stats.state) = Arc::downgrade(&follower);
        follower.catch_up().await?;
        send_to_new_regions(instance, client, &topic, &follower).await?;
        let name = writer_name(instance, instance.index);
        // I1: the name excludes the previous session, and this row arrives only when that session's transaction has ended.
        let mut writer = RowWriter::open(client, &topic, Some(&name)).await?;
        writer.write(vec![put(REGIONS.to_owned(), &instance.regions)], &follower).await?;

        let state = State::new(follower.rows.clone(), name, limit);
        Ok((Self { follower, writer }, state))
    }
}

fn writer_name(instance: &Instance, index: u32) -> String {
    format!("{}/{index}", instance.worker.region.view().region)
}

/// Replication sends a new region only the messages that are not compacted yet. The first instance that gets the locks of all
/// therefore publishes the rows again.
async fn send_to_new_regions(
    instance: &Instance,
    client: &Client,
    topic: &SystemTopic,
    follower: &Follower,
) -> Result<(), ClientError> {
    let sent: Option<Vec<String>> = follower.rows.lock().get(REGIONS).and_then(|row| serde_json::from_slice(row).ok());
    let Some(sent) =
        sent.filter(|sent| instance.regions.len() > 1 && !instance.regions.iter().all(|one| sent.contains(one)))
    else {
        return Ok(());
    };
    let mut writers = Vec::new();
    for index in 0..instance.spec().parallelism {
        writers.push(RowWriter::open(client, topic, Some(&writer_name(instance, index))).await?);
    }
    writers[0].write(vec![put(REGIONS.to_owned(), &sent)], follower).await?;
    let rows = follower.rows.lock().snapshot();
    for rows in rows.chunks(ROWS_PER_COPY) {
        writers[0].write(rows.to_vec(), follower).await?;
    }
    writers[0].write(vec![put(REGIONS.to_owned(), &instance.regions)], follower).await
}
