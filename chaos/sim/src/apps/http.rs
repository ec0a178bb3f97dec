//! The HTTP workload: producers, consumers and readers of one topic, over plain HTTP and WebSocket, through any node.

mod client;
mod consumers;
mod producers;
mod readers;

use super::Layout;
use super::connection::retry;
use super::runtime::App;
use crate::history::apps::http::Place;
use crate::region::name_of;
use admin::Method;
use client::{Client, DEAD_LETTERS, TOPIC};
use consumers::{SOCKET_SUBSCRIPTION, STREAM_SUBSCRIPTION, SocketConsumer};
use serde_json::Value;
use std::collections::BTreeMap;
use std::ops::Range;

/// A subscription that is never read, and so keeps all messages for the readers.
const RETAINING_SUBSCRIPTION: &str = "retaining";

pub(super) async fn run(app: App, layout: Layout) {
    let partitions = [0, 0, 2, 3][app.index(4)];
    let client = Client { app: app.clone(), region: 0, nodes: layout.nodes };
    let socket_consumer = SocketConsumer::draw(&client);
    for region in writable_regions(&app, &layout) {
        if partitions > 0 {
            create(&app, &layout, region, &format!("{TOPIC}/partitions"), &partitions.to_string()).await;
        }
        for topic in [TOPIC, DEAD_LETTERS] {
            create(&app, &layout, region, &format!("{topic}/subscription/{RETAINING_SUBSCRIPTION}"), "").await;
        }
    }
    let logs: Vec<String> = match partitions {
        0 => vec![TOPIC.to_owned()],
        _ => (0..partitions).map(|partition| format!("{TOPIC}-partition-{partition}")).collect(),
    };
    // Only with a largest loss of 0 does the creation of a subscription wait for the standbys (ADR 0065, section 4).
    if layout.may_cut() {
        for topic in logs.iter().map(String::as_str).chain([DEAD_LETTERS]) {
            wait_for_retaining_subscription(&app, &layout, topic).await;
        }
    }
    app.history().http.processed = [STREAM_SUBSCRIPTION, SOCKET_SUBSCRIPTION].map(|name| (name, [].into())).into();
    app.begin_faults().await;

    app.spawn("HTTP consumer", consumers::consume_streams(client.clone()));
    socket_consumer.spawn();
    app.spawn("HTTP reader", readers::follow(client.clone(), layout.clone()));
    let producers = (0..3).map(|producer| {
        let client = Client { region: app.index(layout.regions), ..client.clone() };
        app.spawn(format!("HTTP producer {producer}"), producers::run(client, producer))
    });
    app.join(producers.collect()).await;
    layout.wait_for_late_messages(&app).await;

    app.wait_for(async || backlog(&app, &layout, &logs).await).await;
    let mut log = BTreeMap::new();
    for topic in &logs {
        log.extend(read_back(&client, &layout, topic).await);
    }
    if socket_consumer.has_dead_letters {
        let dead = read_back(&client, &layout, DEAD_LETTERS).await;
        app.history().http.processed.entry(SOCKET_SUBSCRIPTION).or_default().extend(dead.values());
    }
    app.history().http.log = Some(log);
}

/// An exact copy gets its topics and subscriptions from the primary.
fn writable_regions(app: &App, layout: &Layout) -> Range<usize> {
    match app.primary() {
        Some(primary) if layout.options.geo.primary.has_copies => primary..primary + 1,
        _ => 0..layout.regions,
    }
}

/// Creates an admin resource, unless it exists.
async fn create(app: &App, layout: &Layout, region: usize, resource: &str, body: &str) {
    let admin = layout.admin(app, region);
    let path = format!("/admin/v2/{resource}");
    let attempt = async || {
        let response = admin.request(Method::Put, &path, body).await?;
        if matches!(response.status, 204 | 409) { Ok(()) } else { Err(format!("{path}: {response:?}")) }
    };
    retry(app, attempt).await;
}

/// Waits until every region has the subscription.
async fn wait_for_retaining_subscription(app: &App, layout: &Layout, topic: &str) {
    let path = format!("/admin/v2/{topic}/subscriptions");
    for region in 0..layout.regions {
        let attempt = async || {
            let response = layout.admin(app, region).request_in(region, Method::Get, &path, "").await?;
            let names: Vec<String> = serde_json::from_slice(&response.body).unwrap_or_default();
            let is_listed = names.iter().any(|name| name == RETAINING_SUBSCRIPTION);
            if is_listed { Ok(()) } else { Err(format!("{path} in region {region}: {response:?}")) }
        };
        retry(app, attempt).await;
    }
}

async fn stats(app: &App, layout: &Layout, region: usize, topic: &str) -> Value {
    layout.admin(app, region).call(Method::Get, &format!("/admin/v2/{topic}/stats"), "").await
}

async fn read_back(client: &Client, layout: &Layout, topic: &str) -> BTreeMap<Place, usize> {
    let attempt = async || {
        let stats = stats(&client.app, layout, client.app.region_or(0), topic).await;
        let count = stats["subscriptions"][RETAINING_SUBSCRIPTION]["msgBacklog"].as_u64();
        readers::read_all(client, topic, count.ok_or_else(|| format!("{topic} has lost a subscription"))?).await
    };
    retry(&client.app, attempt).await
}

/// Describes what is not yet replicated to the consumers' region, or not acknowledged there.
async fn backlog(app: &App, layout: &Layout, logs: &[String]) -> Option<String> {
    if app.operations().list.iter().any(|operation| operation.action.is_move() && operation.end_step.is_none()) {
        return Some("the primary region is moving".to_owned());
    }
    let home = app.region_or(0);
    for region in writable_regions(app, layout).filter(|region| *region != home).chain([home]) {
        for topic in logs {
            let stats = stats(app, layout, region, topic).await;
            let backlogs = if region == home {
                [STREAM_SUBSCRIPTION, SOCKET_SUBSCRIPTION]
                    .map(|name| &stats["subscriptions"][name]["msgBacklog"])
                    .into()
            } else {
                vec![&stats["replication"][name_of(home)]["replicationBacklog"]]
            };
            if backlogs.iter().any(|backlog| **backlog != 0) {
                return Some(format!("{topic} has the backlogs {backlogs:?} in region {region}"));
            }
        }
    }
    None
}
