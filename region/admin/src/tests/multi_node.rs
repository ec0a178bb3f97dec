//! Multi-node test fixture: one [`Fixture`] per node, sharing a metadata store and bookies. The test delivers peer messages.

use super::fixture::{Fixture, TestResponse};
use crate::{AdminEffect, HttpId, Method, Requester};
use base::{NamespaceName, NodeId, Rng};
use bytes::Bytes;
use managed::testing::Storage;
use membership::OwnerRecord;
use meta_api::{MetaEvent, MetaState, Write};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{BundleRange, keys};

/// A message between two nodes.
#[derive(Clone, Debug)]
pub(crate) struct PeerMessage {
    pub from: NodeId,
    pub to: NodeId,
    pub body: PeerBody,
}

#[derive(Clone, Debug)]
pub(crate) enum PeerBody {
    Request { id: u64, content: Bytes },
    Response { requester: Requester, content: Bytes },
}

pub(crate) struct TestCluster {
    meta: MetaState,
    storage: Storage,
    nodes: Vec<Fixture>,
    /// Metadata events not yet delivered, by node.
    undelivered: BTreeMap<usize, Vec<MetaEvent>>,
    pub messages: Vec<PeerMessage>,
    /// Total peer messages sent.
    pub sent: u64,
    rng: Rng,
}

impl TestCluster {
    /// `count` nodes and the namespace `acme/orders` with four bundles. The seed determines the delivery order.
    pub(crate) fn of(count: u64, seed: u64) -> Self {
        let nodes = (1..=count).map(|node| Fixture::node(node, count)).collect();
        let mut cluster = Self {
            meta: MetaState::new(),
            storage: Storage::new(1),
            nodes,
            undelivered: BTreeMap::new(),
            messages: Vec::new(),
            sent: 0,
            rng: Rng::new(seed),
        };
        for write in Fixture::records(count) {
            cluster.on(0, |fixture| fixture.write(write));
        }
        cluster.settle();
        cluster.ok(
            1,
            Method::Put,
            "/admin/v2/clusters/east",
            r#"{"serviceUrl":"http://127.0.0.1:8080","regionNumber":1}"#,
        );
        cluster.ok(1, Method::Put, "/admin/v2/tenants/acme", r#"{"adminRoles":["boss"],"allowedClusters":["east"]}"#);
        cluster.ok(1, Method::Put, "/admin/v2/namespaces/acme/orders", "");
        cluster
    }

    /// Assigns bundle `at` (of four) to the node and notifies all nodes.
    pub(crate) fn assign(&mut self, at: u32, node: u64, epoch: u64) {
        self.set_owner(at, node, epoch);
        self.settle();
    }

    /// Assigns bundle `at` (of four) without delivering the change to the other nodes yet.
    pub(crate) fn set_owner(&mut self, at: u32, node: u64, epoch: u64) {
        let namespace = NamespaceName::parse("acme/orders").unwrap();
        let lower = at * 0x4000_0000;
        let upper = if at == 3 { u32::MAX } else { lower + 0x4000_0000 };
        let record = OwnerRecord { node: NodeId(node), incarnation: 1, epoch, moving_to: None };
        let key = keys::owner_key(&namespace, BundleRange { lower, upper });
        self.on(0, |fixture| fixture.write(Write::Put { key, value: record.encode() }));
    }

    /// Runs `act` on one node with the shared metadata and bookies.
    fn on<R>(&mut self, index: usize, act: impl FnOnce(&mut Fixture) -> R) -> R {
        let fixture = &mut self.nodes[index];
        std::mem::swap(&mut fixture.meta, &mut self.meta);
        std::mem::swap(&mut fixture.storage, &mut self.storage);
        let result = act(fixture);
        std::mem::swap(&mut fixture.meta, &mut self.meta);
        std::mem::swap(&mut fixture.storage, &mut self.storage);
        let events = std::mem::take(&mut fixture.committed);
        for other in (0..self.nodes.len()).filter(|other| *other != index && !events.is_empty()) {
            self.undelivered.entry(other).or_default().extend(events.iter().cloned());
        }
        let from = NodeId(index as u64 + 1);
        for effect in std::mem::take(&mut self.nodes[index].out) {
            self.sent += 1;
            self.messages.push(match effect {
                AdminEffect::PeerRequest { to, id, content } => {
                    PeerMessage { from, to, body: PeerBody::Request { id, content } }
                }
                AdminEffect::PeerResponse { to: requester, content } => {
                    PeerMessage { from, to: requester.node, body: PeerBody::Response { requester, content } }
                }
                other => panic!("{other:?} is not for another node"),
            });
        }
        result
    }

    /// Delivers a node's pending metadata events.
    fn deliver_events(&mut self, index: usize) {
        let events = self.undelivered.remove(&index).unwrap_or_default();
        self.on(index, |fixture| fixture.apply_events(events));
    }

    fn deliver(&mut self, message: PeerMessage) {
        let index = usize::try_from(message.to.0 - 1).unwrap();
        self.on(index, |fixture| match message.body {
            PeerBody::Request { id, content } => {
                fixture.peer_request(Requester { node: message.from, incarnation: 1, id }, &content)
            }
            PeerBody::Response { requester, content } => fixture.peer_response(message.from, requester.id, &content),
        });
    }

    /// Delivers one random message, or one node's events; false if nothing is left.
    pub(crate) fn step(&mut self) -> bool {
        let waiting: Vec<usize> = self.undelivered.keys().copied().collect();
        let choices = waiting.len() + self.messages.len();
        if choices == 0 {
            return false;
        }
        let choice = usize::try_from(self.rng.below(choices as u64)).unwrap();
        match waiting.get(choice) {
            Some(index) => self.deliver_events(*index),
            None => {
                let message = self.messages.swap_remove(choice - waiting.len());
                self.deliver(message);
            }
        }
        true
    }

    pub(crate) fn settle(&mut self) {
        while self.step() {}
    }

    pub(crate) fn start(&mut self, node: u64, method: Method, path: &str, body: &str) -> HttpId {
        self.on(Self::index(node), |fixture| fixture.start(method, path, body))
    }

    pub(crate) fn response_to(&mut self, node: u64, id: HttpId) -> Option<TestResponse> {
        self.nodes[Self::index(node)].response_to(id)
    }

    pub(crate) fn exec(&mut self, node: u64, method: Method, path: &str, body: &str) -> TestResponse {
        let id = self.start(node, method, path, body);
        self.settle();
        self.response_to(node, id).unwrap_or_else(|| panic!("{method:?} {path} got no response"))
    }

    /// A request that must succeed.
    pub(crate) fn ok(&mut self, node: u64, method: Method, path: &str, body: &str) -> TestResponse {
        let response = self.exec(node, method, path, body);
        assert!((200..300).contains(&response.status), "{method:?} {path}: {} {}", response.status, response.body);
        response
    }

    /// Reports to `node` that `lost` went down.
    pub(crate) fn node_down(&mut self, node: u64, lost: u64) {
        self.on(Self::index(node), |fixture| fixture.node_down(NodeId(lost)));
    }

    /// Reports to the sender that a request could not be sent.
    pub(crate) fn fail_send(&mut self, message: &PeerMessage) {
        let PeerBody::Request { id, .. } = message.body else { panic!("{message:?} is not a request") };
        self.on(Self::index(message.from.0), |fixture| fixture.fail_send(message.to, id));
    }

    pub(crate) fn advance(&mut self, time: Duration) {
        for index in 0..self.nodes.len() {
            self.on(index, |fixture| fixture.advance(time));
        }
    }

    pub(crate) fn set_role(&mut self, role: Option<&str>) {
        self.nodes.iter_mut().for_each(|fixture| fixture.set_role(role));
    }

    fn index(node: u64) -> usize {
        usize::try_from(node - 1).unwrap()
    }
}
