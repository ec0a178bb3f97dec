//! The playground's namespace with an automatic failover: sets it up, and watches which region serves it.

use super::node::{NodeSpec, WITNESS};
use super::world::World;
use base::{NamespaceName, RegionName};
use client::access::{Caller, ClientConfig};
use client::admin::api::ensure_success;
use client::exit::Failure;
use client::geo::auto_failover::Wanted;
use client::geo::protect::{self, Protection};
use client::geo::scope::Scope;
use client::geo::witness::voter_status;
use client::http::HttpClient;
use client::task::lock;
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;

pub(super) const NAMESPACE: &str = "acme/live";
pub(super) const KAFKA_TOPIC: &str = "kafka-probe";
const WANTED: Wanted = Wanted { timeout_ms: 5_000, max_loss_s: None };
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Does nothing without a witness, or if an earlier run has done it.
pub(super) async fn protect(world: &World, admin: &Caller) -> Result<(), Failure> {
    let Some(first) = world.specs().next().filter(|_| world.specs_of(WITNESS).next().is_some()) else { return Ok(()) };
    let config = ClientConfig::of_admin(&first.admin_url(), admin.clone())?;
    let http = HttpClient::new(config.web.clone(), admin.clone());
    let path = format!("/admin/v2/namespaces/{NAMESPACE}");
    let created = http.send("PUT", &path, Some(&json!({ "deduplicationEnabled": true }))).await?;
    if created.status == 409 {
        return Ok(());
    }
    ensure_success(created)?;
    ensure_success(
        http.send("POST", &format!("{path}/permissions/acme"), Some(&json!(["produce", "consume"]))).await?,
    )?;
    let topic = format!("/admin/v2/persistent/{NAMESPACE}/{KAFKA_TOPIC}/partitions");
    ensure_success(http.send("PUT", &topic, Some(&json!(1))).await?)?;
    let connected = async {
        for spec in world.specs() {
            let http = HttpClient::new(client::access::WebUrl::parse(&spec.admin_url())?, admin.clone());
            while !voter_status(&http).await.is_some_and(|status| status.witnesses.values().any(|link| link.is_up)) {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        Ok::<(), Failure>(())
    };
    tokio::time::timeout(Duration::from_secs(30), connected)
        .await
        .map_err(|_| Failure::refused("the regions do not reach the witness"))??;
    let standbys = world
        .regions()
        .iter()
        .skip(1)
        .map(|name| RegionName::parse(name))
        .collect::<Result<_, _>>()
        .map_err(Failure::config)?;
    let protection = Protection {
        primary: RegionName::parse(&first.region).map_err(Failure::config)?,
        standbys,
        auto_failover: Some(WANTED),
        converts: false,
        holds_late_messages: None,
        geo_durability: None,
    };
    let scope = Scope::Namespace(NamespaceName::parse(NAMESPACE).map_err(Failure::config)?);
    protect::protect(config, &[], &scope, &protection).await.map(drop)
}

/// Asks every node the probe that a load balancer would.
pub(super) async fn watch(world: Arc<World>) {
    let mut ticks = tokio::time::interval(POLL_INTERVAL);
    loop {
        ticks.tick().await;
        let mut serving = Vec::new();
        for spec in world.specs() {
            if !serving.contains(&spec.region) && serves(spec).await {
                serving.push(spec.region.clone());
            }
        }
        *lock(&world.serving) = Some(serving);
    }
}

async fn serves(spec: &NodeSpec) -> bool {
    let probe = async {
        HttpClient::anonymous(&spec.http_url())?.send("GET", &format!("/readyz/primary/{NAMESPACE}"), None).await
    };
    matches!(tokio::time::timeout(POLL_INTERVAL, probe).await, Ok(Ok(response)) if response.is_success())
}
