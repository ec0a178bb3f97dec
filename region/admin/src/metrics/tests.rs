//! Tests of the metric names that dashboards use, and of the text format.

use super::MetricsPage;
use super::snapshot::MetricsSnapshot;
use api::stats::{DelayMetrics, FeatureMetrics, MetricsOptions, ReplicatorStats, SubscriptionMetrics, TopicMetrics};
use api::txn::CoordinatorStats;
use base::{RegionId, RegionName, SubscriptionName, TopicName};
use context::BrokerOptions;
use std::collections::BTreeSet;

/// The metrics that Pulsar's dashboards query.
const CORE: &str = "topics_count subscriptions_count producers_count consumers_count rate_in rate_out throughput_in \
    throughput_out msg_backlog storage_size storage_backlog_size storage_backlog_quota_limit storage_write_rate \
    storage_read_rate storage_write_latency_le_0_5 storage_write_latency_le_1 storage_write_latency_le_5 \
    storage_write_latency_le_10 storage_write_latency_le_20 storage_write_latency_le_50 storage_write_latency_le_100 \
    storage_write_latency_le_200 storage_write_latency_le_1000 storage_write_latency_overflow \
    storage_write_latency_count entry_size_le_128 entry_size_le_512 entry_size_le_1_kb entry_size_le_2_kb \
    entry_size_le_4_kb entry_size_le_16_kb entry_size_le_100_kb entry_size_le_1_mb entry_size_overflow \
    in_messages_total in_bytes_total out_messages_total out_bytes_total subscription_back_log subscription_delayed \
    subscription_msg_rate_out subscription_msg_rate_redeliver subscription_msg_throughput_out \
    subscription_unacked_messages consumer_msg_rate_redeliver replication_rate_in replication_rate_out \
    replication_throughput_in replication_throughput_out replication_backlog ml_cache_used_size ml_cache_evictions \
    ml_cache_hits_rate ml_cache_hits_throughput ml_cache_misses_rate ml_cache_misses_throughput \
    broker_publish_latency version_info storage_offloaded_size storage_read_latency_count";

fn topic(name: &str) -> TopicMetrics {
    let mut topic =
        TopicMetrics::new(TopicName::parse(&format!("persistent://acme/{name}")).unwrap(), Default::default());
    topic.entries.write_latency = [1, 2, 0, 0, 0, 0, 0, 0, 0, 1];
    topic.entries.size = [4, 0, 0, 0, 0, 0, 0, 0, 0];
    topic.storage.backlog_quota_limit_size = -1;
    let sub = SubscriptionMetrics::new(SubscriptionName::parse("s\"1\\").unwrap(), Default::default());
    topic.subscriptions.push(SubscriptionMetrics { consumers: vec![("c".into(), 1.0)], ..sub });
    topic.replication.push(("west".into(), ReplicatorStats { replication_delay_in_seconds: 7, ..Default::default() }));
    topic.counters.messages_in = 1;
    topic.counters.drops = [0, 4, 0, 0, 2];
    topic.namespace_counters.messages_in = 100;
    topic
}

fn chunks(topics: Vec<TopicMetrics>, metrics: MetricsOptions) -> Vec<String> {
    let options = BrokerOptions { metrics, ..BrokerOptions::standard(RegionName::parse("east").unwrap(), RegionId(1)) };
    let mut broker = api::admin_command::BrokerStats::default();
    broker.coordinators[2] = Some(CoordinatorStats { oldest_age_ms: 7500, ..Default::default() });
    let snapshot = Some(MetricsSnapshot {
        overdue_tables: 0,
        options,
        broker,
        tenants: Default::default(),
        members: Default::default(),
        disks: vec![Default::default()],
        obstacles: [(
            (base::NamespaceName::parse("a/b").unwrap(), RegionName::parse("west").unwrap()),
            [(parity::StateKind::Ports, 1)].into(),
        )]
        .into(),
        failovers: super::failover::Failovers {
            namespaces: vec![(base::NamespaceName::parse("a/b").unwrap(), Default::default())],
            voters: [(RegionName::parse("west").unwrap(), true)].into(),
            emptied: 0,
        },
        batches: vec![topics],
    });
    MetricsPage { census: snapshot, ..MetricsPage::default() }.into_chunks().collect()
}

fn group_series() -> String {
    let group = serde_json::from_str(r#"{"name":"g","partitions":[{"topic":"a","offset":3,"lag":7}]}"#).unwrap();
    let groups = vec![(base::NamespaceName::parse("acme/orders").unwrap(), group)];
    let metrics = super::kafka_groups::KafkaMetrics { groups, left_out: 0, unavailable: 0 };
    let mut families = super::text::Families::default();
    metrics.add(&mut families, &super::text::Labels::default());
    families.collect()
}

#[test]
fn a_group_has_one_series_for_all_partitions_and_none_for_an_unknown_age() {
    let mut topics = vec![topic("orders/a-partition-0"), topic("orders/a-partition-1"), topic("orders/read-by-kafka")];
    topics.iter_mut().for_each(|topic| topic.subscriptions[0].backlog.msg_backlog_no_delayed = 4);
    topics[2].subscriptions[0].is_internal = true;
    let name = topics[0].subscriptions[0].name.to_string();
    let read =
        |messages, since_ms| [(name.clone(), api::stats::SubscriptionLag { messages, since_ms: Some(since_ms) })];
    let mut survey = super::groups::GroupMetrics { taken_ms: 10_000, ..Default::default() };
    let series = |survey: &super::groups::GroupMetrics| {
        let mut families = super::text::Families::default();
        survey.add(&mut families, &super::text::Labels::default(), std::slice::from_ref(&topics), 10);
        let page: String = families.collect();
        [values(&page, "meridian_group_lag_messages"), values(&page, "meridian_group_lag_seconds")]
    };
    survey.subscription_lags.insert(topics[0].name.clone(), read(400, 3_000).into());
    assert_eq!(series(&survey), [vec![404.0], vec![]], "the second partition was not read");
    survey.subscription_lags.insert(topics[1].name.clone(), read(40, 1_000).into());
    assert_eq!(series(&survey), [vec![440.0], vec![9.0]]);
}

fn page() -> String {
    let mut first = topic("orders/a");
    first.subscriptions[0].consumers.push(("c".into(), 2.0));
    chunks(vec![first, topic("orders/b")], MetricsOptions::default()).concat()
}

/// A page for namespaces with two, five and three topics.
fn limited(metrics: MetricsOptions) -> String {
    let of = |(namespace, count)| (0..count).map(move |index| topic(&format!("{namespace}/{index}")));
    chunks([("a", 2), ("b", 5), ("c", 3)].into_iter().flat_map(of).collect(), metrics).concat()
}

fn values(page: &str, name: &str) -> Vec<f64> {
    let lines = page.lines().filter(|line| line.split('{').next() == Some(name));
    lines.map(|line| line.rsplit(' ').next().unwrap().parse().unwrap()).collect()
}

#[test]
fn every_core_metric_is_present_folded_or_not() {
    assert_eq!(CORE.split_whitespace().count(), 60);
    for page in [page(), limited(MetricsOptions { topic_level: false, series_max: 0 })] {
        for name in CORE.split_whitespace() {
            assert!(!values(&page, &format!("pulsar_{name}")).is_empty(), "{name}");
        }
    }
}

#[test]
fn over_the_limit_the_largest_namespaces_are_folded_and_no_more_than_it_takes() {
    let within = |series_max| limited(MetricsOptions { topic_level: true, series_max });
    let mut page = within(0);
    for expected in [&[4.0, 4.0, 20.0, 4.0, 4.0, 4.0][..], &[4.0, 4.0, 20.0, 12.0], &[8.0, 20.0, 12.0]] {
        let series = page.lines().filter(|line| line.contains("=\"acme")).count();
        assert_eq!(values(&page, "meridian_metrics_series"), [series as f64]);
        assert_eq!(within(series), page, "what fits exactly stays");
        page = within(series - 1);
        assert_eq!(values(&page, "pulsar_entry_size_count"), expected, "MetricsPage M2");
    }
    assert_eq!(within(1), page, "no namespace is left out");
    assert!(!page.contains("topic=") && !page.contains("subscription="));
    assert_eq!(values(&page, "pulsar_in_messages_total"), [100.0; 3], "MetricsPage M3");
    assert_eq!(values(&page, "pulsar_storage_backlog_quota_limit"), [-1.0; 3]);
    assert_eq!(values(&page, "pulsar_replication_delay_in_seconds"), [7.0; 3]);
}

#[test]
fn families_are_contiguous_with_one_type_and_no_duplicate_series() {
    let page = page();
    let mut kinds = BTreeSet::new();
    let mut series = BTreeSet::new();
    let mut family = "";
    for line in page.lines().filter(|line| !line.starts_with("# HELP ")) {
        if let Some(rest) = line.strip_prefix("# TYPE ") {
            family = rest.split(' ').next().unwrap();
            assert!(kinds.insert(family), "Families M1: {family} has two TYPE lines");
            continue;
        }
        let (labelled, value) = line.rsplit_once(' ').unwrap();
        let name = labelled.split('{').next().unwrap();
        assert!(
            name == family || [format!("{family}_sum"), format!("{family}_count")].contains(&name.to_owned()),
            "{line}"
        );
        assert!(value.parse::<f64>().is_ok() && labelled.contains("cluster=\"east\""), "{line}");
        assert!(series.insert(labelled), "twice: {line}");
    }
}

#[test]
fn series_have_the_labels_that_dashboards_filter_by() {
    let page = page();
    let topic = "cluster=\"east\",namespace=\"acme/orders\",topic=\"persistent://acme/orders/a\"";
    for line in [
        format!("pulsar_storage_write_latency_le_1{{{topic}}} 2"),
        format!("pulsar_storage_write_latency_count{{{topic}}} 4"),
        format!("pulsar_entry_size_le_128{{{topic}}} 4"),
        format!("pulsar_msg_backlog{{{topic},remote_cluster=\"local\"}} 0"),
        format!("pulsar_replication_backlog{{{topic},remote_cluster=\"west\"}} 0"),
        format!("pulsar_consumer_msg_rate_redeliver{{{topic},subscription=\"s\\\"1\\\\\",consumer_name=\"c\"}} 3"),
    ] {
        assert!(page.lines().any(|own| own == line), "{line}\n{page}");
    }
}

#[test]
fn a_long_page_is_split_into_chunks_of_whole_lines() {
    let pieces = chunks((0..2000).map(|index| topic(&format!("orders/{index}"))).collect(), MetricsOptions::default());
    assert!(pieces.len() > 100 && pieces.iter().all(|piece| piece.len() < 70_000 && piece.ends_with('\n')));
    let whole = pieces.concat();
    let kinds: Vec<&str> = whole.lines().filter(|line| line.starts_with("# TYPE ")).collect();
    assert!(kinds.is_sorted(), "Families M1");
    assert_eq!(whole.lines().filter(|line| line.starts_with("pulsar_rate_in{")).count(), 2000);
    assert_eq!(kinds.iter().filter(|line| line.contains(" pulsar_rate_in ")).count(), 1, "Families M1");
}

#[test]
fn only_topics_that_use_a_feature_have_its_series_and_m2_folding_sums_them() {
    let delayed = |name, pending| {
        let delays = Some(DelayMetrics { pending, index_memory_bytes: 0 });
        TopicMetrics { features: Some(Box::new(FeatureMetrics { delays, ..Default::default() })), ..topic(name) }
    };
    for (topic_level, expected) in [(true, &[2.0, 3.0][..]), (false, &[5.0])] {
        let topics = vec![delayed("orders/a", 2), topic("orders/b"), delayed("orders/c", 3)];
        let page = chunks(topics, MetricsOptions { topic_level, series_max: 0 }).concat();
        assert_eq!(values(&page, "meridian_delayed_messages"), expected);
        assert!(!page.contains("pulsar_compaction_") && !page.contains("pulsar_txn_tb_"));
    }
}

#[test]
fn only_the_coordinators_of_this_node_have_series() {
    let page = page();
    assert_eq!(values(&page, "pulsar_txn_active_count"), [0.0]);
    assert!(page.contains(r#"meridian_txn_oldest_age_seconds{cluster="east",coordinator_id="2"} 7"#), "{page}");
}

#[test]
fn documented_alert_metrics_exist() {
    const GUIDE: &str = include_str!("../../../../docs/guides/monitoring.md");
    const OTHER_EXPORTERS: &str = concat!(
        include_str!("../../../../worker/worker/src/api/metrics.rs"),
        include_str!("../../../../protocols/mqtt/src/metrics.rs"),
        include_str!("../../../../protocols/amqp/src/queues/admin.rs")
    );
    /// Exported by the server's I/O layer, or relayed by it. `chaos/live/python/monitoring.py` scrapes them.
    const OF_THE_SERVER: [&str; 10] = [
        "meridian_table_up",
        "meridian_table_maintenance_up",
        "meridian_slow_steps_total",
        "meridian_metadata_size_bytes",
        "meridian_metadata_limit_bytes",
        "meridian_certificate_start_seconds",
        "meridian_certificate_end_seconds",
        "meridian_audit_dropped_total",
        "meridian_volume_free_bytes",
        "meridian_volume_size_bytes",
    ];
    let page = [page(), group_series()].concat();
    let alerts = GUIDE.split("\n## ").find(|section| section.starts_with("Alerts")).unwrap();
    let text = alerts.split(|c: char| !c.is_alphanumeric() && c != '_');
    let ours =
        |word: &&str| ["pulsar_", "meridian_", "auditor_", "replication_"].iter().any(|own| word.starts_with(own));
    let watched: BTreeSet<&str> = text.filter(ours).collect();
    assert!(watched.len() > 10, "{watched:?}");
    for name in watched {
        let is_there = page
            .lines()
            .any(|line| line.strip_prefix("# TYPE ").is_some_and(|rest| rest.split(' ').next() == Some(name)));
        assert!(
            is_there || OTHER_EXPORTERS.contains(&format!("\"{name}\"")) || OF_THE_SERVER.contains(&name),
            "{name}"
        );
    }
}
