//! Opens the HTTP ports for `cluster recover` while the start waits for the region's majority.
//!
//! **Out of scope**  The requests (`http::waiting`).

use super::listeners::Listeners;
use crate::boot_error::{BootError, io_error};
use crate::clock::Clock;
use crate::cluster::handler::ClusterHandler;
use crate::config::ServerConfig;
use crate::http::waiting::{Authorizer, WaitingHandler};
use crate::issuers::IssuerClient;
use crate::task;
use admin::{AdminApi, AdminOptions};
use base::{RegionId, Rng};
use broker::Broker;
use context::{BrokerContext, BrokerOptions};
use net::tls::ServerTls;
use node::{ADMIN_OWNER, Node};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::task::JoinSet;

/// An ordinary start takes less, and its early clients wait to be accepted instead of getting an error.
const DELAY: Duration = Duration::from_secs(5);

/// Serves the ports until the result is dropped.
pub(super) fn serve(
    config: &ServerConfig,
    listeners: &Listeners,
    tls: Option<&ServerTls>,
    cluster: &Arc<ClusterHandler>,
    pool: &Handle,
) -> Result<JoinSet<()>, BootError> {
    let handler = Arc::new(WaitingHandler::new(Arc::clone(cluster), authorizer(config)?));
    let _runtime = pool.enter();
    let mut tasks = JoinSet::new();
    for listener in listeners.duplicate_http(config, tls, handler).map_err(io_error("serve the HTTP port"))? {
        let connections = pool.clone();
        task::spawn_in_set(&mut tasks, pool, "waiting-http", async move {
            tokio::time::sleep(DELAY).await;
            listener.run(connections).await;
        });
    }
    Ok(tasks)
}

fn authorizer(config: &ServerConfig) -> Result<Authorizer, BootError> {
    // It creates no ledger, so the region's number does not matter.
    let options = BrokerOptions::standard(config.region.clone(), RegionId(1));
    let mut core = BrokerContext::new(options, config.topics.clone(), config.authenticator()?, config.authorization());
    core.proxies = config.auth.proxies.clone();
    let admin = AdminApi::new(AdminOptions { owner: ADMIN_OWNER, metrics: config.auth.metrics_access(true) });
    let node = Node::new_shard(Broker::new(core, Rng::new(0)), admin);
    Ok(Authorizer { node, issuers: IssuerClient::of(config)?, clock: Clock::start() })
}
