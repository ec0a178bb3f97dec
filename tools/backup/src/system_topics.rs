//! The system topics of functions and of the MQTT and AMQP services, which only a super user can back up and restore.

use crate::missing::Omission;
use base::{NamespaceName, TopicName};
use std::collections::{BTreeMap, BTreeSet};
use tenancy::{FunctionTopic, RESTORING_FUNCTIONS, RESTORING_SERVICES, ServiceTopic};

pub(super) fn is_catalog(topic: &TopicName) -> bool {
    FunctionTopic::of(topic) == Some(FunctionTopic::Catalog)
}

/// The namespaces whose catalog is among `topics`.
pub(super) fn with_catalog<'a>(topics: impl IntoIterator<Item = &'a TopicName>) -> BTreeSet<NamespaceName> {
    topics.into_iter().filter(|topic| is_catalog(topic)).map(|topic| topic.namespace().clone()).collect()
}

pub(super) fn is_state(topic: &TopicName) -> bool {
    matches!(FunctionTopic::of(topic), Some(FunctionTopic::State(_)))
}

pub(super) fn is_function_topic(topic: &TopicName) -> bool {
    FunctionTopic::of(topic).is_some()
}

/// The namespace property that keeps the topic's writer stopped during a restore.
pub(super) fn restore_property(topic: &TopicName) -> Option<&'static str> {
    if is_function_topic(topic) {
        Some(RESTORING_FUNCTIONS)
    } else {
        ServiceTopic::of(topic).filter(|own| *own != ServiceTopic::Peers).map(|_| RESTORING_SERVICES)
    }
}

/// Whether it is one of these topics.
pub(super) fn contains(topic: &TopicName) -> bool {
    restore_property(topic).is_some()
}

/// The index of the MQTT shard whose state this is.
pub(super) fn mqtt_shard(topic: &TopicName) -> Option<u8> {
    (ServiceTopic::is_state(topic) && !is_amqp_state(topic)).then(|| ServiceTopic::shard_index(topic))
}

pub(super) fn is_amqp_state(topic: &TopicName) -> bool {
    matches!(ServiceTopic::of(topic), Some(ServiceTopic::State(kind)) if kind.name() != "mqtt")
}

/// The data that is left out with the system topics among `topics`.
pub(super) fn omissions<'a>(topics: impl IntoIterator<Item = &'a TopicName>, reason: &str) -> Vec<Omission> {
    let note = |topic: &TopicName| {
        let data = match ServiceTopic::of(topic) {
            _ if is_amqp_state(topic) => "AMQP exchanges, bindings and queue declarations",
            Some(ServiceTopic::State(_)) if ServiceTopic::shard_index(topic) == 0 => {
                "MQTT sessions and retained messages"
            }
            Some(ServiceTopic::Data(_)) => "messages of delayed AMQP exchanges",
            _ if is_catalog(topic) => "connectors, table settings, functions and packages",
            _ => return None,
        };
        Some(Omission::of(topic, format!("the {data} of {} are left out: {reason}", topic.namespace())))
    };
    topics.into_iter().filter_map(note).collect()
}

/// Removes the selected topics, and returns what they had.
pub(super) fn leave_out<L>(
    logs: &mut BTreeMap<TopicName, L>,
    select: fn(&TopicName) -> bool,
    reason: &str,
) -> Vec<Omission> {
    let omitted = omissions(logs.keys().filter(|topic| select(topic)), reason);
    logs.retain(|topic, _| !select(topic));
    omitted
}
