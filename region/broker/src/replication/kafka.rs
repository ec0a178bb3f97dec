//! What regions exchange for Kafka clients: the addresses and bundles of their nodes, and the frames of their group coordinators.
//!
//! Both are [`RegionMessage`]s that reach every node.
//!
//! **Tests**  `topic_tests/kafka_regions.rs`, `chaos/live/python/kafka/regions.py`.

use crate::router::TopicRouter;
use api::group::coordinator_topic;
use api::io::ConnId;
use api::nodes::{BundleOwners, NodeAddresses, RegionNodes};
use base::{Mono, NamespaceName, RegionName};
use bytes::Bytes;
use context::BrokerContext;
use context::outbox::Outbox;
use membership::{Owner, address_of};
use std::collections::BTreeMap;
use std::time::Duration;
use topic::call::TopicCall;
use topic::group_host::peer_regions;
use topic::log::replay::CreateTopic;
use wire::region::RegionMessage;

const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(1);
/// A connected region that misses this many announcements was rolled back, or has closed its Kafka port.
const MISSED_MAX: u32 = 30;
/// The same for a region of an older version, which has sent neither message since this node started. A stalled connection times
/// out sooner.
const FIRST_MISSED_MAX: u32 = 12;
/// The bundles in an announcement. A standby region guesses the owners of any others.
const BUNDLES_MAX: usize = 4_096;

/// Sends the addresses of this region's live nodes, and expires those of other regions.
#[derive(Debug, Default)]
pub(crate) struct NodeAnnouncer {
    due: Option<Mono>,
    /// The intervals that each region has been connected for since its last announcement.
    missed: BTreeMap<RegionName, u32>,
}

impl NodeAnnouncer {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    pub(crate) fn handle_region_up(&mut self, now: Mono, core: &BrokerContext) {
        self.due = core.options.has_kafka_port().then_some(now);
    }

    /// Keeps another region's announcement.
    pub(crate) fn receive(
        &mut self,
        now: Mono,
        from: RegionName,
        announcement: &[u8],
        core: &mut BrokerContext,
        out: &mut Outbox,
    ) {
        self.missed.remove(&from);
        let Ok(mut region) = serde_json::from_slice::<RegionNodes>(announcement) else { return };
        if region.is_host_detected {
            for node in &mut region.nodes {
                for address in [&mut node.kafka, &mut node.kafka_tls].into_iter().flatten() {
                    use_registered_host(address, &from, core);
                }
            }
        }
        if core.is_gateway && !core.options.has_kafka_port() {
            out.send_message(from.clone(), core.options.region, RegionMessage::NoKafkaPort);
        }
        region.received_at = now;
        core.regions_without_kafka.remove(&from);
        core.kafka_regions.insert(from, region);
    }

    fn expire(&mut self, core: &mut BrokerContext) {
        for region in &core.regions_up {
            let missed = self.missed.entry(region.clone()).or_default();
            *missed += 1;
            if *missed >= if core.kafka_regions.contains_key(region) { MISSED_MAX } else { FIRST_MISSED_MAX } {
                core.kafka_regions.remove(region);
                core.regions_without_kafka.insert(region.clone());
            }
        }
    }

    pub(crate) fn on_deadline(
        &mut self,
        now: Mono,
        nodes: fn(&BrokerContext) -> Vec<NodeAddresses>,
        core: &mut BrokerContext,
        out: &mut Outbox,
    ) {
        let Some(due) = self.due.as_mut().filter(|due| **due <= now) else { return };
        *due = now + ANNOUNCE_INTERVAL;
        self.expire(core);
        if !core.is_gateway || !core.serves_kafka() {
            return;
        }
        let announcement = RegionNodes {
            nodes: nodes(core),
            is_host_detected: core.keep_client_address,
            owners: owners(core),
            received_at: now,
        };
        // Names and numbers always serialise.
        let announcement = Bytes::from(serde_json::to_vec(&announcement).unwrap_or_default());
        for to in core.regions_up.iter().cloned() {
            let message = RegionMessage::KafkaNodes { announcement: announcement.clone() };
            out.send_message(to, core.options.region, message);
        }
    }
}

/// A standby region announces its owners too, so that they are known at the moment of a switchover.
fn owners(core: &BrokerContext) -> BTreeMap<String, BundleOwners> {
    let mut owners = BTreeMap::<_, BundleOwners>::new();
    let is_wanted = |namespace| core.directory.primary(namespace).is_some() && core.directory.uses_kafka(namespace);
    let bundles = core.cluster.view().into_iter().flat_map(|view| view.bundles());
    for ((namespace, range), owner) in bundles.filter(|(bundle, _)| is_wanted(&bundle.0)).take(BUNDLES_MAX) {
        owners.entry(namespace.to_string()).or_default().0.push((range.lower, range.upper, owner.node));
    }
    owners
}

/// A region with a recent announcement keeps counting as one that serves Kafka, until that expires.
pub(crate) fn record_no_port(from: RegionName, core: &mut BrokerContext) {
    if !core.kafka_regions.contains_key(&from) {
        core.regions_without_kafka.insert(from);
    }
}

/// Replaces the host of a region's `host:port` with the one to which Pulsar clients are redirected.
pub(super) fn use_registered_host(address: &mut String, region: &RegionName, core: &BrokerContext) {
    let urls = core.broker_urls(region, ConnId(0));
    if let Some((host, _)) = urls.plain.or(urls.tls).as_deref().and_then(|url| address_of(url).rsplit_once(':')) {
        address.replace_range(..address.rfind(':').unwrap_or(0), host);
    }
}

/// Every node but the coordinator's drops the frame.
pub(crate) fn pass_to_coordinator(
    from: &RegionName,
    namespace: &NamespaceName,
    frame: Bytes,
    router: &mut TopicRouter<'_>,
) {
    let from = router.core.region_number(from).filter(|from| peer_regions(namespace, router.core).contains(from));
    let Some((from, topic)) = from.zip(coordinator_topic(namespace)) else { return };
    if router.core.owner_of(&topic) == Owner::Unowned {
        router.load_or_assign(&topic);
    } else {
        router.call(&topic, CreateTopic::IfAbsent { properties: BTreeMap::new() }, TopicCall::GroupSync(from, frame));
    }
}
