//! Workload that backs up a topic while it is in use, restores it in any region, and reads the result as a client.
//!
//! The topic has batches, committed and aborted transactions, and a subscription with acknowledgement holes. `create` and `restore`
//! send the requests that `meridian backup` sends for one log, so they test the server's side. They share no code with that tool.
//!
//! **Out of scope**  Checking (`check::admin`). The tool itself, and backups of compacted logs, schemas, policies and other
//! protocols' state (`chaos/live`).

mod create;
mod restore;
mod snapshot;

use super::Layout;
use super::connection::{Failure, retry};
use super::consumer::Subscription;
use super::coordinator::TxnClient;
use super::producer::{Draft, Producer};
use super::rest::{Admin, topic_path};
use super::runtime::App;
use crate::history::apps::MessageNumber;
use crate::history::apps::admin::{Acknowledgement, Restore};
use crate::queue::{MS, SECOND, Time};
use admin::Method;
use wire::pulsar::TxnAction;
use wire::pulsar::command_subscribe::SubType;

const ORIGINAL: &str = "persistent://sim/original/orders";
const SUBSCRIPTION: &str = "workers";

pub(super) async fn run(app: App, layout: Layout) {
    let source = layout.admin(&app, app.index(layout.regions));
    let target = layout.admin(&app, app.index(layout.regions));
    let deduplicates = app.percent(50);
    retry(&app, async || source.create_namespace("sim/original", true).await).await;
    retry(&app, async || target.create_namespace("sim/restored", deduplicates).await).await;
    let subscription = Subscription::new(source.region, ORIGINAL, SUBSCRIPTION, SubType::Shared);
    retry(&app, async || subscription.subscribe(&app).await).await;
    app.begin_faults().await;

    let producer = app.spawn("producer", produce(app.clone(), source.region));
    app.spawn("consumer", acknowledge_some(app.clone(), subscription));
    for number in (0..).take_while(|_| !app.is_healed()) {
        app.pause(4 * SECOND).await;
        let start_step = app.step();
        let backup = create::back_up(&source).await;
        let topic = format!("persistent://sim/restored/orders-{number}");
        retry(&app, async || restore::restore(&target, &topic, &backup, deduplicates).await).await;

        let read_log = async || {
            let reader = Subscription::reader(target.region, &topic, &format!("reader-{}", app.step()));
            Subscription { restored_from: Some(ORIGINAL), ..reader }.subscribe(&app).await?.read_to_end().await
        };
        let log = retry(&app, read_log).await;
        let backlog = retry(&app, async || read_backlog(&target, &topic).await).await;
        app.history().admin.restores.push(Restore { start_step, cut_step: backup.cut_step, log, backlog });
    }
    app.join(vec![producer]).await;
}

async fn produce(app: App, region: usize) {
    let mut producer = Producer::new(&app, region, ORIGINAL, "writer");
    let mut client = TxnClient::new(&app, region);
    let txn_percent = if app.percent(50) { 40 } else { 0 };
    while !app.is_healed() || app.history().confirmed == 0 {
        let txn = if app.percent(txn_percent) { Some(client.begin(10 * SECOND).await) } else { None };
        if let Some(txn) = txn
            && !client.add_partition(txn, ORIGINAL).await
        {
            continue;
        }
        for _ in 0..app.range(1, 3) {
            producer.push(&vec![Draft::default(); 1 + app.index(3)], txn);
        }
        let is_accepted = producer.flush().await;
        if let Some(txn) = txn {
            client.end(txn, if is_accepted && app.percent(60) { TxnAction::Commit } else { TxnAction::Abort }).await;
        }
        app.pause(500 * MS).await;
    }
}

/// Acknowledges most entries, and leaves holes.
async fn acknowledge_some(app: App, subscription: Subscription) {
    let attempt = async || {
        let mut consumer = subscription.subscribe(&app).await?;
        loop {
            let deliveries = consumer.receive(Time::MAX).await?;
            for entry in deliveries.chunk_by(|a, b| a.position == b.position).filter(|_| app.percent(75)) {
                let first = app.history().admin.acks.len();
                let request_step = app.step();
                let acks = entry.iter().map(|one| Acknowledgement {
                    message: one.message,
                    request_step,
                    confirmed_step: None,
                });
                app.history().admin.acks.extend(acks);
                consumer.acknowledge_entries(entry).await?;
                app.history().admin.acks[first..].iter_mut().for_each(|ack| ack.confirmed_step = Some(app.step()));
            }
        }
    };
    retry(&app, attempt).await
}

/// Receives as many entries as the restored subscription reports as its backlog.
async fn read_backlog(admin: &Admin, topic: &str) -> Result<Vec<MessageNumber>, Failure> {
    let app = &admin.app;
    let stats = admin.attempt(Method::Get, &format!("{}/stats?getPreciseBacklog=true", topic_path(topic)), "").await?;
    let entries =
        stats["subscriptions"][SUBSCRIPTION]["msgBacklog"].as_u64().ok_or("the subscription was not restored")?;
    let subscription = Subscription::new(admin.region, topic, SUBSCRIPTION, SubType::Exclusive);
    let mut consumer = Subscription { restored_from: Some(ORIGINAL), ..subscription }.subscribe(app).await?;
    let mut messages = Vec::new();
    let mut received = 0;
    while received < entries {
        let deliveries = consumer.receive(Time::MAX).await?;
        received += deliveries.chunk_by(|a, b| a.position == b.position).count() as u64;
        messages.extend(deliveries.iter().map(|delivery| delivery.message));
    }
    Ok(messages)
}
