//! Builds the state machines of each shard, and starts the shards' threads.

use super::options::set_cluster_options;
use super::storage::Storage;
use crate::boot_error::{BootError, io_error};
use crate::config::{ConfigError, ServerConfig};
use crate::conn::ConnContext;
use crate::disks::Disks;
use crate::metrics::ServerMetrics;
use crate::node_handle::ShardInput;
use crate::shard::{Executors, Shard, Siblings};
use admin::{AdminApi, AdminOptions, MetricsAccess};
use auth::{Authenticator, InternalKey};
use base::{Now, Rng};
use bookie::DiskSet;
use broker::Broker;
use context::keyring::Keyring;
use context::logins::UserLogins;
use context::{BrokerContext, BrokerOptions};
use node::{ADMIN_OWNER, Node, Output};
use std::thread::JoinHandle;
use tenancy::BrokerDefaults;
use tenancy::accounts::Accounts;
use tokio::runtime::Builder;
use tokio::sync::mpsc;

/// How often a shard's thread yields to its connections after the shard has stopped.
const SHUTDOWN_YIELDS: u32 = 64;

/// One for each shard. Keyrings must not share a seed, from which they derive keys and nonces.
pub(super) type Secrets = Vec<(Authenticator, Keyring)>;

pub(super) fn load_secrets(config: &ServerConfig) -> Result<Secrets, ConfigError> {
    (0..config.resources().shards).map(|_| Ok((config.authenticator()?, crate::master_key::keyring(config)?))).collect()
}

pub(super) fn brokers(
    config: &ServerConfig,
    options: &BrokerOptions,
    (secrets, internal_key): (Secrets, Option<&InternalKey>),
    name_detected: bool,
    seed: u64,
) -> (Vec<Broker>, Accounts) {
    let accounts = Accounts::new(config.resources().memory_limit_bytes);
    let build = |(index, (mut authenticator, keyring))| {
        if let Authenticator::On(providers) = &mut authenticator {
            providers.internal = internal_key.cloned();
        }
        let defaults = BrokerDefaults { max_message_bytes: config.message_bytes_max, ..config.topics.clone() };
        let mut core = BrokerContext::new(options.for_shard(index), defaults, authenticator, config.authorization());
        core.proxies = config.auth.proxies.clone();
        core.keyring = keyring;
        core.accounts = accounts.clone();
        let user_seed =
            ring::rand::generate(&ring::rand::SystemRandom::new()).ok().filter(|_| config.accepts_user_secrets());
        core.user_logins = user_seed.map(|seed| UserLogins::new(seed.expose()));
        core.keep_client_address = name_detected && !options.shared;
        Broker::new(core, Rng::new(seed).fork(&format!("broker {index}")))
    };
    (secrets.into_iter().enumerate().map(build).collect(), accounts)
}

/// Returns each shard with its initial effects. Shard 0 gets the bookie.
pub(super) fn nodes(
    config: &ServerConfig,
    now: Now,
    brokers: Vec<Broker>,
    bookie: DiskSet,
    storage: &Storage,
) -> Vec<(Node, Vec<Output>)> {
    let ledgers = &storage.ledgers;
    let mut bookie = Some(bookie);
    let options = AdminOptions { owner: ADMIN_OWNER, metrics: config.auth.metrics_access(storage.has_private_metrics) };
    if config.auth.authentication_enabled && options.metrics == MetricsAccess::Open {
        tracing::warn!(
            "/metrics needs no credentials and names all tenants' topics: set authenticate_metrics_endpoint"
        );
    }
    let build = |broker: Broker| {
        let admin = AdminApi::new(options.clone());
        let mut first = Vec::new();
        let mut node = match bookie.take() {
            Some(bookie) => Node::new(now, broker.core().options.node, broker, bookie, admin, ledgers, &mut first),
            None => Node::new_shard(broker, admin),
        };
        set_cluster_options(&mut node, config);
        (node, first)
    };
    brokers.into_iter().map(build).collect()
}

#[derive(Debug)]
pub(super) struct ShardThreads(Vec<JoinHandle<()>>);

impl ShardThreads {
    /// Starts a thread for each shard, whose runtime can also serve connections.
    pub(super) fn spawn(
        nodes: Vec<(Node, Vec<Output>)>,
        inputs: Vec<mpsc::Receiver<ShardInput>>,
        executors: &Executors,
        device: Disks,
        metrics: &ServerMetrics,
    ) -> Result<(Self, Vec<ConnContext>), BootError> {
        let mut threads = Vec::new();
        let mut contexts = Vec::new();
        let mut device = Some(device);
        let parts = nodes.into_iter().zip(inputs).zip(Siblings::connect(&executors.shards));
        for (index, (((node, first), inputs), siblings)) in parts.enumerate() {
            let message_bytes_max = node.broker().core().options.message_bytes_max;
            let shard = Shard::new(node, first, executors.clone(), device.take(), siblings, metrics.add_shard());
            let runtime = Builder::new_current_thread().enable_all().build().map_err(io_error("start a shard"))?;
            let node = executors.shards.all()[index].clone();
            let thread = runtime.handle().clone();
            contexts.push(ConnContext { node, thread, load: shard.load(), message_bytes_max });
            // Linux shows 15 characters.
            let name = if index == 0 { "meridian-node".to_owned() } else { format!("meridian-sh{index}") };
            let thread = std::thread::Builder::new().name(name).spawn(move || {
                if let Some(device) = runtime.block_on(run(Box::new(shard), inputs)) {
                    drop(runtime);
                    device.close();
                }
            });
            threads.push(thread.map_err(io_error("start a shard"))?);
        }
        Ok((Self(threads), contexts))
    }

    /// Waits until the shards have stopped and the message log is closed.
    pub(super) fn join(self) {
        // A panic aborts the process.
        self.0.into_iter().for_each(|thread| drop(thread.join()));
    }
}

async fn run(shard: Box<Shard>, inputs: mpsc::Receiver<ShardInput>) -> Option<Disks> {
    let device = Box::pin(shard.run(inputs)).await;
    // Let the connections served here move back to the pool with their unsent data.
    for _ in 0..SHUTDOWN_YIELDS {
        tokio::task::yield_now().await;
    }
    device
}
