//! Routes for topics, subscriptions and schemas.

use crate::policies::permissions;
use crate::table::Route;
use crate::topics;
use crate::topics::{
    delayed, entry, key_lookup, list, log, lookup, offload, properties, schemas, start_offset, state, stats,
    subscriptions, unsupported,
};

/// The key follows the pattern (`router::key_path`).
pub(super) const KEYS: &[Route] = rows! { "topics/:domain/:tenant/:namespace/:topic";
    Get "/keys" (Topic ReadMessages) key_lookup::get;
};

/// These follow the policies of subscriptions, whose paths also match them.
pub(super) const DELAYED: &[Route] = rows! { "admin/v2/:domain/:tenant/:namespace/:topic/delayedMessages";
    Put "/:id" (Topic UpdateTopic) delayed::reschedule;
    Delete "/:id" (Topic UpdateTopic) delayed::cancel;
};

pub(super) const LOOKUP: &[Route] = rows! { "lookup/v2/topic/:domain/:tenant/:namespace/:topic";
    Get "" (Topic Lookup) lookup::broker;
    Get "/bundle" (Topic Lookup) lookup::bundle;
};

pub(super) const SCHEMAS: &[Route] = rows! { "admin/v2/schemas/:tenant/:namespace/:topic";
    Get "/schema" (Topic GetSchema) schemas::get;
    Get "/schema/:version" (Topic GetSchema) schemas::get_version;
    Get "/schemas" (Topic GetSchema) schemas::all;
    Get "/metadata" (Topic GetSchema) schemas::metadata;
    Post "/schema" (Topic PutSchema) schemas::post;
    Delete "/schema" (Topic DeleteSchema) schemas::delete;
    Post "/compatibility" (Topic GetSchema) schemas::compatibility;
    Post "/version" (Topic GetSchema) schemas::version_of;
};

pub(super) const TOPICS: &[Route] = rows! { "admin/v2/:domain/:tenant/:namespace";
    Get "" (Namespace ListVisibleTopics) list::of_domain;
    Get "/partitioned" (Namespace ListVisibleTopics) list::partitioned;
    Get "/:bundle" (Namespace ListVisibleTopics) list::of_bundle;
    Put "/:topic" (Topic CreateTopic) topics::create;
    Delete "/:topic" (Topic DeleteTopic) topics::delete;
    Get "/:topic/partitions" (Topic Lookup) topics::partitions;
    Put "/:topic/partitions" (Topic CreateTopic) topics::create_partitioned;
    Post "/:topic/partitions" (Topic UpdateTopic) topics::grow_partitions;
    Delete "/:topic/partitions" (Topic DeleteTopic) topics::delete_partitioned;
    Post "/:topic/createMissedPartitions" (Topic CreateTopic) topics::create_missed;
    Put "/:topic/unload" (Topic UnloadTopic) topics::unload;
    Post "/:topic/terminate" (Topic TerminateTopic) state::terminate;
    Post "/:topic/terminate/partitions" (Topic TerminateTopic) state::terminate_partitions;
    Get "/:topic/stats" (Topic ReadStats) stats::stats;
    Get "/:topic/partitioned-stats" (Topic ReadStats) stats::partitioned_stats;
    Get "/:topic/internalStats" (Topic ReadStats) stats::internal_stats;
    Get "/:topic/partitioned-internalStats" (Topic ReadStats) stats::partitioned_internal_stats;
    Get "/:topic/internal-info" (Topic ReadStats) log::internal_info;
    Get "/:topic/backlog" (Topic ReadStats) log::backlog;
    Put "/:topic/backlogSize" (Topic ReadStats) log::backlog_size;
    Get "/:topic/lastMessageId" (Topic ReadMessages) state::last_message_id;
    Get "/:topic/messageid/:time" (Topic ReadMessages) state::message_id_at;
    Get "/:topic/translatedOffset" (Topic Lookup) state::translated_offset;
    Get "/:topic/getMessageIdByIndex" (Topic ReadMessages) state::message_id_by_index;
    Get "/:topic/ledger/:ledger/entry/:entry" (Topic ReadMessages) entry::by_id;
    Get "/:topic/examinemessage" (Topic ReadMessages) entry::examine;
    Get "/:topic/delayedMessages" (Topic ReadMessages) delayed::list;
    Get "/:topic/compaction" (Topic CompactTopic) state::compaction;
    Put "/:topic/compaction" (Topic CompactTopic) state::compact;
    Get "/:topic/offload" (Topic OffloadTopic) offload::status;
    Put "/:topic/offload" (Topic OffloadTopic) offload::trigger;
    Post "/:topic/restore" (Broker WriteBroker) topics::restore::attach;
    Post "/:topic/sequenceIds" (Topic UpdateTopic) log::raise_sequence_ids;
    Post "/:topic/trim" (Topic TruncateTopic) log::trim;
    Delete "/:topic/truncate" (Topic TruncateTopic) log::truncate;
    Get "/:topic/shadowTopics" (Topic ReadTopicPolicies) unsupported::shadows;
    Put "/:topic/shadowTopics" (Topic WriteTopicPolicies) unsupported::set_shadows;
    Delete "/:topic/shadowTopics" (Topic WriteTopicPolicies) unsupported::remove_shadows;
    Get "/:topic/properties" (Topic ReadTopicPolicies) properties::get;
    Put "/:topic/properties" (Topic UpdateTopic) properties::add;
    Delete "/:topic/properties" (Topic UpdateTopic) properties::remove;
    Get "/:topic/permissions" (Topic ReadTopicPermissions) permissions::of_topic;
    Post "/:topic/permissions/:role" (Topic WriteTopicPermissions) permissions::grant_topic;
    Delete "/:topic/permissions/:role" (Topic WriteTopicPermissions) permissions::revoke_topic;
};

pub(super) const SUBSCRIPTIONS: &[Route] = rows! { "admin/v2/:domain/:tenant/:namespace/:topic";
    Get "/subscriptions" (Topic ListSubscriptions) subscriptions::list;
    Post "/all_subscription/expireMessages/:seconds" (Topic WriteTopicPolicies) subscriptions::expire_all;
    Put "/subscription/:subscription" (Subscription CreateSubscription) subscriptions::create;
    Delete "/subscription/:subscription" (Subscription Unsubscribe) subscriptions::delete;
    Post "/subscription/:subscription/skip_all" (Subscription SkipMessages) subscriptions::skip_all;
    Post "/subscription/:subscription/skip/:count" (Subscription SkipMessages) subscriptions::skip;
    Post "/subscription/:subscription/expireMessages/:seconds" (Subscription ExpireMessages) subscriptions::expire;
    Post "/subscription/:subscription/expireMessages" (Subscription ExpireMessages) subscriptions::expire_to_id;
    Post "/subscription/:subscription/resetcursor/:time" (Subscription ResetCursor) subscriptions::reset_to_time;
    Post "/subscription/:subscription/resetcursor" (Subscription ResetCursor) subscriptions::reset_to_id;
    Get "/subscription/:subscription/position/:nth" (Subscription Peek) entry::peek;
    Post "/subscription/:subscription/analyzeBacklog" (Subscription Peek) log::analyze;
    Get "/subscription/:subscription/offset" (Subscription Peek) start_offset::get;
    Post "/subscription/:subscription/offset/:offset" (Subscription ResetCursor) start_offset::set;
    Get "/subscription/:subscription/properties" (Subscription Peek) subscriptions::properties;
    Put "/subscription/:subscription/properties" (Subscription CreateSubscription) subscriptions::set_properties;
    Get "/subscription/:subscription/replicatedSubscriptionStatus" (Subscription Peek) subscriptions::is_replicated;
    Post "/subscription/:subscription/replicatedSubscriptionStatus" (Subscription CreateSubscription) subscriptions::set_replicated;
};
