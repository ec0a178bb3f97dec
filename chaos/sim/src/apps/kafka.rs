//! The Kafka workload. Each seed runs a random selection of applications on two partitioned topics.
//!
//! | modules | contents |
//! |---|---|
//! | `writers`, `readers`, `bounded`, `share`, `admin`, `takeover`, `failback`, `probes` | the applications |
//! | `producer`, `txn_producer`, `consumer`, `member`, `fetcher`, `offsets` | the clients, with the habits of Java's and of librdkafka |
//! | `client`, `metadata`, `connection`, `apis`, `records` | routing and encoding |

mod admin;
mod apis;
mod bounded;
mod client;
mod connection;
mod consumer;
mod context;
mod failback;
mod fetcher;
mod member;
mod metadata;
mod offsets;
mod probes;
mod producer;
mod readers;
mod records;
mod share;
mod takeover;
mod txn_producer;
mod writers;

use super::Layout;
use super::runtime::{App, TaskHandle};
use crate::check::kafka::{durable_records, unprocessed_record};
use crate::history::apps::kafka::{Fetch, Log, RoundTrip};
use crate::options::Geography;
use crate::queue::{SECOND, Time};
use ::admin::Method;
use admin::topics::{GROUP_RESOURCE, create_request, set_configs_request};
use client::Route;
use context::{Context, EVENTS, RESULTS, namespace};
use fetcher::Fetcher;
use kafka_protocol::ResponseError as Code;
use member::GroupProtocol;
use readers::Group;
use share::{SHARE_CONFIGS, SHARE_GROUP};
use std::collections::BTreeMap;
use std::rc::Rc;

/// A record that the final read does not get in this time is lost.
const FINAL_READ_TIMEOUT: Time = 60 * SECOND;

pub(super) async fn run(app: App, layout: Layout) {
    let mut context = Context {
        app: app.clone(),
        layout,
        partition_count: app.range(1, 3) as i32,
        is_draining: Rc::default(),
        is_drained: Rc::default(),
    };
    if context.has_protected_failover() {
        context.partition_count = 3; // For transactions that cross in part.
    }
    app.history().kafka.has_several_writers = context.clusters().len() > 1;
    app.history().kafka.is_protected = context.layout.options.geo.primary.protected;
    app.history().kafka.has_copies = context.layout.options.geo.primary.has_copies;
    app.history().kafka.is_lossless = context.layout.options.is_lossless();
    Box::pin(set_up(&context)).await;
    let (groups, mut readers) = start_readers(&context);
    app.begin_faults().await;
    app.join(start_writers(&context)).await;

    context.layout.wait_for_late_messages(&app).await;
    failback::fail_back(&context).await;
    context.is_draining.set(true);
    let has_results = app.history().kafka.transformed_topic.is_some();
    if has_results && app.operations().has_failover() {
        readers.extend(spawn(&context, "results", 1, readers::read_results));
    }
    app.wait_for(async || unprocessed_record(&app.history().kafka)).await;
    context.is_drained.set(true);
    app.join(readers).await;
    app.restart_all().await;
    for cluster in context.clusters() {
        Box::pin(read_back_logs(&context, cluster)).await;
        Box::pin(bounded::read_final_logs(&context, cluster)).await;
        let mut client = context.client("kafka-audit", cluster, context.modern_release());
        for group in &groups {
            Box::pin(readers::record_offsets(&context, &mut client, group.name)).await;
        }
    }
    // Other workloads may still restart nodes, and expect no pause after the faults.
    if context.layout.options.workloads.len() == 1 {
        Box::pin(bounded::read_unreadable_ends(&context)).await;
        Box::pin(probes::send_invalid_requests(&context)).await;
        Box::pin(probes::bootstrap_at_standby(&context)).await;
    }
}

/// Creates the topics and the share group's configs, and waits until every region has them.
async fn set_up(context: &Context) {
    let app = &context.app;
    let mut client = context.client("kafka-setup", 0, context.any_release());
    for topic in [EVENTS, RESULTS] {
        client
            .call(&Route::Controller, &create_request(topic, context.partition_count), &[Code::TopicAlreadyExists])
            .await;
    }
    client.call(&Route::Controller, &set_configs_request(GROUP_RESOURCE, SHARE_GROUP, SHARE_CONFIGS), &[]).await;
    for region in 0..context.layout.regions {
        let admin = context.layout.admin(app, region);
        let missing = async || {
            for topic in [EVENTS, RESULTS] {
                let path = format!("/admin/v2/persistent/{}/{topic}/partitions", namespace());
                if admin.call(Method::Get, &path, "").await["partitions"] != context.partition_count {
                    return Some(format!("region {region} lacks {topic}"));
                }
            }
            let properties =
                admin.call(Method::Get, &format!("/admin/v2/namespaces/{}/properties", namespace()), "").await;
            (!properties.to_string().contains(SHARE_GROUP))
                .then(|| format!("region {region} lacks the group's configs"))
        };
        app.wait_for(missing).await;
    }
}

/// Starts instances of an application, each with a name of its own.
fn spawn<F: Future<Output = ()> + 'static>(
    context: &Context,
    role: &str,
    count: u64,
    application: impl Fn(Context, String) -> F,
) -> Vec<TaskHandle> {
    let names = (0..count).map(|number| format!("kafka-{role}-{number}"));
    names.map(|name| context.app.spawn(name.clone(), Box::pin(application(context.clone(), name)))).collect()
}

fn start_writers(context: &Context) -> Vec<TaskHandle> {
    let app = &context.app;
    let mut tasks = spawn(context, "producer", app.range(1, 2), writers::produce);
    // Transactions that overlap reach a standby in part.
    let transactors = context.pick(&[0, 0, 0, 1, 2]).max(2 * u64::from(context.has_protected_failover()));
    tasks.extend(spawn(context, "transactor", transactors, writers::transact));
    tasks.extend(spawn(context, "pulsar", app.percent(25).into(), writers::publish_with_pulsar));
    tasks.extend(spawn(context, "admin", app.percent(40).into(), admin::administer));
    tasks
}

fn start_readers(context: &Context) -> (Vec<Group>, Vec<TaskHandle>) {
    let app = &context.app;
    let mut groups = Vec::new();
    let mut add_group = |name| {
        let protocol = context.pick(&[GroupProtocol::Classic, GroupProtocol::Consumer]);
        let group = Group { name, protocol, cluster: context.any_cluster() };
        context.add_reader(name, &[EVENTS]);
        groups.push(group);
        group
    };
    let mut tasks = spawn(context, "tail", 1, readers::tail);
    if app.percent(60) || context.layout.geography == Geography::Failover {
        let group = add_group("consumers");
        tasks.extend(spawn(context, "consumer", app.range(1, 3), |context, name| {
            readers::consume(context, name, group)
        }));
    }
    if app.percent(40) {
        let group = add_group("processors");
        app.history().kafka.transformed_topic = Some(EVENTS.to_owned());
        tasks.extend(spawn(context, "processor", context.pick(&[1, 2, 2]), |context, name| {
            readers::transform(context, name, group)
        }));
    }
    if app.percent(30) {
        let cluster = context.any_cluster();
        context.add_reader(SHARE_GROUP, &[EVENTS]);
        tasks.extend(spawn(context, "worker", app.range(1, 2), |context, name| share::consume(context, name, cluster)));
    }
    for &group in &groups {
        let role = format!("monitor-of-{}", group.name);
        tasks.extend(spawn(context, &role, app.percent(50).into(), |context, name| {
            readers::monitor(context, name, group)
        }));
    }
    tasks.extend(spawn(context, "takeover", context.has_protected_failover().into(), |context, name| {
        takeover::audit(context, name, groups.iter().map(|group| group.name).collect())
    }));
    (groups, tasks)
}

/// Reads every partition from its start, until it has the durable records and no further one arrives.
async fn read_back_logs(context: &Context, cluster: usize) {
    let app = &context.app;
    let mut client = context.client("kafka-audit", cluster, context.any_release());
    let mut fetcher = Fetcher::default();
    let partitions = [EVENTS, RESULTS].into_iter().flat_map(|topic| context.partitions(topic));
    let mut logs: BTreeMap<_, _> = partitions.map(|partition| (partition, Log::new())).collect();
    logs.keys().for_each(|partition| fetcher.assign(partition.clone(), None));
    let sent = app.step();
    let deadline = app.now() + FINAL_READ_TIMEOUT;
    let mut missing = durable_records(&app.history().kafka, sent);
    while app.now() < deadline {
        fetcher.fetch(&mut client).await;
        let records = fetcher.take(usize::MAX);
        if records.is_empty() && missing.is_empty() {
            break;
        }
        for (partition, record) in records {
            missing.remove(&record.number);
            logs.entry(partition).or_default().insert(record.position.offset, record.number);
        }
    }
    let trip = RoundTrip { region: app.region_or(cluster), sent, received: app.step() };
    let reads = logs.into_iter().map(|(partition, records)| Fetch { partition, trip, offsets: 0..i64::MAX, records });
    app.history().kafka.final_reads.extend(reads);
}
