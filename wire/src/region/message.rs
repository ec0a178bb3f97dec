//! Messages between the brokers of two regions that belong to no link and are never stored.
//!
//! On the wire a message has the frame kind of a metadata record, under a reserved key. Metadata keys start with `/`, and a
//! receiver ignores a record whose key it does not know. So a new message needs no new protocol version. Only this module knows
//! the reserved keys.
//!
//! **Tests**  `wire/tests/region_messages.rs`.

use super::RegionFrame;
use base::{NamespaceName, NodeId, RegionId, TenantName};
use bytes::Bytes;

/// Reserved keys; they are never reused.
mod key {
    pub(super) const CLUSTER: &str = "cluster";
    pub(super) const FAILOVER: &str = "failover";
    pub(super) const INVENTORY: &str = "inventory";
    pub(super) const LISTENERS: &str = "listeners";
    pub(super) const QUOTA_USAGE: &str = "quota-use";
    /// The value names a tenant for its users, or a namespace for its ACLs.
    pub(super) const RECORDS_REQUEST: &str = "users-request";
    pub(super) const SEALS: &str = "seals";
    pub(super) const TRANSACTION: &str = "transaction";
    pub(super) const KAFKA_PREFIX: &str = "kafka/";
    pub(super) const KAFKA_NODES: &str = "kafka/nodes";
    pub(super) const KAFKA_NO_PORT: &str = "kafka/no-port";
    /// A namespace follows.
    pub(super) const KAFKA_GROUPS_PREFIX: &str = "kafka/groups/";
}

/// A message for a component of another region's broker, which also defines the content of each `Bytes` field. Any may be lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegionMessage {
    /// The sender's addresses and certificate authorities. It is valid only on a direct connection.
    Cluster { announcement: Bytes },
    /// A lease renewal, a vote or another message of an automatic failover.
    Failover { message: Bytes },
    /// Digests of the metadata of namespaces that have a primary region.
    Inventory { announcement: Bytes },
    /// The region's advertised listeners.
    Listeners { announcement: Bytes },
    /// One node's usage of the quotas that tenants share between regions.
    QuotaUsage { node: NodeId, report: Bytes },
    /// Requests all users of a tenant.
    UsersRequest { tenant: TenantName },
    /// Requests all ACLs of a namespace.
    AclsRequest { namespace: NamespaceName },
    /// A page of the comparison of evicted topics, or a response to one.
    Seals { message: Bytes },
    /// Between a transaction log and a coordinator or topic in another region.
    Transaction { message: Bytes },
    /// The Kafka addresses and the bundles of the region's nodes.
    KafkaNodes { announcement: Bytes },
    /// The response to `KafkaNodes` of a region without a Kafka port, so that a switchover need not wait for its groups.
    NoKafkaPort,
    /// From one group coordinator of the namespace to another.
    KafkaGroups { namespace: NamespaceName, frame: Bytes },
    /// A Kafka message of a newer version. A gateway passes it to every node, because those may have been upgraded already.
    UnknownKafka(RawRecord),
}

/// The wire form of a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RawRecord {
    pub key: String,
    pub version: u64,
    pub value: Option<Bytes>,
}

impl RegionMessage {
    pub fn to_record(&self) -> RawRecord {
        let record = |key: &str, value: Bytes| RawRecord { key: key.to_owned(), version: 0, value: Some(value) };
        match self {
            Self::Cluster { announcement } => record(key::CLUSTER, announcement.clone()),
            Self::Failover { message } => record(key::FAILOVER, message.clone()),
            Self::Inventory { announcement } => record(key::INVENTORY, announcement.clone()),
            Self::Listeners { announcement } => record(key::LISTENERS, announcement.clone()),
            Self::QuotaUsage { node, report } => {
                RawRecord { key: key::QUOTA_USAGE.to_owned(), version: node.0, value: Some(report.clone()) }
            }
            Self::UsersRequest { tenant } => record(key::RECORDS_REQUEST, tenant.to_string().into()),
            Self::AclsRequest { namespace } => record(key::RECORDS_REQUEST, namespace.to_string().into()),
            Self::Seals { message } => record(key::SEALS, message.clone()),
            Self::Transaction { message } => record(key::TRANSACTION, message.clone()),
            Self::KafkaNodes { announcement } => record(key::KAFKA_NODES, announcement.clone()),
            Self::NoKafkaPort => RawRecord { key: key::KAFKA_NO_PORT.to_owned(), version: 0, value: None },
            Self::KafkaGroups { namespace, frame } => {
                record(&format!("{}{namespace}", key::KAFKA_GROUPS_PREFIX), frame.clone())
            }
            Self::UnknownKafka(unknown) => unknown.clone(),
        }
    }

    /// `None` if the record is no message that this version knows.
    fn from_record(record: &RawRecord) -> Option<Self> {
        let value = record.value.clone().unwrap_or_default();
        match record.key.as_str() {
            key::CLUSTER => Some(Self::Cluster { announcement: value }),
            key::FAILOVER => Some(Self::Failover { message: value }),
            key::INVENTORY => Some(Self::Inventory { announcement: value }),
            key::LISTENERS => Some(Self::Listeners { announcement: value }),
            key::QUOTA_USAGE => Some(Self::QuotaUsage { node: NodeId(record.version), report: value }),
            key::RECORDS_REQUEST => Self::records_request(&value),
            key::SEALS => Some(Self::Seals { message: value }),
            key::TRANSACTION => Some(Self::Transaction { message: value }),
            key::KAFKA_NODES => Some(Self::KafkaNodes { announcement: value }),
            key::KAFKA_NO_PORT => Some(Self::NoKafkaPort),
            other => {
                if let Some(name) = other.strip_prefix(key::KAFKA_GROUPS_PREFIX)
                    && let Ok(namespace) = NamespaceName::parse(name)
                {
                    return Some(Self::KafkaGroups { namespace, frame: value });
                }
                if other.starts_with(key::KAFKA_PREFIX) {
                    return Some(Self::UnknownKafka(record.clone()));
                }
                None
            }
        }
    }

    fn records_request(value: &[u8]) -> Option<Self> {
        let name = String::from_utf8_lossy(value);
        if let Ok(tenant) = TenantName::parse(&name) {
            return Some(Self::UsersRequest { tenant });
        }
        let namespace = NamespaceName::parse(&name).ok()?;
        Some(Self::AclsRequest { namespace })
    }
}

impl RawRecord {
    /// An unknown key stays a `Policy` frame, which a relay forwards unchanged and the broker ignores.
    pub(super) fn into_frame(self, sender: RegionId) -> RegionFrame {
        match RegionMessage::from_record(&self) {
            Some(message) => RegionFrame::Message { sender, message },
            None => RegionFrame::Policy { key: self.key, version: self.version, writer: sender, value: self.value },
        }
    }
}
