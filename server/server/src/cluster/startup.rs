//! Cluster startup: opens the peer endpoint, obtains a node id, waits for the metadata and registers the node.

use super::calls::{ClusterCall, encode};
use super::handler::{ClusterHandler, list_nodes};
use super::joining::Membership;
use super::recovery::RegionRecovery;
use super::transport::MetaTransport;
use super::{events, joining};
use crate::boot_error::BootError;
use crate::config::ServerConfig;
use crate::data_dir::DataDirState;
use crate::node_identity::IdentityMismatch;
use base::NodeId;
use membership::{NodeFaults, NodeRecord, NodeRole};
use meta::{MetaHandle, MetaOptions, MetaRole, Start};
use meta_api::{MetaRequest, MetaResponse};
use net::peer::{Hello, PeerConfig, PeerEndpoint};
use quic::Identity;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tenancy::keys;
use tokio::sync::mpsc;

/// Delay between attempts to discover members and reach the metadata.
const RETRY_DELAY: Duration = Duration::from_millis(200);
const CALL_TIMEOUT: Duration = Duration::from_secs(2);

/// The peer addresses that the endpoint dials: from the metadata, and before that from discovery.
#[derive(Clone)]
pub(crate) struct AddressBook {
    endpoint: Arc<PeerEndpoint>,
    own: NodeId,
    known: Arc<Mutex<BTreeMap<NodeId, String>>>,
}

impl AddressBook {
    fn new(endpoint: Arc<PeerEndpoint>, own: NodeId, known: BTreeMap<NodeId, String>) -> Self {
        let book = Self { endpoint, own, known: Arc::new(Mutex::new(BTreeMap::new())) };
        for (node, address) in known {
            book.set(node, Some(address));
        }
        book
    }

    /// Sets a node's address; `None` removes the node.
    pub(crate) fn set(&self, node: NodeId, address: Option<String>) {
        if node == self.own {
            return;
        }
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if known.get(&node) == address.as_ref() {
            return;
        }
        match address {
            Some(address) => known.insert(node, address),
            None => known.remove(&node),
        };
        self.endpoint.set_nodes(known.clone());
    }

    pub(crate) fn own(&self) -> NodeId {
        self.own
    }

    /// Rejects any disk that claims this node id with a different cookie.
    pub(crate) fn expect_cookie(&self, node: NodeId, cookie: u64) {
        self.endpoint.expect_cookie(node, cookie);
    }

    pub(crate) fn addresses(&self) -> BTreeMap<NodeId, String> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// This process's node id and incarnation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LocalNode {
    pub(crate) node: NodeId,
    pub(crate) incarnation: u64,
    /// Whether the region may have other nodes.
    pub(crate) shared: bool,
    pub(crate) role: NodeRole,
}

impl LocalNode {
    /// This node's id, if the region may have other nodes.
    pub(crate) fn peer_id(self) -> Option<NodeId> {
        self.shared.then_some(self.node)
    }
}

/// Cluster state of a process before its state machines start.
pub(crate) struct ClusterStartup {
    pub(crate) endpoint: Arc<PeerEndpoint>,
    /// By shard.
    pub(crate) events: Vec<mpsc::Receiver<events::DecodedEvent>>,
    pub(crate) active: events::ActivePeers,
    pub(crate) address_book: AddressBook,
    pub(crate) membership: Membership,
    pub(crate) handler: Arc<ClusterHandler>,
    /// Set once the metadata store is open.
    pub(crate) recovery: Option<Arc<RegionRecovery>>,
    hello: Hello,
}

impl ClusterStartup {
    /// Opens the endpoint and obtains a node id, waiting as long as necessary.
    ///
    /// # Errors
    /// [`BootError`] when the port is in use, the disk belongs to another region, or the configuration can never work.
    pub(crate) async fn start(
        config: &ServerConfig,
        identity: &Identity,
        handler: Arc<ClusterHandler>,
        cookie: u64,
        folders: DataDirState,
    ) -> Result<Self, BootError> {
        let (senders, events): (Vec<_>, _) = (0..config.resources().shards).map(|_| events::channel()).unzip();
        let relays = config.node.encrypt_entries;
        let hello = Hello {
            region: config.region.clone(),
            node: None,
            incarnation: 0,
            cookie,
            address: config.peer_address(),
            relay_version: if relays { node::relay_version(config.node.zone_reads) } else { 0 },
            supports_shards: true,
        };
        let peers = PeerConfig {
            bind: SocketAddr::new(config.bind, config.node.peer_port),
            region: config.region.clone(),
            identity: identity.clone(),
            encrypt_bulk: config.node.encrypt_entries,
            limits: config.resources().peer_limits(),
            hello: hello.clone(),
        };
        let call_handler: Arc<dyn net::peer::CallHandler> = handler.clone();
        let active = events::ActivePeers::default();
        let recorder = active.clone();
        let endpoint = PeerEndpoint::open(peers, call_handler, move |event| {
            recorder.record(&event);
            events::enqueue(&senders, event, relays);
        });
        let endpoint = Arc::new(endpoint.map_err(|error| BootError::Storage(error.to_string()))?);

        // Joining needs the endpoint, which greets its peers without a node id until then.
        let membership = joining::load_or_join(config, &endpoint, &handler, cookie, folders).await?;
        let incarnation = membership.identity.expected_incarnation();
        let hello = Hello { node: Some(membership.node), incarnation, cookie: membership.identity.cookie, ..hello };
        endpoint.set_hello(hello.clone());

        // The metadata cannot be read before the members are reached, so their addresses come from `node.json` and from joining.
        let mut known = membership.identity.members.clone();
        known.extend(membership.members.clone());
        let address_book = AddressBook::new(Arc::clone(&endpoint), membership.node, known);
        Ok(Self { endpoint, events, active, address_book, membership, handler, recovery: None, hello })
    }

    /// The options for opening the metadata store.
    pub(crate) fn meta_options(&self, config: &ServerConfig) -> MetaOptions {
        let data = config.node.role.stores().then(|| config.data.clone());
        let transport = MetaTransport { endpoint: Arc::clone(&self.endpoint), data, node: self.membership.node };
        MetaOptions {
            start: if self.membership.identity.founding { Start::Bootstrap } else { Start::Join },
            transport: Some(Arc::new(transport)),
            ..MetaOptions::single(self.membership.node)
        }
    }

    /// Bootstraps the metadata, or waits until this node is a member and there is a leader.
    ///
    /// # Errors
    /// [`BootError`] when the bootstrap fails, or this node was removed.
    pub(crate) async fn wait_for_metadata(
        &mut self,
        config: &ServerConfig,
        meta: &MetaHandle,
    ) -> Result<(), BootError> {
        if self.membership.identity.founding {
            joining::register_first_node(meta, config, &mut self.membership).await?;
        }
        self.handler.set_meta(meta.clone());
        let recovery = Arc::new(RegionRecovery::new(meta.clone(), Arc::clone(&self.endpoint), config.data.clone()));
        self.handler.set_recovery(&recovery);
        self.recovery = Some(recovery);

        let mut logged = String::new();
        let known = loop {
            let reason = match self.read_own_record(config, meta).await {
                MetaResponse::Unavailable { reason } => reason,
                _ => match list_nodes(meta).await {
                    Ok(known) => break known,
                    Err(reason) => reason,
                },
            };
            if logged != reason {
                tracing::info!("waiting for the region's metadata: {reason}");
                crate::notify::waiting(&format!("waiting for the region's metadata: {reason}"));
                logged = reason;
            }
            if meta.status().role == MetaRole::Removed {
                return Err(joining::identity_error(IdentityMismatch::Removed(self.membership.node)));
            }
            tokio::time::sleep(RETRY_DELAY).await;
        };

        // The metadata replaces the addresses that were remembered or discovered.
        for node in self.address_book.addresses().into_keys() {
            if !known.contains_key(&node) {
                self.address_book.set(node, None);
            }
        }
        for (node, record) in known {
            self.address_book.set(node, Some(record.peer_address));
            self.address_book.expect_cookie(node, record.cookie);
        }
        self.membership.identity.members = self.address_book.addresses();
        Ok(())
    }

    /// Takes the next incarnation and publishes this process's addresses.
    ///
    /// # Errors
    /// [`BootError`] when this disk may not participate.
    pub(crate) async fn register(
        &mut self,
        meta: &MetaHandle,
        config: &ServerConfig,
        set_addresses: impl Fn(&mut NodeRecord),
    ) -> Result<LocalNode, BootError> {
        let kubernetes_dir = config.node.kubernetes_dir.as_deref().filter(|_| config.node.role.stores());
        let pod = kubernetes_dir.and_then(|dir| crate::stateful_set::own_pod(dir).ok());
        let record = joining::take_incarnation(meta, &config.data, &mut self.membership, |record| {
            set_addresses(record);
            record.gateways = u8::try_from(config.replication.gateways).ok();
            record.lacks_store = !config.offload.has_store();
            record.faults = NodeFaults { store: config.offload.has_store(), ..NodeFaults::default() };
            record.peer_address = config.peer_address();
            record.zone.clone_from(&config.node.zone);
            record.pod.clone_from(&pod);
            record.version = Some(membership::VERSION.to_owned());
            record.newest_format = Some(entry::DATA_FORMAT_NEWEST);
            record.data_format = Some(config.data_format).filter(|format| *format > entry::DATA_FORMAT_DEFAULT);
        });
        let record = record.await?;
        let me =
            LocalNode { node: self.membership.node, incarnation: record.incarnation, shared: true, role: record.role };
        if self.hello.incarnation != me.incarnation {
            self.hello.incarnation = me.incarnation;
            self.endpoint.set_hello(self.hello.clone());
        }
        Ok(me)
    }

    /// Reads this node's record, and discovers members meanwhile, since the read may depend on reaching them.
    async fn read_own_record(&self, config: &ServerConfig, meta: &MetaHandle) -> MetaResponse {
        let mut request = Box::pin(meta.request(MetaRequest::Get { key: keys::node_key(self.membership.node) }));
        loop {
            tokio::select! {
                response = &mut request => return response,
                () = tokio::time::sleep(RETRY_DELAY) => self.discover_members(config).await,
            }
        }
    }

    /// Records the inbound peers, which may have joined while this node was down, and asks the configured addresses for their
    /// node ids: after a restart of all nodes there is no other source.
    async fn discover_members(&self, config: &ServerConfig) {
        let inbound = self.endpoint.inbound_peers();
        for (node, address) in &inbound {
            self.address_book.set(*node, Some(address.clone()));
        }
        let own = config.peer_address();
        let known = self.address_book.addresses();
        let configured = config.node.seed_nodes.iter().chain(&config.node.join);
        for address in configured.filter(|address| **address != own && !known.values().any(|k| k == *address)) {
            let request = self.endpoint.call_address(address, encode(&ClusterCall::Standing), CALL_TIMEOUT).await;
            match request {
                // Its advertised address takes precedence.
                Ok((Hello { node: Some(node), .. }, _)) if inbound.contains_key(&node) => (),
                Ok((Hello { node: Some(node), .. }, _)) => self.address_book.set(node, Some(address.clone())),
                Ok((Hello { node: None, .. }, _)) | Err(_) => (),
            }
        }
    }
}
