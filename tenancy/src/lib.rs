//! Tenants, namespaces, policies and quotas: ownership, policy resolution, authorization and limits.
//!
//! [`keys`] lays out the metadata, [`Directory`] is its local cache, [`admit`] and [`authorize`] control access,
//! [`EffectivePolicies`] resolves policies, [`RateLimiter`] and [`HierarchicalLimit`] enforce rates, [`check_backlog`] and
//! [`TenantUsage`] enforce sizes.
//!
//! **Out of scope**  Authentication (`auth`), storing metadata (`meta`), acting on the decisions (`broker`, `admin`).

pub mod accounts;
pub mod acl;
pub mod keys;
pub mod lineage;
pub mod object_limits;
pub mod region_removal;
pub mod service;

mod acl_needs;
mod authorize;
mod auto_failover;
mod backlog;
mod bundle;
mod caller;
mod cluster;
mod defaults;
mod denial;
mod digest;
mod directory;
mod effective;
mod field_merge;
mod filter_grants;
mod generations;
mod geo_durability;
mod hierarchy;
mod lenient;
mod limiter;
mod local_settings;
mod log_copies;
mod offload;
mod offload_credentials;
mod operation;
mod placement;
mod policies;
mod primary;
mod rates;
mod request_rates;
mod resource_group;
mod retention;
mod revocation;
mod role_quotas;
mod round_robin;
mod service_permissions;
mod settings;
mod shared_rate;
mod storage_class;
mod tenant;
mod tombstones;
mod topic_policies;
mod usage;
mod users;
mod values;

pub use authorize::{authorize, is_permitted};
pub use auto_failover::{
    AutoFailover, AutoFailoverError, AutoFailoverState, ElectionResult, FailoverSettings, Standby,
};
pub use backlog::{
    Backlog, BacklogAction, BacklogExcess, BacklogPolicy, BacklogQuota, BacklogQuotaType, BacklogQuotas, check_backlog,
};
pub use bundle::{BUNDLES_DEFAULT, BUNDLES_MAX, BundleRange, Bundles, SplitError, topic_hash};
pub use caller::{Authorization, Caller, CallerError, Interface, OwnedCaller, ProxyRules, admit};
pub use cluster::{ClusterAnnouncement, ClusterData};
pub use defaults::{Balancing, BrokerDefaults, Rollover};
pub use denial::Denied;
pub use digest::digest_of;
pub use directory::functions::{FunctionTopic, RESTORING_FUNCTIONS, is_table_subscription};
pub use directory::groups::topic_identity;
pub use directory::kafka::{KAFKA_RETENTION_MINUTES, KAFKA_TOPIC};
pub use directory::kafka_cleanup::{CleanupPolicy, KAFKA_TOMBSTONE_MS, KafkaCleanup};
pub use directory::kafka_log::{
    KAFKA_CONFIG_PREFIX, KAFKA_INHERITED_PREFIX, KAFKA_POLICY_CONFIGS, KAFKA_REPLICAS_MAX, KAFKA_REPLICATION_FACTOR,
    KafkaLog,
};
pub use directory::queues::is_temporary_topic;
pub use directory::services::{RESTORING_SERVICES, ServiceTopic, is_state_log};
pub use directory::topic_ids::{TopicId, TopicInfo};
pub use directory::{Directory, DirectoryChange, PartitionedRecord, TopicDigests, TopicRecord};
pub use effective::{EffectiveLimits, EffectivePolicies, EffectiveRates, EffectiveStorage, PolicySources};
pub use field_merge::{ChangeHistory, FieldVersion, FieldVersions, SenderRole};
pub use filter_grants::FilterGrants;
pub use generations::{Generation, Generations};
pub use geo_durability::GeoDurability;
pub use hierarchy::{HierarchicalLimit, LimitId, LimitLevel, PathRates};
pub use limiter::{Burst, CREDIT, DEBT_MAX, RateLimiter};
pub use local_settings::{LOCAL_SETTINGS, PolicyScope};
pub use log_copies::{ELECTION_GAP, FAILOVER_GAP, FormerCopies, LogCopies};
pub use offload::EffectiveOffload;
pub use offload_credentials::{OffloadPolicies, remove_credentials};
pub use operation::{Object, Operation};
pub use placement::{
    BookieInfo, FailureDomain, FailureDomains, IsolationFailover, IsolationPolicies, IsolationPolicy, Racks,
    ResourceQuota, UnloadScope,
};
pub use policies::{LocalPolicies, OffloadThreshold, Policies, PolicyRecord, RESTORED_UNTIL, RESTORING};
pub use primary::{PrimaryAuthor, PrimaryError, PrimaryPhase, PrimaryRecord, PrimaryTransition, Publishers, ServedBy};
pub use rates::{DispatchRate, PublishRate, PublishRates, Rate, SubscribeRate};
pub use request_rates::RequestRates;
pub use resource_group::ResourceGroup;
pub use retention::Retention;
pub use revocation::{Revocation, RevocationTarget, Revocations, RevokedToken};
pub use role_quotas::{DEFAULT_ROLE, Direction, RoleLimit, RoleQuotas, RoleQuotasPatch};
pub use round_robin::DeficitRoundRobin;
pub use service_permissions::service_permissions;
pub use settings::{RegionSetting, SettingScope, SettingType};
pub use shared_rate::{PeerId, SharedRate, Thousandths};
pub use storage_class::StorageClass;
pub use tenant::{NewNamespaces, TenantInfo, TenantMirror};
pub use tombstones::{Tombstone, Tombstones};
pub use topic_policies::{LocalValues, TopicPolicies, TopicPolicyRecord};
pub use usage::{LimitReached, Resource, TenantLimits, TenantUsage};
pub use users::record::{SECRETS_MAX, UserRecord, UserSecret};
pub use users::{USER_TOMBSTONES_MAX, USERS_DEFAULT_MAX, Users};
pub use values::{
    AutoSubscriptionCreation, AutoTopicCreation, BookieAffinity, DelayedDelivery, EntryFilters,
    InactiveTopicDeleteMode, InactiveTopics, Persistence, PolicyError, SchemaCompatibility, SubType,
    SubscriptionAuthMode,
};
