//! Tests that every policy has an effect at each of its levels, and a row in `docs/reference/policy-effects.md`.
//!
//! Each case runs without its policy, with the policy set while clients are connected, and after a restart. A record field that
//! is in none of the lists here fails the last test.

use super::probes::*;
use super::{fixture, set_at_run_time, topic, with_clients};
use crate::fixture::{TestBroker, options};
use serde::de::{self, DeserializeOwned, Visitor};
use serde_json::{Value, json};
use tenancy::{BrokerDefaults, Policies, RegionSetting, SettingScope, TenantInfo, TopicPolicies, keys};

/// The policy's name in the docs; where it is stored, as `level.field`, with `[]` for a map by cluster; its value; the equivalent
/// region settings; and a probe that detects its effect.
type Case = (&'static str, &'static str, &'static str, &'static str, fn(&mut TestBroker) -> bool);

const PUBLISH: &str = "namespace.publishMaxMessageRate[] topic.publishRate namespace.namespacePublishRate tenant.publishRate \
                       tenant.producerPublishRate";
const DISPATCH: &str = "namespace.topicDispatchRate[] namespace.clusterDispatchRate[] topic.dispatchRate \
                        namespace.namespaceDispatchRate tenant.dispatchRate";
const OF_SUBSCRIPTION: &str = "namespace.subscriptionDispatchRate[] topic.subscriptionDispatchRate";
const DELAYS: &str = "namespace.delayed_delivery_policies topic.delayedDelivery";
const QUOTAS: &str = "namespace.backlog_quota_map topic.backlogQuotas";
const GROUP: &str = "namespace.resource_group_name topic.resourceGroup";

#[rustfmt::skip]
const CASES: &[Case] = &[
    ("publishRate", PUBLISH, r#"{"publishThrottlingRateInMsg":10}"#, "maxPublishRatePerTopicInMessages=10", publishing_is_slowed),
    ("publishRate", PUBLISH, r#"{"publishThrottlingRateInByte":1200}"#, "maxPublishRatePerTopicInBytes=1200", publishing_is_slowed),
    ("publishRate", "", "null", "brokerPublisherThrottlingMaxMessageRate=10", publishing_is_slowed),
    ("publishRate", "", "null", "brokerPublisherThrottlingMaxByteRate=1200", publishing_is_slowed),
    ("dispatchRate", DISPATCH, r#"{"dispatchThrottlingRateInMsg":20,"ratePeriodInSecond":2}"#, "dispatchThrottlingRatePerTopicInMsg=10", delivery_is_slowed),
    ("dispatchRate", DISPATCH, r#"{"dispatchThrottlingRateInByte":1200}"#, "dispatchThrottlingRatePerTopicInByte=1200", delivery_is_slowed),
    ("dispatchRate", "", "null", "dispatchThrottlingRateInMsg=10", delivery_is_slowed),
    ("dispatchRate", "", "null", "dispatchThrottlingRateInByte=1200", delivery_is_slowed),
    ("subscriptionDispatchRate", OF_SUBSCRIPTION, r#"{"dispatchThrottlingRateInMsg":10}"#, "dispatchThrottlingRatePerSubscriptionInMsg=10", delivery_is_slowed),
    ("subscriptionDispatchRate", "topic.dispatchRateOfSubscription", r#"{"s":{"dispatchThrottlingRateInByte":1200}}"#, "dispatchThrottlingRatePerSubscriptionInByte=1200", delivery_is_slowed),
    ("resourcegroup", GROUP, r#""publishRateInMsgs""#, "", publishing_is_slowed),
    ("resourcegroup", GROUP, r#""publishRateInBytes""#, "", publishing_is_slowed),
    ("resourcegroup", GROUP, r#""dispatchRateInMsgs""#, "", delivery_is_slowed),
    ("resourcegroup", GROUP, r#""dispatchRateInBytes""#, "", delivery_is_slowed),
    ("subscribeRate", "namespace.clusterSubscribeRate[] topic.subscribeRate", r#"{"subscribeThrottlingRatePerConsumer":2,"ratePeriodInSecond":10}"#,
        "subscribeThrottlingRatePerConsumer=2 subscribeRatePeriodPerConsumerInSecond=10", third_subscribe_is_refused),
    ("messageTTL", "namespace.message_ttl_in_seconds topic.messageTtlS", "5", "ttlDurationDefaultInSeconds=5", backlog_shrinks),
    ("backlogQuota", QUOTAS, r#"{"message_age":{"limitTime":5,"policy":"consumer_backlog_eviction"}}"#,
        "backlogQuotaDefaultLimitSecond=5 backlogQuotaDefaultRetentionPolicy=consumer_backlog_eviction", backlog_shrinks),
    ("backlogQuota", QUOTAS, r#"{"destination_storage":{"limitSize":500,"policy":"consumer_backlog_eviction"}}"#,
        "backlogQuotaDefaultLimitBytes=500 backlogQuotaDefaultRetentionPolicy=CONSUMER_BACKLOG_EVICTION", backlog_shrinks),
    ("retention", "namespace.retention_policies topic.retention", r#"{"retentionTimeInMinutes":60,"retentionSizeInMB":1}"#,
        "defaultRetentionTimeInMinutes=60 defaultRetentionSizeInMB=1", acknowledged_messages_stay),
    ("subscriptionExpirationTime", "namespace.subscription_expiration_time_minutes topic.subscriptionExpirationMinutes", "1", "subscriptionExpirationTimeMinutes=1", subscription_expires),
    ("inactiveTopicPolicies", "namespace.inactive_topic_policies topic.inactiveTopics",
        r#"{"deleteWhileInactive":true,"maxInactiveDurationSeconds":5,"inactiveTopicDeleteMode":"delete_when_subscriptions_caught_up"}"#,
        "brokerDeleteInactiveTopicsEnabled=true brokerDeleteInactiveTopicsMaxInactiveDurationSeconds=5 brokerDeleteInactiveTopicsFrequencySeconds=99 \
         brokerDeleteInactiveTopicsMode=delete_when_subscriptions_caught_up", topic_is_deleted),
    ("compactionThreshold", "namespace.compaction_threshold topic.compactionThresholdBytes", "500", "brokerServiceCompactionThresholdInBytes=500", topic_is_compacted),
    ("deduplication", "namespace.deduplicationEnabled topic.deduplicationEnabled", "true", "", duplicate_is_dropped),
    ("writeCaching", "namespace.writeCaching", "true", "", add_is_cached),
    ("delayedDelivery", DELAYS, r#"{"active":false}"#, "delayedDeliveryEnabled=false", delay_is_ignored),
    ("delayedDelivery", DELAYS, r#"{"active":true,"maxDeliveryDelayInMillis":5000}"#, "delayedDeliveryMaxDelayInMillis=5000", long_delay_is_refused),
    ("maxMessageSize", "topic.maxMessageSize tenant.maxMessageSize", "1000", "", large_message_is_refused),
    ("maxProducersPerTopic", "namespace.max_producers_per_topic topic.maxProducers tenant.maxProducers", "1", "maxProducersPerTopic=1", producer_is_refused),
    ("maxConnections", "tenant.maxConnections", "2", "", producer_is_refused),
    ("maxConsumersPerTopic", "namespace.max_consumers_per_topic topic.maxConsumers tenant.maxConsumers", "1", "maxConsumersPerTopic=1", new_subscription_is_refused),
    ("maxConsumersPerSubscription", "namespace.max_consumers_per_subscription topic.maxConsumersPerSubscription", "1", "maxConsumersPerSubscription=1", consumer_is_refused),
    ("maxSubscriptionsPerTopic", "namespace.max_subscriptions_per_topic topic.maxSubscriptionsPerTopic tenant.maxSubscriptionsPerTopic", "1", "maxSubscriptionsPerTopic=1", new_subscription_is_refused),
    ("maxTopicsPerNamespace", "namespace.max_topics_per_namespace tenant.maxTopics", "1", "maxTopicsPerNamespace=1", new_topic_is_refused),
    ("maxUnackedMessagesPerConsumer", "namespace.max_unacked_messages_per_consumer topic.maxUnackedMessagesOnConsumer", "2", "maxUnackedMessagesPerConsumer=2", delivery_stops),
    ("maxUnackedMessagesPerSubscription", "namespace.max_unacked_messages_per_subscription topic.maxUnackedMessagesOnSubscription tenant.maxUnackedMessagesPerSubscription", "2", "maxUnackedMessagesPerSubscription=2", delivery_stops),
    ("autoTopicCreation", "namespace.autoTopicCreationOverride", r#"{"allowAutoTopicCreation":false}"#, "allowAutoTopicCreation=false", new_topic_is_refused),
    ("autoTopicCreation", "namespace.autoTopicCreationOverride", r#"{"allowAutoTopicCreation":true,"topicType":"partitioned","defaultNumPartitions":3}"#,
        "allowAutoTopicCreationType=partitioned defaultNumPartitions=5 maxNumPartitionsPerPartitionedTopic=3", new_topic_has_three_partitions),
    ("autoSubscriptionCreation", "namespace.autoSubscriptionCreationOverride topic.autoSubscriptionCreation", r#"{"allowAutoSubscriptionCreation":false}"#,
        "allowAutoSubscriptionCreation=FALSE", new_subscription_is_refused),
    ("subscriptionTypesEnabled", "namespace.subscription_types_enabled topic.subscriptionTypesEnabled", r#"["Shared"]"#, "subscriptionTypesEnabled=shared,Key_Shared", new_subscription_is_refused),
    ("encryptionRequired", "namespace.encryption_required", "true", "encryptionRequireOnProducer=true", producer_is_refused),
    ("schemaCompatibilityStrategy", "namespace.schema_compatibility_strategy topic.schemaCompatibility", r#""ALWAYS_INCOMPATIBLE""#,
        "schemaCompatibilityStrategy=ALWAYS_INCOMPATIBLE", second_schema_is_refused),
    ("schemaAutoUpdateCompatibilityStrategy", "namespace.schema_auto_update_compatibility_strategy", r#""AutoUpdateDisabled""#, "", second_schema_is_refused),
    ("isAllowAutoUpdateSchema", "namespace.is_allow_auto_update_schema", "false", "isAllowAutoUpdateSchemaEnabled=false", second_schema_is_refused),
    ("schemaValidationEnforced", "namespace.schema_validation_enforced topic.schemaValidationEnforced", "true", "isSchemaValidationEnforced=true", producer_without_schema_is_refused),
];

/// Policies that need more than one broker's clients: name, fields, and the file and name of the test that shows their effect.
#[rustfmt::skip]
const TESTED_ELSEWHERE: &[(&str, &str, &str, &str)] = &[
    ("replicatorDispatchRate", "namespace.replicatorDispatchRate topic.replicatorDispatchRate namespace.namespaceReplicationRate tenant.replicationRate",
        include_str!("../../topic_tests/outgoing.rs"), "a_topic_its_namespace_and_its_tenant_send_no_faster_than_their_policies_say"),
    ("replication", "namespace.replication_clusters", include_str!("../../topic_tests/outgoing.rs"), "messages_published_here_are_sent_in_order_until_the_other_region_has_them"),
    ("allowedClusters", "namespace.allowed_clusters topic.replicationClusters", include_str!("../../topic_tests/inactive.rs"), "a_topic_is_sent_to_the_regions_that_it_chooses_and_its_namespace_allows"),
    ("allowedClusters", "tenant.allowedClusters", include_str!("../../../../admin/src/tests/settings.rs"), "a_tenant_has_namespaces_in_its_allowed_clusters_only"),
    ("replicateSubscriptionState", "namespace.replicate_subscription_state topic.replicateSubscriptionState",
        include_str!("../../topic_tests/replicated.rs"), "policies_and_admin_requests_control_subscription_replication"),
    ("maxMemoryBytes", "tenant.maxMemoryBytes", include_str!("../../session/tests/memory.rs"), "a_tenant_at_its_memory_quota_creates_nothing_and_still_consumes"),
    ("maxStoredBytes", "tenant.maxStoredBytes", include_str!("../../topic_tests/storage_quota.rs"), "producers_are_refused_until_consumers_have_made_room"),
    ("offloadThreshold", "namespace.offload_threshold namespace.offload_threshold_in_seconds namespace.offload_deletion_lag_ms",
        include_str!("../../topic_tests/offload_policies.rs"), "thresholds_and_the_lag_apply_without_a_client"),
    ("offloadPolicies", "namespace.offload_policies topic.offloadPolicies",
        include_str!("../../topic_tests/offload_policies.rs"), "a_policy_that_names_a_forbidden_bucket_offloads_nothing_and_says_why"),
    ("geoDurability", "namespace.geoDurability topic.geoDurability", include_str!("../../topic_tests/receipts.rs"), "switching_the_effective_policy_to_async_unblocks_publishing"),
    ("storageClass", "namespace.storageClass topic.storageClass", include_str!("../../topic_tests/storage_class.rs"), "the_class_applies_from_the_first_ledger_and_to_a_running_topic"),
    ("deduplicationSnapshotInterval", "namespace.deduplicationSnapshotIntervalSeconds topic.deduplicationSnapshotIntervalS",
        include_str!("../../topic_tests/deduplication.rs"), "the_snapshot_interval_comes_from_topic_namespace_or_server"),
    ("persistence", "namespace.persistence topic.persistence", include_str!("unloaded.rs"), "the_next_ledger_has_the_replicas_that_the_policies_require"),
    ("permissions", "namespace.auth_policies tenant.adminRoles", include_str!("../../session/tests/revocation.rs"), "only_handles_that_lost_their_permission_are_closed"),
    ("subscriptionAuthMode", "namespace.subscription_auth_mode", include_str!("../../../../../tenancy/tests/authorize.rs"), "prefix_mode_demands_the_role_as_the_prefix"),
    ("mqttPermissions", "namespace.mqttPermissions", include_str!("../../../../../tenancy/tests/services.rs"), "filters_apply_to_their_role_or_to_every_authenticated_one_until_a_suspension"),
    ("mqttShards", "namespace.mqttShards", include_str!("../../session/tests/services.rs"), "more_shards_restart_the_host_and_start_without_clients"),
    ("isRetired", "topic.isRetired", include_str!("../../../../../tenancy/tests/services.rs"), "a_retired_topic_is_deleted_once_it_is_unused"),
    ("publishBurstSeconds", "tenant.publishBurstSeconds", include_str!("../../session/tests/quotas.rs"), "a_burst_passes_at_once_and_is_saved_up_again"),
    ("roleQuotas", "tenant.roleQuotas", include_str!("../../session/tests/role_quotas.rs"), "the_connections_of_a_role_share_its_rate_and_each_role_has_the_default"),
    ("lookupRate", "tenant.lookupRate", include_str!("../../session/tests/quotas.rs"), "lookups_over_the_rate_are_to_be_tried_again"),
    ("connectionRate", "tenant.connectionRate", include_str!("../../session/tests/storms.rs"), "new_connections_over_the_rate_must_retry_and_existing_ones_continue"),
    ("quotasOverAllRegions", "tenant.quotasOverAllRegions", include_str!("../../session/tests/remote_quotas.rs"), "a_global_rate_is_shared_by_two_regions_and_applies_to_each_while_partitioned"),
    ("keepQuotas", "tenant.keepQuotas", include_str!("../../../../admin/src/tests/default_quotas.rs"), "an_update_keeps_the_quotas_that_it_omits"),
    ("suspended", "tenant.suspended", include_str!("../../session/tests/quotas.rs"), "a_suspended_tenant_loses_its_clients_and_nothing_else"),
    ("shareWeight", "tenant.shareWeight", include_str!("../../session/tests/shares.rs"), "two_floods_get_through_by_their_weights"),
    ("adminRate", "tenant.adminRate", include_str!("../../../../admin/src/tests/quotas.rs"), "requests_over_the_rate_are_refused_but_not_those_of_super_users_or_other_tenants"),
    ("maxAcls", "tenant.maxAcls", include_str!("../../../../admin/src/tests/acls.rs"), "concurrent_creations_stay_within_the_quota"),
    ("maxUsers", "tenant.maxUsers", include_str!("../../../../admin/src/tests/users.rs"), "concurrent_creations_stay_within_the_quota"),
    ("bundles", "namespace.bundles", include_str!("../../ownership/tests.rs"), "a_split_survives_a_policy_change_but_not_the_loss_of_the_bundle"),
];

/// The admin API stores these and warns that they have no effect.
const NO_EFFECT: &str = "namespace.migrated namespace.latency_stats_sample_rate \
    namespace.dispatcherPauseOnAckStatePersistentEnabled topic.dispatcherPauseOnAckStatePersistent \
    namespace.entryFilters topic.entryFilters namespace.allowed_topic_property_keys_for_metrics \
    namespace.scalableTopicAutoScalePolicy namespace.is_allow_auto_update_schema_with_replicator";
/// Workers enforce these, not the broker.
const FOR_WORKERS: &str = "tenant.maxFunctionCpuMillis tenant.maxFunctionMemoryBytes tenant.maxSqlMemoryBytes \
     tenant.maxSqlSeconds tenant.maxSqlQueries";
const NO_POLICIES: &str =
    "namespace.properties namespace.deleted tenant.createdMs tenant.predecessor tenant.fields tenant.mirror";

fn store(broker: &mut TestBroker, place: &str, value: &Value) {
    for (rate, most) in [
        ("publishRateInMsgs", 10),
        ("publishRateInBytes", 1200),
        ("dispatchRateInMsgs", 10),
        ("dispatchRateInBytes", 1200),
    ] {
        broker.put(keys::resource_group_key(rate), &json!({ rate: most }));
    }
    let (level, field) = place.split_once('.').unwrap();
    let fields =
        field.strip_suffix("[]").map_or_else(|| json!({ field: value }), |field| json!({ field: { "east": value } }));
    match level {
        "tenant" => broker.put(keys::tenant_key(topic().tenant()), &fields),
        "namespace" => broker.put(keys::namespace_key(topic().namespace()), &json!({ "policies": fields })),
        _ => broker.put(keys::topic_policies_key(&topic()), &json!({ "policies": fields })),
    }
}

#[test]
fn clients_notice_nothing_without_a_policy() {
    let noticed: Vec<&str> =
        CASES.iter().filter(|(.., probe)| probe(&mut fixture(|_| ()))).map(|case| case.0).collect();
    assert_eq!(noticed, [""; 0]);
}

#[test]
fn every_policy_applies_at_once_to_a_loaded_topic_and_after_a_restart() {
    let mut ignored = Vec::new();
    for (_, places, value, _, probe) in CASES {
        for (place, restarts) in places.split_whitespace().flat_map(|place| [(place, false), (place, true)]) {
            let mut broker = fixture(|_| ());
            store(&mut broker, place, &serde_json::from_str(value).unwrap());
            if restarts {
                broker.restart();
                broker = with_clients(broker);
            }
            ignored.extend((!probe(&mut broker)).then_some((place, value, restarts)));
        }
    }
    assert_eq!(ignored, []);
}

#[test]
fn region_settings_apply_where_no_policy_is_set() {
    let mut ignored = Vec::new();
    for (.., settings, probe) in CASES.iter().filter(|case| !case.3.is_empty()) {
        let mut defaults = BrokerDefaults::standalone();
        let mut later = Vec::new();
        for (name, value) in settings.split_whitespace().map(|pair| pair.split_once('=').unwrap()) {
            let setting = RegionSetting::all().iter().find(|setting| setting.name == name).unwrap();
            match setting.scope {
                SettingScope::AtRunTime => later.push((name, value)),
                SettingScope::AtStart | SettingScope::OwnFile => (setting.set)(&mut defaults, value).unwrap(),
            }
        }
        let mut broker = with_clients(TestBroker::with_defaults(options(), defaults, |_| ()));
        later.into_iter().for_each(|(name, value)| set_at_run_time(&mut broker, name, value));
        ignored.extend((!probe(&mut broker)).then_some(*settings));
    }
    assert_eq!(ignored, [""; 0]);
}

#[test]
fn a_stored_setting_that_cannot_be_used_counts_as_absent_and_is_reported() {
    let mut broker = fixture(|_| ());
    set_at_run_time(&mut broker, "allowAutoTopicCreation", "perhaps");
    assert!(!new_topic_is_refused(&mut broker) && broker.alarms[0].contains("neither true nor false"));
}

/// A deserializer that captures the field names of a record.
struct Fields<'a>(&'a mut &'static [&'static str]);

impl<'de> de::Deserializer<'de> for Fields<'_> {
    type Error = de::value::Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Self::Error> {
        Err(de::Error::custom("there are no values"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        *self.0 = fields;
        self.deserialize_any(visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct seq tuple
        tuple_struct map enum identifier ignored_any
    }
}

fn fields_of<T: DeserializeOwned>(level: &str) -> Vec<String> {
    let mut fields: &[&str] = &[];
    assert!(T::deserialize(Fields(&mut fields)).is_err() && !fields.is_empty());
    fields.iter().map(|field| format!("{level}.{field}")).collect()
}

#[test]
fn every_accepted_policy_has_a_test_and_a_row_in_the_docs() {
    const PAGE: &str = include_str!("../../../../../docs/reference/policy-effects.md");
    for (_, _, file, test) in TESTED_ELSEWHERE {
        assert!(file.contains(&format!("#[test]\nfn {test}()")), "there is no test {test}");
    }
    let shown = CASES.iter().map(|case| (case.0, case.1)).chain(TESTED_ELSEWHERE.iter().map(|case| (case.0, case.1)));
    for (name, _) in shown.clone() {
        let mut first_cells = PAGE.lines().filter_map(|line| line.split('|').nth(1));
        assert!(
            first_cells.any(|cell| cell.contains(&format!("`{name}`"))),
            "docs/reference/policy-effects.md has no row for {name}"
        );
    }
    let places =
        shown.map(|(_, places)| places).chain([NO_EFFECT, FOR_WORKERS, NO_POLICIES]).flat_map(str::split_whitespace);
    let known: Vec<&str> = places.map(|place| place.trim_end_matches("[]")).collect();
    let mut fields =
        [fields_of::<TenantInfo>("tenant"), fields_of::<Policies>("namespace"), fields_of::<TopicPolicies>("topic")]
            .concat();
    fields.retain(|field| !known.contains(&field.as_str()));
    assert!(fields.is_empty(), "no test shows the effect of {fields:?}: add a case, or warn that they have none");
}
