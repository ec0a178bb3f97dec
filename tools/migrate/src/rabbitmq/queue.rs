//! One queue as RabbitMQ lists it, and the reasons for which its messages must stay there.

use crate::rabbitmq::connection::Count;
use crate::rabbitmq::definitions::{Definitions, text};
use serde_json::Value;

pub(super) const COLUMNS: &str = "name,type,durable,auto_delete,exclusive,arguments,effective_policy_definition,\
                                  delivery_limit,messages_unacknowledged,messages_dlx";

pub(super) struct Queue {
    /// The fields from `effective_policy_definition` on are statistics, which a new queue lacks for some seconds.
    pub(super) listed: Value,
    pub(super) count: Count,
}

/// The lower of an argument and its policy key.
pub(super) fn limit(arguments: &Value, policy: &Value, key: &str) -> Option<u64> {
    arguments[format!("x-{key}")].as_u64().into_iter().chain(policy[key].as_u64()).min()
}

impl Queue {
    pub(super) fn name(&self) -> &str {
        text(&self.listed["name"])
    }

    pub(super) fn is_stream(&self) -> bool {
        self.listed["type"] == "stream"
    }

    pub(super) fn limit(&self, key: &str) -> Option<u64> {
        limit(&self.listed["arguments"], &self.listed["effective_policy_definition"], key)
    }

    /// The messages that no consumer can get now, but that may return.
    pub(super) fn withheld(&self) -> u64 {
        ["messages_unacknowledged", "messages_dlx"].into_iter().filter_map(|name| self.listed[name].as_u64()).sum()
    }

    /// Without statistics, it assumes one. Version 3 has no default limit.
    pub(super) fn has_delivery_limit(&self, version: &str) -> bool {
        let has_no_default = version.starts_with("3.") && !self.listed["effective_policy_definition"].is_null();
        let reported = &self.listed["delivery_limit"];
        let is_unlimited = *reported == "unlimited" || reported.as_i64().is_some_and(i64::is_negative);
        self.listed["type"] == "quorum" && (self.limit("delivery-limit").is_some() || !(has_no_default || is_unlimited))
    }

    pub(super) fn obstacle(&self, definitions: &Definitions, is_limited: bool) -> Option<&'static str> {
        let by_policy = self.listed["effective_policy_definition"]["dead-letter-exchange"].as_str();
        let exchange = self.listed["arguments"]["x-dead-letter-exchange"].as_str().or(by_policy);
        if self.count.consumers > 0 && !self.is_stream() {
            Some("it has consumers in the source; stop them, or switch them to the target")
        } else if self.count.messages == 0 {
            None
        } else if definitions.get("queues", self.name()).is_none() {
            Some("the target cannot declare it; consume it in the source, or use --exclude")
        } else if exchange.is_some_and(|name| definitions.lacks_exchange(name)) {
            Some("the target cannot declare its dead-letter exchange; consume it in the source, or use --exclude")
        } else if is_limited {
            Some(
                "RabbitMQ counts an interrupted move towards its delivery limit, and drops or dead-letters a message beyond \
                 that; set delivery-limit to -1 in an operator policy, or pass --accept-delivery-limits",
            )
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_quorum_queue_has_a_delivery_limit_unless_the_source_rules_it_out() {
        for (policy, reported, expected) in [
            (Value::Null, Value::Null, [true, true]),
            (json!({}), Value::Null, [false, true]),
            (json!({ "delivery-limit": 3 }), Value::Null, [true, true]),
            (json!({ "delivery-limit": -1 }), json!("unlimited"), [false, false]),
        ] {
            let listed = json!({ "type": "quorum", "effective_policy_definition": policy, "delivery_limit": reported });
            let queue = Queue { listed, count: Count::default() };
            assert_eq!(["3.13.7", "4.2.5"].map(|version| queue.has_delivery_limit(version)), expected, "{policy}");
        }
    }
}
