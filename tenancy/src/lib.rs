//! Tenants, namespaces, policies, quotas: who owns what, what holds where, who may do it, and how much.
//!
//! **What**  [`keys`] lays out the metadata, [`Directory`] is its local view, [`admit`] and [`authorize`] decide, [`EffectivePolicies`]
//! resolves, [`RateLimiter`] and [`HierarchicalLimit`] keep rates, [`check_backlog`] and [`TenantUsage`] keep sizes.
//!
//! **Not here**  Proving identities (`auth`), storing metadata (`meta`), acting on a verdict (`broker`, `admin`).

pub mod keys;

mod authorize;
mod backlog;
mod bundle;
mod caller;
mod cluster;
mod defaults;
mod deleted;
mod directory;
mod effective;
mod fields;
mod geo_durability;
mod hierarchy;
mod home;
mod lenient;
mod limiter;
mod operation;
mod placement;
mod policies;
mod rates;
mod request_rates;
mod resource_group;
mod revocation;
mod settings;
mod shared_rate;
mod tenant;
mod topic_policies;
mod turns;
mod usage;
mod values;

pub use authorize::{Authorization, Denied, authorize};
pub use backlog::{
    Backlog, BacklogExcess, BacklogPolicy, BacklogQuota, BacklogQuotaType, BacklogQuotas, BacklogVerdict, check_backlog,
};
pub use bundle::{BUNDLES_DEFAULT, BUNDLES_MAX, BundleRange, Bundles, SplitError, topic_hash};
pub use caller::{Caller, CallerError, Door, ProxyRules, admit};
pub use cluster::ClusterData;
pub use defaults::{Balancing, BrokerDefaults, Rollover};
pub use deleted::{Deleted, DeletedRecord};
pub use directory::{Change, Directory, PartitionedRecord, TopicRecord};
pub use effective::{EffectiveLimits, EffectivePolicies, EffectiveRates, EffectiveStorage, PolicySources};
pub use fields::{Fields, Stamp};
pub use geo_durability::GeoDurability;
pub use hierarchy::{HierarchicalLimit, Level, LimitId, PathRates};
pub use home::{HomeAsk, HomeError, HomePhase, HomeRecord, HomeStamp, Publishers, Served};
pub use limiter::{Burst, CREDIT, DEBT_MAX, RateLimiter};
pub use operation::{Object, Operation};
pub use placement::{
    AutoFailover, BookieInfo, FailureDomain, FailureDomains, IsolationPolicies, IsolationPolicy, Racks, ResourceQuota,
    UnloadScope,
};
pub use policies::{LocalPolicies, Policies, PolicyRecord};
pub use rates::{DispatchRate, PublishRate, PublishRates, Rate, SubscribeRate};
pub use request_rates::RequestRates;
pub use resource_group::ResourceGroup;
pub use revocation::{Revocation, Revocations, Revoked, RevokedToken};
pub use settings::{Given, RegionSetting};
pub use shared_rate::{SharedRate, Sharer, Thousandths};
pub use tenant::TenantInfo;
pub use topic_policies::{TopicPolicies, TopicPolicyRecord};
pub use turns::Turns;
pub use usage::{LimitReached, Resource, TenantLimits, TenantUsage};
pub use values::{
    AutoSubscriptionCreation, AutoTopicCreation, BookieAffinity, DelayedDelivery, EntryFilters,
    InactiveTopicDeleteMode, InactiveTopics, OffloadPolicies, Persistence, PolicyError, Retention, SchemaCompatibility,
    SubscriptionAuthMode, SubscriptionKind,
};
