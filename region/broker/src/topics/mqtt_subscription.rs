//! Replicates the subscription of the MQTT service exactly while its namespace has a primary region.
//!
//! Without a primary, each region's service needs every message, and would skip those that another region has acknowledged.

use api::admin_command::TopicOp;
use api::io::AdminId;
use base::SubscriptionName;
use service::{Kind, MQTT_TOPIC};
use topic::call::TopicCall;
use topic::{Topic, TopicEnv};

/// Called before a topic settles, which is when it sends acknowledgements to other regions.
pub(super) fn align_replication(topic: &mut Topic, env: &mut TopicEnv<'_>) -> Option<()> {
    let log = topic.path.log.name();
    if !log.local().starts_with(MQTT_TOPIC) || topic.path.log.settings().remote_regions.is_empty() || !topic.is_ready()
    {
        return None;
    }
    let (name, on) = (SubscriptionName::parse(MQTT_TOPIC).ok()?, env.core.primary_record(log.namespace()).is_some());
    let sub = topic.path.subs.by_id.get(topic.path.subs.by_name.get(&name)?)?;
    let must_change = sub.merger.is_replicated() != on
        && sub.durability() == api::client::Durability::Durable
        && !sub.reset.is_running()
        && log.partitioned().local() == MQTT_TOPIC
        && env.core.directory.has_state_topic(Kind::Mqtt, log.namespace());
    must_change
        .then(|| topic.handle_call(TopicCall::Admin { id: AdminId(0), op: TopicOp::SetReplicated { name, on } }, env))
}
