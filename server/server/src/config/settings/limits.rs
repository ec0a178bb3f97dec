//! `[limits]`: the limits on objects that accumulate.

use super::value::count;
use super::{Setting, Settings, settings};
use tenancy::object_limits::ObjectLimit;

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// Queues and topic subscriptions of an AMQP virtual host.
    "limits" "amqp_queues" "" { Integer, |s, v| set(s, ObjectLimit::AmqpQueues, v), |s| show(s, ObjectLimit::AmqpQueues) }
    /// Exchanges of a virtual host.
    "limits" "amqp_exchanges" "" { Integer, |s, v| set(s, ObjectLimit::AmqpExchanges, v), |s| show(s, ObjectLimit::AmqpExchanges) }
    /// Bindings of a virtual host.
    "limits" "amqp_bindings" "" { Integer, |s, v| set(s, ObjectLimit::AmqpBindings, v), |s| show(s, ObjectLimit::AmqpBindings) }
    /// Memory of the bindings of a virtual host, in bytes.
    "limits" "amqp_binding_bytes" "" { Integer, |s, v| set(s, ObjectLimit::AmqpBindingBytes, v), |s| show(s, ObjectLimit::AmqpBindingBytes) }
    /// Policies of a virtual host.
    "limits" "amqp_policies" "" { Integer, |s, v| set(s, ObjectLimit::AmqpPolicies, v), |s| show(s, ObjectLimit::AmqpPolicies) }
    /// Consumers of a virtual host.
    "limits" "amqp_consumers" "" { Integer, |s, v| set(s, ObjectLimit::AmqpConsumers, v), |s| show(s, ObjectLimit::AmqpConsumers) }
    /// Consumers of streams in a virtual host. Each reads ahead by about 1 MiB.
    "limits" "amqp_stream_consumers" "" { Integer, |s, v| set(s, ObjectLimit::AmqpStreamConsumers, v), |s| show(s, ObjectLimit::AmqpStreamConsumers) }
    /// Connections of all protocols on a shard, from which it refuses MQTT and AMQP clients.
    "limits" "shard_sessions" "" { Integer, |s, v| set(s, ObjectLimit::ShardSessions, v), |s| show(s, ObjectLimit::ShardSessions) }
    /// Revoked tokens and subjects of the region, including expired ones. Every node keeps them in memory.
    "limits" "revocations" "" { Integer, |s, v| set(s, ObjectLimit::Revocations, v), |s| show(s, ObjectLimit::Revocations) }
    /// Resource groups of the region. Nodes exchange the usage of each active one every second.
    "limits" "resource_groups" "" { Integer, |s, v| set(s, ObjectLimit::ResourceGroups, v), |s| show(s, ObjectLimit::ResourceGroups) }
    /// Series of each metric of MQTT, AMQP and the listeners on a node; further ones are left out. Most have one per namespace.
    "limits" "series_per_metric" "" { Integer, |s, v| set(s, ObjectLimit::MetricSeries, v), |s| show(s, ObjectLimit::MetricSeries) }
    /// Tenants whose usage has series in a node's metrics, 17 each. Further ones are left out, in the order of their names.
    "limits" "tenants_in_metrics" "" { Integer, |s, v| set(s, ObjectLimit::MeteredTenants, v), |s| show(s, ObjectLimit::MeteredTenants) }
    /// Subscriptions and readers of one topic, with one for each region that it is replicated to.
    "limits" "topic_subscriptions" "" { Integer, |s, v| set(s, ObjectLimit::TopicSubscriptions, v), |s| show(s, ObjectLimit::TopicSubscriptions) }
    /// Kafka's share groups in one namespace. They do not expire.
    "limits" "share_groups" "" { Integer, |s, v| set(s, ObjectLimit::ShareGroups, v), |s| show(s, ObjectLimit::ShareGroups) }
};

/// Far above what a node can hold, and small enough for any arithmetic.
const VALUE_MAX: usize = 1 << 40;

fn set(settings: &mut Settings, limit: ObjectLimit, value: &str) -> Result<(), String> {
    settings.config.limits[limit] = count(value, VALUE_MAX)?;
    Ok(())
}

fn show(settings: &Settings, limit: ObjectLimit) -> String {
    settings.config.limits[limit].to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_limit_has_a_setting_under_its_key() {
        assert!(ROWS.iter().map(|row| row.key).eq(ObjectLimit::all().map(ObjectLimit::key)));
    }
}
