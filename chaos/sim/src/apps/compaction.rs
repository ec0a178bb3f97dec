//! Workload of compaction and key lookup: keyed writes and tombstones in every region, with compactions, lookups and compacted
//! readers meanwhile.
//!
//! At the end all nodes restart and every key is looked up. After one more compaction, a reader in each region reads the table,
//! and the old ledgers must be freed.
//!
//! **Out of scope**  Checking (`check::keys`).

use super::Layout;
use super::connection::{Failure, retry};
use super::consumer::Subscription;
use super::coordinator::TxnClient;
use super::producer::{Draft, Producer, payload_of};
use super::rest::{Response, TopicAdmin};
use super::runtime::App;
use crate::check::{missing_delivery, missing_latest_value};
use crate::history::AUDIT;
use crate::history::apps::{KeyRead, TableRead};
use crate::queue::{MS, SECOND};
use admin::Method;
use std::collections::BTreeSet;
use wire::pulsar::TxnAction;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::SubType;

/// Ledgers that a compacted topic without retention may keep in its log: the current one and the last one with entries.
const LEDGERS_KEPT_MAX: usize = 2;
/// Keys that are looked up in each region at the end.
const FINAL_LOOKUPS: usize = 25;

pub(super) async fn run(app: App, layout: Layout) {
    let admins = layout.admins(&app);
    let keys = [3, 12, 60][app.index(3)];
    for admin in &admins {
        let subscription = |name| Subscription::new(admin.region, &admin.topic, name, SubType::Exclusive);
        let follower = Subscription { reads_compacted: true, ack_type: AckType::Cumulative, ..subscription("table") };
        app.history().following.insert(follower.key.clone());
        follower.follow(&app, false).await;
        // A late value is held if its key has a newer one (ADR 0065, section 6).
        if app.percent(50) && !layout.may_cut() {
            app.history().complete.insert(subscription(AUDIT).key);
            subscription(AUDIT).follow(&app, false).await;
        }
        // From its first compaction on, a topic keeps the latest values without a subscription or retention.
        compact(admin).await;
    }
    app.begin_faults().await;

    let mut tasks = Vec::new();
    // The model needs the outcome of each transaction, which a client cannot learn if a failover has cut it off.
    let uses_txns = app.percent(30) && !layout.may_cut();
    for admin in &admins {
        tasks.push(app.spawn(format!("writer-{}", admin.region), write(admin.clone(), keys, uses_txns)));
        tasks.push(app.spawn(format!("lookups-{}", admin.region), look_up_repeatedly(admin.clone(), keys)));
        tasks.push(app.spawn(format!("compactions-{}", admin.region), compact_and_read_repeatedly(admin.clone())));
    }
    app.join(tasks).await;
    layout.wait_for_late_messages(&app).await;
    for sent in &mut app.history().messages {
        sent.may_repeat |= app.operations().may_cut_between(sent.step, u64::MAX);
    }
    let missing = async || {
        let history = app.history();
        missing_delivery(&history).or_else(|| missing_latest_value(&history))
    };
    app.wait_for(missing).await;
    for admin in &admins {
        admin.wait_for_no_backlog().await;
    }

    app.history().converged_step = Some(app.step());
    app.restart_all().await;
    let written: BTreeSet<String> = app.history().messages.iter().filter_map(|message| message.key.clone()).collect();
    let written = Vec::from_iter(written);
    for admin in &admins {
        let compacted_from = app.index(FINAL_LOOKUPS);
        for round in 0..FINAL_LOOKUPS {
            if round == compacted_from {
                compact(admin).await;
            }
            let key = written.get(app.index(written.len())).map_or("none", String::as_str);
            retry(&app, async || look_up(admin, key).await).await;
        }
        retry(&app, async || read_table(admin, true).await).await;
    }
    for admin in &admins {
        admin.wait_for_no_backlog().await;
        if !layout.keeps_all {
            admin.wait_for_trimming(LEDGERS_KEPT_MAX).await;
        }
    }
    app.wait_for_no_unlisted_ledger().await;
}

/// A key that all regions write, or one that only this region writes.
fn any_key(app: &App, region: usize, keys: usize) -> String {
    let number = app.index(keys);
    if number.is_multiple_of(3) { format!("key-{number}-of-{region}") } else { format!("key-{number}") }
}

async fn write(admin: TopicAdmin, keys: usize, uses_txns: bool) {
    let TopicAdmin { app, region, topic, .. } = admin;
    let mut producer = Producer::new(&app, region, &topic, "writer");
    let mut client = TxnClient::new(&app, region);
    let pause_max = app.range(100 * MS, SECOND);
    while !app.is_healed() || app.history().confirmed == 0 {
        if app.percent(20) {
            // Publish times of one region may go back.
            producer.skew_ms = app.range(0, 3_000);
        }
        let txn = if uses_txns && app.percent(40) { Some(client.begin(10 * SECOND).await) } else { None };
        if let Some(txn) = txn
            && !client.add_partition(txn, &topic).await
        {
            continue;
        }
        let mut written = Vec::new();
        for _ in 0..app.range(1, 4) {
            let draft =
                |_| Draft { key: Some(any_key(&app, region, keys)), is_tombstone: app.percent(20), ..Draft::default() };
            let batch = Vec::from_iter((0..app.range(1, 4)).map(draft));
            producer.push(&batch, txn);
            written.extend(batch);
        }
        let is_accepted = producer.flush().await;
        if let Some(txn) = txn {
            client.end(txn, if is_accepted && app.percent(60) { TxnAction::Commit } else { TxnAction::Abort }).await;
            // After a move the client may not learn the outcome, so it makes the keys' values certain.
            let is_in_doubt = app.history().txns[txn].outcome().is_none();
            if is_in_doubt {
                producer.push(&written, None);
                producer.flush().await;
            }
        }
        app.pause(pause_max).await;
    }
}

async fn look_up_repeatedly(admin: TopicAdmin, keys: usize) {
    let app = &admin.app;
    while !app.is_healed() {
        if let Err(failure) = look_up(&admin, &any_key(app, admin.region, keys)).await {
            app.set_status(failure);
        }
        app.pause(300 * MS).await;
    }
}

async fn look_up(admin: &TopicAdmin, key: &str) -> Result<(), Failure> {
    let app = &admin.app;
    let request_step = admin.app.step();
    let Response { status, body, step } =
        admin.request(Method::Get, &admin.path("/topics", &format!("keys/{key}")), "").await?;
    let text = String::from_utf8_lossy(&body);
    let number = text.split_once(':').and_then(|(number, _)| number.parse().ok());
    let found = match (status, number) {
        (200, Some(number)) if text == payload_of(number) => Some(number),
        (404, _) => None,
        (429, _) if app.operations().has_limited_rates() => return Err(text.into_owned()),
        _ => {
            app.history().invalid.push(format!("the lookup of {key} returned {status} {text}"));
            return Ok(());
        }
    };
    let region = admin.region;
    let topic = admin.topic.clone();
    let key = key.to_owned();
    app.history().lookups.push(KeyRead { region, topic, key, found, request_step, step });
    Ok(())
}

async fn compact_and_read_repeatedly(admin: TopicAdmin) {
    let app = &admin.app;
    while !app.is_healed() {
        app.pause(1500 * MS).await;
        let result = match app.percent(60) {
            true => admin.request(Method::Put, &admin.path("/admin/v2", "compaction"), "").await.map(drop),
            false => read_table(&admin, false).await,
        };
        if let Err(failure) = result {
            app.set_status(failure);
        }
    }
}

/// Runs a compaction to its successful end.
async fn compact(admin: &TopicAdmin) {
    let attempt = async || {
        admin.call(Method::Put, "compaction").await;
        loop {
            let status = admin.call(Method::Get, "compaction").await;
            match status["status"].as_str() {
                Some("SUCCESS") => return Ok(()),
                Some("RUNNING") => admin.app.set_status(format!("compaction in region {} is running", admin.region)),
                _ => return Err(format!("compaction in region {}: {status}", admin.region)),
            }
            admin.app.sleep(200 * MS).await;
        }
    };
    retry(&admin.app, attempt).await;
}

/// Reads from the start to the last message id, as a table view does.
async fn read_table(admin: &TopicAdmin, is_final: bool) -> Result<(), Failure> {
    let app = &admin.app;
    let request_step = admin.app.step();
    let reader = Subscription::reader(admin.region, &admin.topic, &format!("reader-{request_step}"));
    let reader = Subscription { reads_compacted: true, ..reader };
    app.history().ordered.insert(reader.key.clone());
    let mut consumer = reader.subscribe(app).await?;
    let messages = consumer.read_to_end().await?;
    let step = app.step();
    app.history().tables.push(TableRead { sub: reader.key, messages, request_step, step, is_final });
    Ok(())
}
