//! The layout of metadata keys. Only the ledger key, which storage needs too, is defined elsewhere: `LedgerId::key`.
//!
//! Builders (`tenant_key`, `topic_key`, …), prefixes for range reads and watches, and [`Key::parse`]. Local topic names are
//! percent-encoded, so that a slash always separates parts.
//!
//! ```text
//! /tenants/T                      /clusters/C                      /namespaces/T/N
//! /partitioned/T/N/DOMAIN/LOCAL   /topics/T/N/DOMAIN/LOCAL         /topic-policies/T/N/DOMAIN/LOCAL
//! /ml/T/N/DOMAIN/LOCAL            /ledgers/ID                      /counters/ledger
//! /schemas/T/N/LOCAL              /schemas/T/N/LOCAL/VERSION       /dynamic-config/NAME
//! /nodes/ID                       /alive/ID                        /owners/T/N/BUNDLE
//! /placement/isolation/C          /placement/domains/C             /placement/racks
//! /placement/quota                /health/ID
//! /cookies/HEX                    /stamps/ID                       /counters/node
//! /revoked-tokens/id/ID           /revoked-tokens/subject/ROLE      /homes/T/N
//! /deleted/T/N                    /deleted/T/N/DOMAIN/LOCAL        /resource-groups/NAME
//! /encryption/tenants/T           /encryption/nodes/ID             /encryption/master
//! /usage/T/N/NODE                 /ml/T/N/DOMAIN/LOCAL!usage       /accountants/ID
//! /pages/ml/T/N/DOMAIN/LOCAL/ID   (built by `managed`)             /counters/skipped-ledgers
//! /generations/T/N/DOMAIN/LOCAL   /ballots/T/N                     /voter
//! /emptied/T/N                    /replaced-nodes/ID               /removed-regions
//! /left-disks/HEX                 /recovery
//! /users/T/NAME                   /default-quotas                  /private-metrics
//! /acls/T/N/EFFECT/ROLE/RESOURCE/PATTERN/OPERATION/NAME[/EXCHANGE]
//! /table-files/live/T/N/ID         /table-files/deleted/T/N/ID      /deleted-tenants/T
//! ```
//!
//! **Invariants**
//! - I1  a key that parses prints to the same text: no two texts name one object.
//!
//! **Out of scope**  The values, and their readers and writers.

mod escape;

use crate::BundleRange;
use crate::acl::Acl;
use crate::revocation::RevocationTarget;
use auth::UserName;
use base::{Domain, LedgerId, NamespaceName, NodeId, RegionName, TenantName, TopicName};
pub use escape::{decode, encode};

pub const TENANTS: &str = "/tenants/";
pub const CLUSTERS: &str = "/clusters/";
pub const NAMESPACES: &str = "/namespaces/";
pub const PARTITIONED: &str = "/partitioned/";
pub const TOPICS: &str = "/topics/";
pub const TOPIC_POLICIES: &str = "/topic-policies/";
pub const MANAGED_LEDGERS: &str = "/ml/";
pub const LEDGERS: &str = LedgerId::KEY_PREFIX;
pub const SCHEMAS: &str = "/schemas/";
pub const RESOURCE_GROUPS: &str = "/resource-groups/";
pub const DYNAMIC_CONFIG: &str = "/dynamic-config/";
/// Node records: identity and addresses.
pub const NODES: &str = "/nodes/";
/// Which nodes count as alive, with the incarnation that does.
pub const ALIVE: &str = "/alive/";
/// Which node serves each bundle.
pub const OWNERS: &str = "/owners/";
/// Placement rules for bundles and replicas.
pub const PLACEMENT: &str = "/placement/";
/// The groups and racks of all bookies.
pub const RACKS: &str = "/placement/racks";
/// The resource quota of bundles that have none.
pub const DEFAULT_RESOURCE_QUOTA: &str = "/placement/quota";
/// The managed ledgers of the nodes' health checks.
pub const HEALTH_LOGS: &str = "/health/";
/// Node ids, by the cookie of the disk to which each was assigned.
pub const COOKIES: &str = "/cookies/";
/// Per-node counters that detect a stale copy of a node's disk.
pub const STAMPS: &str = "/stamps/";
/// The primary region of each namespace that has one.
pub const PRIMARIES: &str = "/homes/";
/// What this region knows of each automatic failover, as a voter.
pub const BALLOTS: &str = "/ballots/";
/// Written by each node that becomes the region's voter.
pub const VOTER: &str = "/voter";
/// The protected namespaces that this region had before it started on old or empty disks.
pub const EMPTIED: &str = "/emptied/";
/// The users that tenants have created.
pub const USERS: &str = "/users/";
pub const ACLS: &str = "/acls/";
/// Token revocations.
pub const REVOKED_TOKENS: &str = "/revoked-tokens/";
/// Tombstones of topics and namespaces deleted here that may still exist in other regions.
pub const DELETED: &str = "/deleted/";
/// The deletions of topics in protected namespaces.
pub const GENERATIONS: &str = "/generations/";
/// All records for encryption at rest.
pub const ENCRYPTION: &str = "/encryption/";
/// The wrapped keys of tenants.
pub const TENANT_KEYS: &str = "/encryption/tenants/";
/// The master keys that each node has.
pub const NODE_MASTER_KEYS: &str = "/encryption/nodes/";
/// The master key that wraps new keys.
pub const MASTER_KEY: &str = "/encryption/master";
/// Usage counters per namespace and node.
pub const USAGE: &str = "/usage/";
/// The ids under which removed nodes counted usage, for new nodes to take.
pub const FREE_USAGE_IDS: &str = "/free-usage-ids/";
/// Suffix of a topic's usage mark, which makes it sort right after the key of the topic's log.
pub const USAGE_MARK: &str = "!usage";
/// Where the files of each table are: in existing namespaces, and in deleted ones until a worker has deleted the files.
pub const TABLE_FILES: &str = "/table-files/live/";
pub const DELETED_TABLE_FILES: &str = "/table-files/deleted/";
/// The secret behind the tokens of workers and functions.
pub const TOKEN_SECRET: &str = "/secrets/internal-tokens";
/// The quotas that a new tenant gets.
pub const DEFAULT_QUOTAS: &str = "/default-quotas";
/// Absent in a region that an older version founded, whose `/metrics` stays open by default.
pub const PRIVATE_METRICS: &str = "/private-metrics";
/// The region's latest recovery from a lost majority.
pub const RECOVERY: &str = "/recovery";
/// All counters.
pub const COUNTERS: &str = "/counters/";
/// The counter of ledger numbers, for `MetaRequest::Reserve`.
pub const LEDGER_COUNTER: &str = "/counters/ledger";
/// The ledger numbers that the counter has skipped.
pub const SKIPPED_LEDGERS: &str = "/counters/skipped-ledgers";
/// The counter of node numbers, for `MetaRequest::Reserve`.
pub const NODE_COUNTER: &str = "/counters/node";

/// Creating a key under these is refused first when the metadata store fills up.
pub const GROWTH_PREFIXES: [&str; 8] = [TENANTS, USERS, ACLS, NAMESPACES, PARTITIONED, TOPICS, SCHEMAS, TABLE_FILES];

/// The prefixes that a [`crate::Directory`] must be fed with.
pub const DIRECTORY_PREFIXES: [&str; 14] = [
    TENANTS,
    CLUSTERS,
    NAMESPACES,
    PARTITIONED,
    TOPICS,
    TOPIC_POLICIES,
    DYNAMIC_CONFIG,
    RESOURCE_GROUPS,
    REVOKED_TOKENS,
    PRIMARIES,
    DELETED,
    GENERATIONS,
    USERS,
    ACLS,
];

/// A key, read back. Families that only their owners read (`/ml/`) are parsed as far as others need them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Key {
    Tenant(TenantName),
    Cluster(RegionName),
    Namespace(NamespaceName),
    Partitioned(TopicName),
    Topic(TopicName),
    TopicPolicies(TopicName),
    ManagedLedger(TopicName),
    Ledger(LedgerId),
    LedgerCounter,
    DynamicConfig(String),
    ResourceGroup(String),
    Node(NodeId),
    Alive(NodeId),
    Owner(NamespaceName, BundleRange),
    Cookie(u64),
    Stamp(NodeId),
    NodeCounter,
    RevokedTokens(RevocationTarget),
    Primary(NamespaceName),
    /// One version of a topic's schema.
    Schema(TopicName, u64),
    DeletedNamespace(NamespaceName),
    DeletedTopic(TopicName),
    Generation(TopicName),
    User(UserName),
    Acl(NamespaceName, Acl),
}

impl Key {
    /// Reads a key; `None` for every text that no builder here makes.
    pub fn parse(text: &str) -> Option<Self> {
        let key = Self::read(text)?;
        // I1: reject non-canonical spellings (an over-encoded byte, a leading zero).
        (key.text() == text).then_some(key)
    }

    fn read(text: &str) -> Option<Self> {
        if text == LEDGER_COUNTER {
            return Some(Self::LedgerCounter);
        }
        if text == NODE_COUNTER {
            return Some(Self::NodeCounter);
        }
        let (family, rest) = text.strip_prefix('/')?.split_once('/')?;
        Some(match family {
            "tenants" => Self::Tenant(TenantName::parse(rest).ok()?),
            "clusters" => Self::Cluster(RegionName::parse(rest).ok()?),
            "namespaces" => Self::Namespace(NamespaceName::parse(rest).ok()?),
            "homes" => Self::Primary(NamespaceName::parse(rest).ok()?),
            "partitioned" => Self::Partitioned(read_topic(rest)?),
            "topics" => Self::Topic(read_topic(rest)?),
            "topic-policies" => Self::TopicPolicies(read_topic(rest)?),
            "generations" => Self::Generation(read_topic(rest)?),
            "ml" => Self::ManagedLedger(read_topic(rest)?),
            "schemas" => {
                let (name, version) = rest.rsplit_once('/')?;
                let (namespace, local) = name.rsplit_once('/')?;
                let topic = TopicName::new(Domain::Persistent, NamespaceName::parse(namespace).ok()?, &decode(local)?);
                Self::Schema(topic.ok()?, version.parse().ok()?)
            }
            "deleted" => match read_topic(rest) {
                Some(topic) => Self::DeletedTopic(topic),
                None => Self::DeletedNamespace(NamespaceName::parse(rest).ok()?),
            },
            "users" => {
                let (tenant, name) = rest.split_once('/')?;
                Self::User(UserName::new(TenantName::parse(tenant).ok()?, name).ok()?)
            }
            "acls" => read_acl(rest)?,
            "ledgers" => Self::Ledger(LedgerId(rest.parse().ok()?)),
            "dynamic-config" => Self::DynamicConfig(decode(rest)?),
            "resource-groups" => Self::ResourceGroup(decode(rest)?),
            "nodes" => Self::Node(NodeId(rest.parse().ok()?)),
            "alive" => Self::Alive(NodeId(rest.parse().ok()?)),
            "owners" => {
                let (namespace, bundle) = rest.rsplit_once('/')?;
                Self::Owner(NamespaceName::parse(namespace).ok()?, BundleRange::parse(bundle)?)
            }
            "cookies" => Self::Cookie(u64::from_str_radix(rest, 16).ok()?),
            "stamps" => Self::Stamp(NodeId(rest.parse().ok()?)),
            "revoked-tokens" => {
                let (kind, name) = rest.split_once('/').filter(|(_, name)| !name.is_empty())?;
                Self::RevokedTokens(match kind {
                    "id" => RevocationTarget::Id(decode(name)?),
                    "subject" => RevocationTarget::Subject(decode(name)?),
                    _ => return None,
                })
            }
            _ => return None,
        })
    }

    /// The key's text.
    pub fn text(&self) -> String {
        match self {
            Self::Tenant(name) => tenant_key(name),
            Self::Cluster(name) => cluster_key(name),
            Self::Namespace(name) => namespace_key(name),
            Self::Partitioned(topic) => partitioned_key(topic),
            Self::Topic(topic) => topic_key(topic),
            Self::TopicPolicies(topic) => topic_policies_key(topic),
            Self::ManagedLedger(topic) => managed_ledger_key(topic),
            Self::Ledger(id) => id.key(),
            Self::LedgerCounter => LEDGER_COUNTER.to_owned(),
            Self::DynamicConfig(name) => dynamic_config_key(name),
            Self::ResourceGroup(name) => resource_group_key(name),
            Self::Node(node) => node_key(*node),
            Self::Alive(node) => alive_key(*node),
            Self::Owner(namespace, bundle) => owner_key(namespace, *bundle),
            Self::Cookie(cookie) => cookie_key(*cookie),
            Self::Stamp(node) => stamp_key(*node),
            Self::NodeCounter => NODE_COUNTER.to_owned(),
            Self::RevokedTokens(tokens) => revoked_key(tokens),
            Self::Primary(name) => primary_key(name),
            Self::Schema(topic, version) => schema_version_key(topic, *version),
            Self::DeletedNamespace(name) => deleted_namespace_key(name),
            Self::DeletedTopic(topic) => deleted_topic_key(topic),
            Self::Generation(topic) => generation_key(topic),
            Self::User(user) => user_key(user),
            Self::Acl(namespace, acl) => acl_key(namespace, acl),
        }
    }
}

pub fn tenant_keys_key(tenant: &TenantName) -> String {
    format!("{TENANT_KEYS}{tenant}")
}

pub fn deleted_tenant_key(tenant: &TenantName) -> String {
    format!("/deleted-tenants/{tenant}")
}

pub fn tenant_key(tenant: &TenantName) -> String {
    format!("{TENANTS}{tenant}")
}

pub fn users_prefix(tenant: &TenantName) -> String {
    format!("{USERS}{tenant}/")
}

pub fn user_key(user: &UserName) -> String {
    users_prefix(user.tenant()) + user.name()
}

pub fn acls_prefix(namespace: &NamespaceName) -> String {
    format!("{ACLS}{namespace}/")
}

pub fn acl_key(namespace: &NamespaceName, acl: &Acl) -> String {
    let role = encode(&acl.role);
    let name = encode(&acl.name);
    let resource = acl.resource.name();
    let pattern = acl.pattern.name();
    let operation = acl.operation.name();
    let key = format!("{ACLS}{namespace}/{}/{role}/{resource}/{pattern}/{operation}/{name}", acl.effect.name());
    if acl.exchange.is_empty() { key } else { format!("{key}/{}", encode(&acl.exchange)) }
}

fn read_acl(text: &str) -> Option<Key> {
    let segments = Vec::from_iter(text.split('/'));
    let [tenant, local, effect, role, resource, pattern, operation, name, ref rest @ ..] = segments[..] else {
        return None;
    };
    let exchange = decode(rest.first().copied().unwrap_or_default())?;
    let effect = effect.parse().ok()?;
    let resource = resource.parse().ok()?;
    let pattern = pattern.parse().ok()?;
    let operation = operation.parse().ok()?;
    let acl = Acl { role: decode(role)?, resource, name: decode(name)?, pattern, operation, effect, exchange };
    Some(Key::Acl(NamespaceName::new(tenant, local).ok()?, acl))
}

pub fn cluster_key(cluster: &RegionName) -> String {
    format!("{CLUSTERS}{cluster}")
}

pub fn namespace_key(namespace: &NamespaceName) -> String {
    format!("{NAMESPACES}{namespace}")
}

/// The primary region of a namespace.
pub fn primary_key(namespace: &NamespaceName) -> String {
    format!("{PRIMARIES}{namespace}")
}

/// The mark of a protected namespace whose data this region has lost.
pub fn emptied_key(namespace: &NamespaceName) -> String {
    format!("{EMPTIED}{namespace}")
}

/// Reads an [`emptied_key`].
pub fn read_emptied_key(text: &str) -> Option<NamespaceName> {
    NamespaceName::parse(text.strip_prefix(EMPTIED)?).ok()
}

/// The prefix of a tenant's namespaces.
pub fn namespaces_prefix(tenant: &TenantName) -> String {
    format!("{NAMESPACES}{tenant}/")
}

/// The record of a partitioned topic: its number of partitions.
pub fn partitioned_key(topic: &TopicName) -> String {
    topic_text(PARTITIONED, topic)
}

pub fn partitioned_prefix(namespace: &NamespaceName) -> String {
    format!("{PARTITIONED}{namespace}/")
}

/// The record that a topic, or one partition, exists.
pub fn topic_key(topic: &TopicName) -> String {
    topic_text(TOPICS, topic)
}

pub fn topics_prefix(namespace: &NamespaceName) -> String {
    format!("{TOPICS}{namespace}/")
}

pub fn topic_policies_key(topic: &TopicName) -> String {
    topic_text(TOPIC_POLICIES, topic)
}

pub fn topic_policies_prefix(namespace: &NamespaceName) -> String {
    format!("{TOPIC_POLICIES}{namespace}/")
}

/// The managed ledger of a topic: its chain of ledgers.
pub fn managed_ledger_key(topic: &TopicName) -> String {
    topic_text(MANAGED_LEDGERS, topic)
}

/// The position up to which a topic's usage is counted.
pub fn usage_mark_key(topic: &TopicName) -> String {
    managed_ledger_key(topic) + USAGE_MARK
}

/// One node's usage counters for a namespace.
pub fn usage_key(namespace: &NamespaceName, node: NodeId) -> String {
    format!("{USAGE}{namespace}/{node}")
}

/// The usage of a namespace's functions. No node has the number 0, and earlier versions ignore the record's fields.
pub fn function_usage_key(namespace: &NamespaceName) -> String {
    usage_key(namespace, NodeId(0))
}

/// Reads a [`usage_key`].
pub fn read_usage_key(text: &str) -> Option<(NamespaceName, NodeId)> {
    let (namespace, node) = text.strip_prefix(USAGE)?.rsplit_once('/')?;
    Some((NamespaceName::parse(namespace).ok()?, NodeId(node.parse().ok()?)))
}

pub fn usage_prefix(tenant: &TenantName) -> String {
    format!("{USAGE}{tenant}/")
}

/// Names the last transaction by which a node added to usage.
pub fn accountant_key(node: NodeId) -> String {
    format!("/accountants/{node}")
}

/// The schema record of a topic. All partitions and both domains of a name share one schema, as in Pulsar.
pub fn schema_key(topic: &TopicName) -> String {
    format!("{SCHEMAS}{}/{}", topic.namespace(), encode(topic.partitioned().local()))
}

/// One version of a topic's schema; versions sort as numbers.
pub fn schema_version_key(topic: &TopicName, version: u64) -> String {
    format!("{}/{version:020}", schema_key(topic))
}

pub fn schemas_prefix(namespace: &NamespaceName) -> String {
    format!("{SCHEMAS}{namespace}/")
}

/// The tombstone of a namespace.
pub fn deleted_namespace_key(namespace: &NamespaceName) -> String {
    format!("{DELETED}{namespace}")
}

/// The tombstone of a topic.
pub fn deleted_topic_key(topic: &TopicName) -> String {
    topic_text(DELETED, topic)
}

pub fn deleted_topics_prefix(namespace: &NamespaceName) -> String {
    format!("{DELETED}{namespace}/")
}

/// The deletions of a topic, a partition or a partitioned topic.
pub fn generation_key(topic: &TopicName) -> String {
    topic_text(GENERATIONS, topic)
}

pub fn generations_prefix(namespace: &NamespaceName) -> String {
    format!("{GENERATIONS}{namespace}/")
}

pub fn resource_group_key(name: &str) -> String {
    format!("{RESOURCE_GROUPS}{}", encode(name))
}

/// A setting changed at run time.
pub fn dynamic_config_key(name: &str) -> String {
    format!("{DYNAMIC_CONFIG}{}", encode(name))
}

/// A node's identity and addresses.
pub fn node_key(node: NodeId) -> String {
    format!("{NODES}{node}")
}

/// Which incarnation of a node counts as alive; absent: none does.
pub fn alive_key(node: NodeId) -> String {
    format!("{ALIVE}{node}")
}

/// Which node serves a bundle.
pub fn owner_key(namespace: &NamespaceName, bundle: BundleRange) -> String {
    format!("{OWNERS}{namespace}/{bundle}")
}

/// The owner records of one namespace.
pub fn owners_prefix(namespace: &NamespaceName) -> String {
    format!("{OWNERS}{namespace}/")
}

/// All isolation policies of a cluster.
pub fn isolation_key(cluster: &RegionName) -> String {
    format!("{PLACEMENT}isolation/{cluster}")
}

/// All failure domains of a cluster.
pub fn failure_domains_key(cluster: &RegionName) -> String {
    format!("{PLACEMENT}domains/{cluster}")
}

/// The log that a node's health check writes.
pub fn health_log_key(node: NodeId) -> String {
    format!("{HEALTH_LOGS}{node}")
}

/// The node id assigned to the disk with this cookie, which makes registration idempotent.
pub fn cookie_key(cookie: u64) -> String {
    format!("{COOKIES}{cookie:016x}")
}

/// Exists for a node that the region has removed by itself, because it has left or another one has replaced it.
pub fn replaced_key(node: NodeId) -> String {
    format!("/replaced-nodes/{node}")
}

/// Exists for the disk of a node that has left the region, all of whose entries are on other nodes.
pub fn left_key(cookie: u64) -> String {
    format!("/left-disks/{cookie:016x}")
}

/// A counter that a running node increments every few seconds, here and on its disk, to detect a stale disk copy.
pub fn stamp_key(node: NodeId) -> String {
    format!("{STAMPS}{node}")
}

/// The revocation of these tokens.
pub fn revoked_key(tokens: &RevocationTarget) -> String {
    match tokens {
        RevocationTarget::Id(id) => format!("{REVOKED_TOKENS}id/{}", encode(id)),
        RevocationTarget::Subject(subject) => format!("{REVOKED_TOKENS}subject/{}", encode(subject)),
    }
}

fn topic_text(prefix: &str, topic: &TopicName) -> String {
    format!("{prefix}{}/{}/{}", topic.namespace(), topic.domain().as_str(), encode(topic.local()))
}

fn read_topic(rest: &str) -> Option<TopicName> {
    let mut parts = rest.split('/');
    let tenant = parts.next()?;
    let namespace = parts.next()?;
    let domain = parts.next()?;
    let local = parts.next()?;
    if parts.next().is_some() {
        return None;
    }
    TopicName::new(Domain::parse(domain)?, NamespaceName::new(tenant, namespace).ok()?, &decode(local)?).ok()
}
