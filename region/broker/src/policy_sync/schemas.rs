//! Schemas of topics that live in several regions.
//!
//! **What**  A version that is registered here goes to the other regions at once, on the stream that no message delays, and all when
//! regions meet. Numbers of versions name the region that gave them (`schema::SchemaRegistry`), so two regions never mean two
//! schemas by one number, and a message's version is understood wherever the message is.
//!
//! **Not here**  Clients that ask for a version on its way (`schema_questions`).

use crate::broker::Broker;
use crate::core::Core;
use crate::io::BrokerEffect;
use crate::outbox::Outbox;
use crate::policy_sync::merge::is_topic_shared;
use crate::schema::{SchemaRegistry, StoredSchema, encode, region_of};
use base::{NamespaceName, RegionName, TopicName};
use bytes::Bytes;
use tenancy::keys::Key;
use wire::region::RegionFrame;

pub(super) fn send(topic: &TopicName, stored: &StoredSchema, to: &RegionName, core: &Core, out: &mut Outbox) {
    let (key, version, writer) =
        (Key::Schema(topic.clone(), stored.version).text(), stored.version, core.options.region);
    let value = Some(encode(&stored.schema, stored.registered_ms));
    out.effect(BrokerEffect::Region {
        to: to.clone(),
        group: 0,
        frame: RegionFrame::Policy { key, version, writer, value },
    });
}

/// The connected regions, without this one, that a topic replicates to.
fn regions_of(topic: &TopicName, core: &Core) -> Vec<RegionName> {
    let policies = core.directory.effective(topic).filter(|_| core.is_gateway);
    let regions = policies.into_iter().flat_map(|policies| policies.replication_clusters);
    regions.filter(|region| region != core.directory.cluster_name() && core.is_region_up(region)).collect()
}

/// A schema is in the metadata: others hear of it if it was registered here.
pub(crate) fn send_registered(key: &str, known: &SchemaRegistry, core: &Core, out: &mut Outbox) {
    let Some(Key::Schema(topic, version)) = Key::parse(key) else { return };
    if let Some(stored) = known.registered(&topic, version).filter(|_| region_of(version) == Some(core.options.region))
    {
        regions_of(&topic, core).iter().for_each(|region| send(&topic, stored, region, core, out));
    }
}

/// Regions meet, or a namespace begins to replicate: sends every schema that concerns them.
pub(crate) fn send_all(
    only: impl Fn(&NamespaceName, &RegionName) -> bool,
    known: &SchemaRegistry,
    core: &Core,
    out: &mut Outbox,
) {
    for (topic, stored) in known.topics() {
        for region in regions_of(&topic, core).iter().filter(|region| only(topic.namespace(), region)) {
            stored.values().for_each(|stored| send(&topic, stored, region, core, out));
        }
    }
}

impl Broker {
    /// Another region has a record.
    pub(crate) fn take_record(&mut self, from: &RegionName, key: String, value: Option<Bytes>) {
        if let Some(Key::Schema(topic, version)) = Key::parse(&key)
            && let Some(is_same) = self.schemas.known.holds(&topic, version, value.as_deref().unwrap_or_default())
        {
            if !is_same && value.is_some() && is_topic_shared(&topic, from, &self.core) {
                let text = format!(
                    "topic {topic} has another schema {version} in region {from}, registered before the namespace was \
                     replicated: consumers here read messages from there with the wrong one; register the schemas anew"
                );
                self.out.effect(BrokerEffect::Alarm { text });
            }
            return;
        }
        self.policy_sync.take_record(from, key, value, &self.core, &mut self.out);
    }
}
