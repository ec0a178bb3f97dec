//! The shards of a namespace's MQTT service, and which one serves a client (ADR 0052).

use super::Kind;
use base::TopicName;

/// The topic through which the shards of one region exchange messages.
pub const MQTT_PEERS_TOPIC: &str = "__transaction_mqtt_peers";

/// The state topic of each shard but the first has this name, followed by its index.
pub(crate) const SHARD_TOPIC_PREFIX: &str = "__transaction_mqtt_shard_";

/// Whether this is [`super::MQTT_TOPIC`] or one of its partitions.
pub fn is_mqtt_log(topic: &TopicName) -> bool {
    topic.local().starts_with(super::MQTT_TOPIC) && topic.partitioned().local() == super::MQTT_TOPIC
}

/// Reads the index that ends the name of a state topic or subscription. Each index has one spelling.
pub(crate) fn parse_index(text: &str) -> Option<u8> {
    text.parse().ok().filter(|index| *index < Shard::COUNT_MAX && !text.starts_with(['0', '+']))
}

/// One of the hosts that share a service. AMQP has only the default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shard {
    pub index: u8,
    /// A power of two, up to [`Self::COUNT_MAX`].
    pub count: u8,
}

impl Default for Shard {
    fn default() -> Self {
        Self { index: 0, count: 1 }
    }
}

impl Shard {
    pub const COUNT_MAX: u8 = 16;

    /// Its remainder by the count is the index of the client's shard. It places stored sessions, so it must never change.
    pub fn hash(client_id: &str) -> u8 {
        let add = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        let fnv_1a = client_id.bytes().fold(0xcbf2_9ce4_8422_2325, add);
        // The low bits of FNV depend only on the low bits of each byte.
        (fnv_1a.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 56) as u8
    }

    pub fn of_client(client_id: &str, count: u8) -> Self {
        Self { index: Self::hash(client_id) % count, count }
    }

    pub fn serves(self, client_id: &str) -> bool {
        self.is_alone() || self == Self::of_client(client_id, self.count)
    }

    pub fn is_alone(self) -> bool {
        self.count == 1
    }

    pub fn is_valid_count(count: u8) -> bool {
        count.is_power_of_two() && count <= Self::COUNT_MAX
    }

    /// The local name of the state topic of the shard with this index.
    pub fn state_topic(kind: Kind, index: u8) -> String {
        if index == 0 { kind.state_topic().to_owned() } else { format!("{SHARD_TOPIC_PREFIX}{index}") }
    }

    /// Whether this is the [`Self::subscription`] of some shard.
    pub fn is_subscription(name: &str) -> bool {
        let is_suffix = |rest: &str| rest.is_empty() || rest.strip_prefix(".shard-").and_then(parse_index).is_some();
        name.strip_prefix(super::MQTT_TOPIC).is_some_and(is_suffix)
    }

    /// Its subscription to [`super::MQTT_TOPIC`] and to [`MQTT_PEERS_TOPIC`].
    pub fn subscription(self) -> String {
        match self.index {
            0 => super::MQTT_TOPIC.to_owned(),
            index => format!("{}.shard-{index}", super::MQTT_TOPIC),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_is_fixed() {
        assert_eq!(["a", "sensor-7", "ü"].map(Shard::hash), [96, 230, 100]);
    }

    #[test]
    fn similar_ids_spread_evenly() {
        let mut clients = [0; Shard::COUNT_MAX as usize];
        for number in 0..16_000 {
            clients[usize::from(Shard::of_client(&format!("device-{}", 2 * number), Shard::COUNT_MAX).index)] += 1;
        }
        assert!(clients.iter().all(|count| (900..1100).contains(count)), "{clients:?}");
    }
}
