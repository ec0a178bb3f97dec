//! The playground's regions, nodes and links, and the control port's operations on them.

use super::invariants::{Invariants, Totals};
use super::node::{Node, NodeSpec, NodeState, SharedState, WITNESS};
use super::relay;
use super::relay::{Direction, LinkSettings};
use client::clock;
use client::exit::Failure;
use client::task::lock;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use tokio::task::JoinSet;

/// Everything that runs.
#[derive(Debug)]
pub(super) struct World {
    /// In the order of their regions.
    nodes: Vec<(NodeSpec, SharedState, tokio::sync::Mutex<Node>)>,
    links: Vec<Arc<Direction>>,
    /// (dialing region, node id of the target) → address of the relay.
    relays: BTreeMap<(String, String), SocketAddr>,
    pub(super) invariants: Mutex<Invariants>,
    /// See [`Status::serving`].
    pub(super) serving: Mutex<Option<Vec<String>>>,
    pub(super) receipts: Mutex<BTreeMap<Protocol, Receipts>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Protocol {
    Pulsar,
    Kafka,
    Mqtt,
    Amqp,
}

/// The receipts of one protocol.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Receipts {
    pub(super) count: u64,
    /// The last attempt got none.
    pub(super) is_waiting: bool,
}

/// One node in `GET /status`.
#[derive(Debug, Serialize)]
pub(super) struct NodeStatus {
    pub(super) id: String,
    pub(super) region: String,
    pub(super) pid: Option<u32>,
    pub(super) state: NodeState,
    pub(super) pulsar: String,
    pub(super) http: String,
    /// `host:port`, like the next three.
    pub(super) kafka: String,
    pub(super) mqtt: String,
    pub(super) amqp: String,
    pub(super) sql: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) pulsar_tls: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) https: Option<String>,
}

/// One direction in `GET /status`.
#[derive(Debug, Serialize)]
pub(super) struct LinkStatus {
    pub(super) from: String,
    pub(super) to: String,
    #[serde(flatten)]
    pub(super) settings: LinkSettings,
    pub(super) lag_ms: u64,
}

/// The response of `GET /status`.
#[derive(Debug, Serialize)]
pub(super) struct Status {
    pub(super) nodes: Vec<NodeStatus>,
    pub(super) links: Vec<LinkStatus>,
    pub(super) invariants: Totals,
    /// With a witness: the regions that serve the namespace with an automatic failover.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) serving: Option<Vec<String>>,
    /// Of the messages that are published to that namespace.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) receipts: BTreeMap<Protocol, Receipts>,
}

/// The body of `POST /link`.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct LinkChange {
    pub from: String,
    /// A region, the witness, or `all`.
    pub to: String,
    #[serde(default)]
    pub both: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cut: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<f64>,
    /// 0 removes the limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate_mbit: Option<f64>,
}

/// The body of `POST /node/ID`.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum NodeAction {
    Kill,
    Start,
    Freeze,
    Thaw,
    Stop,
}

impl World {
    /// Opens the relays; nothing is started yet.
    pub(super) async fn open(specs: Vec<NodeSpec>, seed: u64, tasks: &mut JoinSet<()>) -> Result<Self, Failure> {
        let mut regions: Vec<String> = specs.iter().map(|spec| spec.region.clone()).collect();
        regions.dedup();
        let mut links = Vec::new();
        for (index, (from, to)) in pairs(&regions).into_iter().enumerate() {
            let seed = seed.wrapping_add(u64::try_from(index).unwrap_or(0));
            links.push(Direction::new(&from, &to, seed, tasks));
        }
        let loaded: Vec<String> = regions.iter().filter(|region| *region != WITNESS).cloned().collect();
        let mut world = Self {
            serving: Mutex::default(),
            receipts: Mutex::default(),
            nodes: Vec::new(),
            links,
            relays: BTreeMap::new(),
            invariants: Mutex::new(Invariants::new(&loaded)),
        };
        for (dialer, target) in pairs(&regions) {
            let (Some(forward), Some(back)) = (world.link(&dialer, &target), world.link(&target, &dialer)) else {
                continue;
            };
            for spec in specs.iter().filter(|spec| spec.region == target) {
                let node = SocketAddr::from(([127, 0, 0, 1], spec.quic_port));
                let address = relay::open(node, Arc::clone(&forward), Arc::clone(&back), tasks).await;
                let address = address.map_err(|error| Failure::io("cannot open a relay between regions", error))?;
                world.relays.insert((dialer.clone(), spec.id.clone()), address);
            }
        }
        for spec in specs {
            let node = Node::new(spec.clone());
            world.nodes.push((spec, node.shared(), tokio::sync::Mutex::new(node)));
        }
        Ok(world)
    }

    /// The nodes of the regions.
    pub(super) fn specs(&self) -> impl Iterator<Item = &NodeSpec> {
        self.all_specs().filter(|spec| !spec.is_witness())
    }

    /// With the witness.
    pub(super) fn all_specs(&self) -> impl Iterator<Item = &NodeSpec> {
        self.nodes.iter().map(|(spec, _, _)| spec)
    }

    /// Every region once, in order.
    pub(super) fn regions(&self) -> Vec<String> {
        let mut regions: Vec<String> = self.specs().map(|spec| spec.region.clone()).collect();
        regions.dedup();
        regions
    }

    /// The nodes of a region.
    pub(super) fn specs_of<'a>(&'a self, region: &'a str) -> impl Iterator<Item = &'a NodeSpec> {
        self.all_specs().filter(move |spec| spec.region == region)
    }

    /// The service URL of a region, listing all its nodes.
    pub(super) fn pulsar_urls(&self, region: &str) -> String {
        let urls: Vec<String> = self.specs_of(region).map(NodeSpec::client_url).collect();
        let servers: Vec<&str> = urls.iter().filter_map(|url| url.split("://").nth(1)).collect();
        let scheme = urls.first().and_then(|url| url.split("://").next()).unwrap_or("pulsar");
        format!("{scheme}://{}", servers.join(","))
    }

    /// The relay addresses through which `dialer` reaches `target`.
    pub(super) fn replicator_url(&self, dialer: &str, target: &str) -> String {
        let relay = |spec: &NodeSpec| self.relays.get(&(dialer.to_owned(), spec.id.clone()));
        let nodes: Vec<String> = self.specs_of(target).filter_map(relay).map(SocketAddr::to_string).collect();
        format!("quic://{}", nodes.join(","))
    }

    fn link(&self, from: &str, to: &str) -> Option<Arc<Direction>> {
        self.links.iter().find(|link| link.from == from && link.to == to).cloned()
    }

    /// Starts every node, all at once.
    pub(super) async fn start(self: &Arc<Self>) -> Result<(), Failure> {
        let mut starts = JoinSet::new();
        for index in 0..self.nodes.len() {
            let world = Arc::clone(self);
            starts.spawn(async move {
                match world.nodes.get(index) {
                    Some((_, _, node)) => node.lock().await.start().await,
                    None => Ok(()),
                }
            });
        }
        while let Some(done) = starts.join_next().await {
            done.map_err(|error| Failure::io("a start was interrupted", error))??;
        }
        Ok(())
    }

    /// Stops every node that runs.
    pub(super) async fn stop(&self) {
        for (_, _, node) in &self.nodes {
            let mut node = node.lock().await;
            // Fails only if the node is not running.
            let _ = node.stop().await;
        }
    }

    /// Detects nodes that have exited unexpectedly.
    pub(super) fn refresh(&self) {
        for (_, _, node) in &self.nodes {
            if let Ok(mut node) = node.try_lock() {
                node.refresh();
            }
        }
    }

    /// Applies an action to a node or to all nodes of a region, and waits until it has taken effect.
    pub(super) async fn act(self: &Arc<Self>, id: &str, action: NodeAction) -> Result<(), Failure> {
        let is_selected = |spec: &NodeSpec| spec.id == id || spec.region == id;
        let selected: Vec<usize> =
            (0..self.nodes.len()).filter(|at| self.nodes.get(*at).is_some_and(|n| is_selected(&n.0))).collect();
        if selected.is_empty() {
            let known: Vec<&str> = self.all_specs().map(|spec| spec.id.as_str()).collect();
            let known = known.join(", ");
            let regions = self.regions().join(", ");
            return Err(Failure::refused(format!(
                "there is no node '{id}': take one of {known}, or all of a region: {regions}"
            )));
        }
        // Concurrently: a region's nodes only become ready together.
        let mut acts = JoinSet::new();
        for index in selected {
            let world = Arc::clone(self);
            acts.spawn(async move { world.act_on(index, action).await });
        }
        while let Some(done) = acts.join_next().await {
            done.map_err(|error| Failure::io("this was interrupted", error))??;
        }
        Ok(())
    }

    async fn act_on(&self, index: usize, action: NodeAction) -> Result<(), Failure> {
        let Some((_, _, node)) = self.nodes.get(index) else { return Ok(()) };
        let mut node = node.lock().await;
        match action {
            NodeAction::Kill => node.kill().await,
            NodeAction::Start => node.start().await,
            NodeAction::Freeze => node.freeze().await,
            NodeAction::Thaw => node.thaw().await,
            NodeAction::Stop => node.stop().await,
        }
    }

    /// Changes one direction, or both.
    pub(super) fn change_link(&self, change: &LinkChange) -> Result<(), Failure> {
        let missing = || {
            let known: Vec<String> = self.links.iter().map(|link| format!("{} to {}", link.from, link.to)).collect();
            let reason =
                format!("there is no link from '{}' to '{}'; links: {}", change.from, change.to, known.join(", "));
            Failure::refused(reason)
        };
        if let Some(loss) = change.loss.filter(|loss| !(0.0..=1.0).contains(loss)) {
            return Err(Failure::refused(format!("loss {loss} is not between 0.0 and 1.0")));
        }
        if let Some(rate) = change.rate_mbit.filter(|rate| !rate.is_finite() || *rate < 0.0) {
            return Err(Failure::refused(format!("rate_mbit {rate} is not a rate; 0 removes the limit")));
        }
        if let Some(delay) = change.delay_ms.filter(|delay| *delay > 60_000) {
            return Err(Failure::refused(format!("delay_ms {delay} is more than a minute")));
        }
        let is_named = |from: &str, to: &str| from == change.from && (to == change.to || change.to == "all");
        let is_changed =
            |link: &&Arc<Direction>| is_named(&link.from, &link.to) || (change.both && is_named(&link.to, &link.from));
        self.links.iter().find(is_changed).ok_or_else(missing)?;
        for link in self.links.iter().filter(is_changed) {
            link.change(|settings| {
                settings.cut = change.cut.unwrap_or(settings.cut);
                settings.delay_ms = change.delay_ms.unwrap_or(settings.delay_ms);
                settings.loss = change.loss.unwrap_or(settings.loss);
                if let Some(rate) = change.rate_mbit {
                    settings.rate_mbit = (rate > 0.0).then_some(rate);
                }
            });
        }
        Ok(())
    }

    pub(super) fn status(&self) -> Status {
        self.refresh();
        let now_ms = clock::wall_ms();
        let invariants = lock(&self.invariants);
        let nodes = self.nodes.iter().map(|(spec, shared, _)| {
            let (state, pid) = *lock(shared);
            NodeStatus {
                id: spec.id.clone(),
                region: spec.region.clone(),
                pid,
                state,
                pulsar: spec.pulsar_url(),
                http: spec.http_url(),
                kafka: format!("127.0.0.1:{}", spec.kafka_port),
                mqtt: format!("127.0.0.1:{}", spec.mqtt_port),
                amqp: format!("127.0.0.1:{}", spec.amqp_port),
                sql: format!("127.0.0.1:{}", spec.sql_port),
                pulsar_tls: spec.tls_ports.map(|_| spec.client_url()),
                https: spec.tls_ports.map(|_| spec.admin_url()),
            }
        });
        let links = self.links.iter().map(|link| LinkStatus {
            from: link.from.clone(),
            to: link.to.clone(),
            settings: link.settings(),
            lag_ms: invariants.lag_ms(&link.from, &link.to, now_ms),
        });
        let serving = lock(&self.serving).clone();
        let receipts = lock(&self.receipts).clone();
        Status {
            nodes: nodes.collect(),
            links: links.collect(),
            invariants: invariants.totals(now_ms),
            serving,
            receipts,
        }
    }
}

/// Every ordered pair of different regions.
fn pairs(regions: &[String]) -> Vec<(String, String)> {
    let others = |from: &String| {
        let from = from.clone();
        regions.iter().filter(move |to| **to != from).cloned().collect::<Vec<_>>()
    };
    regions.iter().flat_map(|from| others(from).into_iter().map(move |to| (from.clone(), to))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::PathBuf;

    fn spec(region: &str, number: u8) -> NodeSpec {
        NodeSpec {
            id: format!("{region}-0"),
            region: region.to_owned(),
            number,
            pulsar_port: 1,
            http_port: 2,
            kafka_port: 5,
            mqtt_port: 6,
            amqp_port: 7,
            sql_port: 8,
            tls_ports: None,
            quic_port: 3,
            peer_port: 4,
            dir: PathBuf::from("/nowhere"),
        }
    }

    #[tokio::test]
    async fn links_change_one_way_or_both_and_say_what_is_wrong() {
        let mut tasks = JoinSet::new();
        let world = World::open(vec![spec("east", 1), spec("west", 2)], 1, &mut tasks).await.unwrap();
        let east_west =
            LinkChange { from: "east".to_owned(), to: "west".to_owned(), cut: Some(true), ..LinkChange::default() };
        world.change_link(&east_west).unwrap();
        assert_eq!(world.status().links.iter().map(|link| link.settings.cut).collect::<Vec<_>>(), [true, false]);
        world.change_link(&LinkChange { both: true, delay_ms: Some(50), ..east_west.clone() }).unwrap();
        assert!(world.status().links.iter().all(|link| link.settings.cut && link.settings.delay_ms == 50));
        let nowhere = LinkChange { to: "north".to_owned(), ..east_west.clone() };
        assert!(world.change_link(&nowhere).unwrap_err().reason().contains("east to west"));
        assert!(world.change_link(&LinkChange { loss: Some(1.5), ..east_west }).is_err());
    }

    #[tokio::test]
    async fn acting_on_what_is_not_there_or_not_running_is_refused() {
        let mut tasks = JoinSet::new();
        let world = Arc::new(World::open(vec![spec("east", 1)], 1, &mut tasks).await.unwrap());
        assert!(world.act("north-0", NodeAction::Kill).await.unwrap_err().reason().contains("east-0"));
        let refused = world.act("east-0", NodeAction::Freeze).await.unwrap_err();
        assert_eq!(refused.reason(), "cannot freeze east-0: it is stopped");
        let refused = world.act("east", NodeAction::Freeze).await.unwrap_err();
        assert_eq!(refused.reason(), "cannot freeze east-0: it is stopped", "a region is all of its nodes");
    }

    #[test]
    fn the_status_has_the_keys_of_the_interface() {
        let link = LinkStatus {
            from: "east".to_owned(),
            to: "west".to_owned(),
            settings: LinkSettings { cut: false, delay_ms: 0, loss: 0.0, rate_mbit: None },
            lag_ms: 0,
        };
        let json = serde_json::to_string(&link).unwrap();
        let wanted = r#"{"from":"east","to":"west","cut":false,"delay_ms":0,"loss":0.0,"rate_mbit":null,"lag_ms":0}"#;
        assert_eq!(json, wanted);
    }
}
