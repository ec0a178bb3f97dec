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
    let mut secrets = Vec::new();
    for _ in 0..config.resources().shards {
        let authenticator = config.authenticator()?;
        let keyring = crate::master_key::keyring(config)?;
        secrets.push((authenticator, keyring));
    }
    Ok(secrets)
}

/// Returns the broker of each shard, and the tenants' memory accounts, which all of them share.
pub(super) fn brokers(
    config: &ServerConfig,
    options: &BrokerOptions,
    secrets: Secrets,
    internal_key: Option<&InternalKey>,
    name_detected: bool,
    seed: u64,
) -> (Vec<Broker>, Accounts) {
    let accounts = Accounts::with_limits(config.resources().memory_limit_bytes, config.limits);
    let mut brokers = Vec::new();
    for (index, (mut authenticator, keyring)) in secrets.into_iter().enumerate() {
        if let Authenticator::On(providers) = &mut authenticator {
            providers.internal = internal_key.cloned();
        }
        let defaults = BrokerDefaults { max_message_bytes: config.message_bytes_max, ..config.topics.clone() };

        let mut core = BrokerContext::new(options.for_shard(index), defaults, authenticator, config.authorization());
        core.proxies = config.auth.proxies.clone();
        core.keyring = keyring;
        core.accounts = accounts.clone();
        core.user_logins = user_logins(config);
        core.keep_client_address = name_detected && !options.shared;

        let rng = Rng::new(seed).fork(&format!("broker {index}"));
        brokers.push(Broker::new(core, rng));
    }
    (brokers, accounts)
}

/// `None` if users cannot log in with their secrets.
fn user_logins(config: &ServerConfig) -> Option<UserLogins> {
    if !config.accepts_user_secrets() {
        return None;
    }
    let seed = ring::rand::generate(&ring::rand::SystemRandom::new()).ok()?;
    Some(UserLogins::new(seed.expose()))
}

/// Returns each shard with its initial effects. Shard 0 gets the bookie.
pub(super) fn nodes(
    config: &ServerConfig,
    now: Now,
    brokers: Vec<Broker>,
    bookie: DiskSet,
    storage: &Storage,
) -> Vec<(Node, Vec<Output>)> {
    let options = AdminOptions { owner: ADMIN_OWNER, metrics: config.auth.metrics_access(storage.has_private_metrics) };
    if config.auth.authentication_enabled && options.metrics == MetricsAccess::Open {
        tracing::warn!(
            "/metrics needs no credentials and names all tenants' topics: set authenticate_metrics_endpoint"
        );
    }

    let mut bookie = Some(bookie);
    let mut nodes = Vec::new();
    for broker in brokers {
        let id = broker.core().options.node;
        let admin = AdminApi::new(options.clone());
        let mut outputs = Vec::new();
        let mut node = match bookie.take() {
            Some(bookie) => Node::new(now, id, broker, bookie, admin, &storage.ledgers, &mut outputs),
            None => Node::new_shard(broker, admin),
        };
        set_cluster_options(&mut node, config);
        nodes.push((node, outputs));
    }
    nodes
}

#[derive(Debug)]
pub(super) struct ShardThreads(Vec<JoinHandle<()>>);

impl ShardThreads {
    /// Starts a thread for each shard, whose runtime can also serve connections. Shard 0 gets the disks.
    pub(super) fn spawn(
        nodes: Vec<(Node, Vec<Output>)>,
        inputs: Vec<mpsc::Receiver<ShardInput>>,
        executors: &Executors,
        disks: Disks,
        metrics: &ServerMetrics,
    ) -> Result<(Self, Vec<ConnContext>), BootError> {
        debug_assert_eq!(nodes.len(), inputs.len(), "every shard has one input channel");
        let mut threads = Vec::new();
        let mut contexts = Vec::new();
        let mut disks = Some(disks);

        let parts = nodes.into_iter().zip(inputs).zip(Siblings::connect(&executors.shards));
        for (index, (((node, outputs), inputs), siblings)) in parts.enumerate() {
            let message_bytes_max = node.broker().core().options.message_bytes_max;
            let shard = Shard::new(node, outputs, executors.clone(), disks.take(), siblings, metrics.add_shard());
            let runtime = Builder::new_current_thread().enable_all().build().map_err(io_error("start a shard"))?;
            contexts.push(ConnContext {
                node: executors.shards.all()[index].clone(),
                thread: runtime.handle().clone(),
                load: shard.load(),
                message_bytes_max,
            });

            // Linux shows 15 characters.
            let name = if index == 0 { "meridian-node".to_owned() } else { format!("meridian-sh{index}") };
            let thread = std::thread::Builder::new().name(name).spawn(move || {
                let disks = runtime.block_on(run(Box::new(shard), inputs));
                drop(runtime);
                if let Some(disks) = disks {
                    disks.close();
                }
            });
            threads.push(thread.map_err(io_error("start a shard"))?);
        }
        Ok((Self(threads), contexts))
    }

    /// Waits until the shards have stopped and the message log is closed.
    pub(super) fn join(self) {
        for thread in self.0 {
            // A panic aborts the process.
            let _ = thread.join();
        }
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
