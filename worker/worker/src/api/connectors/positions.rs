//! Shows, sets and resets the positions of a source.

use crate::api::http::{Reply, Request, Response};
use crate::catalog::Catalog;
use crate::error::ApiError;
use crate::follower::{Follower, RowWriter};
use crate::source_cleanup::clean_up;
use crate::worker::Worker;
use client::error::ClientError;
use connectors::framework::Positions;
use functions::catalog::Function;
use functions::name::SystemTopic;
use functions::positions::{self, COMMITTED, REPLICATED};
use std::collections::BTreeMap;
use wire::pulsar::ServerError;

/// Of the positions that a request may add to.
const STORED_BYTES_MAX: u64 = 32 << 20;

async fn follow(catalog: &Catalog, source: &Function) -> Result<Follower, ClientError> {
    let topic = SystemTopic::state(&source.name.namespace, &source.record.id);
    let bytes_max = 2 * (source.spec.limits.memory_bytes + STORED_BYTES_MAX);
    let follower = Follower::open(&catalog.client, &topic, String::new(), bytes_max).await?;
    follower.catch_up().await.map(|()| follower)
}

pub(super) async fn show(catalog: &Catalog, source: &Function) -> Reply {
    Ok(Response::json(&match follow(catalog, source).await {
        Err(error) if error.is(ServerError::TopicNotFound) => Positions::new(),
        follower => positions::read(&follower?.rows.lock(), COMMITTED),
    }))
}

pub(super) async fn change(worker: &Worker, request: &Request, catalog: &Catalog, source: &Function) -> Reply {
    let region = &worker.region;
    let name = &source.name;
    // The lock keeps the source from being started.
    let _lock = catalog.lock(region).await?;
    if !catalog.function(name).is_some_and(|current| current.record.id == source.record.id && current.is_stopped()) {
        return Err(ApiError::new(409, format!("source {name} is not stopped; stop it to change its positions")));
    }
    let topic = SystemTopic::state(&name.namespace, &source.record.id);
    region.create_topic(&topic).await?;
    let follower = follow(catalog, source).await?;
    let mut writer = RowWriter::open(&catalog.client, &topic, None).await?;
    // This write also waits for the source's last transaction.
    let changes = region.position_writer(&name.namespace).take_over(&follower.rows.lock());
    writer.write(changes, &follower).await?;
    let mut warnings = Vec::new();
    let mut wanted = BTreeMap::<String, Option<String>>::new();
    if request.method == "DELETE" {
        warnings.extend(clean_up(worker, source).await.err());
        for prefix in [COMMITTED, REPLICATED] {
            wanted.extend(positions::read(&follower.rows.lock(), prefix).into_keys().map(|key| (key, None)));
        }
    } else if follower.rows.lock().bytes() > STORED_BYTES_MAX {
        return Err(ApiError::new(412, format!("source {name} has more than 32 MiB of positions; reset them")));
    } else {
        wanted = request.json()?;
    }
    let mut changes = Vec::new();
    for (key, value) in wanted {
        positions::check(&key, value.as_deref()).map_err(ApiError::invalid)?;
        changes.extend([COMMITTED, REPLICATED].map(|prefix| positions::row(prefix, &key, value.as_deref())));
    }
    writer.write(changes, &follower).await?;
    Ok(Response { warnings, ..Response::done() })
}
