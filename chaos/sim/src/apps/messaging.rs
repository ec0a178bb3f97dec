//! Workload of ordinary Pulsar messages, for composed runs: producers that follow the primary region, and consumers in each region.
//!
//! **Out of scope**  Checking (`check::deliveries`).

use super::Layout;
use super::connection::Failure;
use super::consumer::Subscription;
use super::producer::{Draft, Producer};
use super::runtime::App;
use crate::check::missing_delivery;
use crate::history::AUDIT;
use crate::queue::{MS, SECOND};
use std::cell::Cell;
use std::rc::Rc;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::SubType;

const PRODUCERS_AFTER_PAUSE_MAX: usize = 10;

pub(super) async fn run(app: App, layout: Layout) {
    for (region, topic) in layout.places() {
        let ack_type = if app.percent(50) { AckType::Cumulative } else { AckType::Individual };
        let audit = Subscription { ack_type, ..Subscription::new(region, topic, AUDIT, SubType::Exclusive) };
        let sub_type = [SubType::Shared, SubType::KeyShared, SubType::Failover][app.index(3)];
        let workers = Subscription::new(region, topic, "workers", sub_type);
        app.history().complete.extend([audit.key.clone(), workers.key.clone()]);
        app.history().ordered.insert(audit.key.clone());
        for subscription in [audit, workers.clone(), workers] {
            subscription.follow(&app, false).await;
        }
    }
    app.begin_faults().await;

    let producers = layout.places().map(|(region, topic)| {
        app.spawn(format!("producer-{region}"), produce(app.clone(), Producer::new(&app, region, topic, "producer")))
    });
    let producers = producers.collect();
    if layout.nodes > 1
        && !layout.is_fault_free
        && let Err(failure) = query_paused_owner(&app, &layout).await
    {
        app.set_status(failure);
    }
    app.join(producers).await;
    layout.wait_for_late_messages(&app).await;
    app.wait_for(async || missing_delivery(&app.history())).await;
    for admin in layout.admins(&app) {
        admin.wait_for_no_backlog().await;
    }
}

/// Publishes while the faults last.
async fn produce(app: App, mut producer: Producer) {
    producer.follows_primary = true;
    let pause_max = app.range(100 * MS, SECOND);
    while !app.is_healed() {
        for _ in 0..app.range(1, 3) {
            let draft = Draft { key: Some(format!("key-{}", app.index(6))), ..Draft::default() };
            producer.push(&vec![draft; 1 + app.index(3)], None);
        }
        producer.flush().await;
        app.pause(pause_max).await;
    }
}

/// Pauses a topic's owner, publishes through its successor, and requests the last message id on a connection to the former owner.
async fn query_paused_owner(app: &App, layout: &Layout) -> Result<(), Failure> {
    app.pause(layout.options.faults_for / 8).await;
    let region = if app.history().has_one_log { 0 } else { app.region_or(0) };
    let topic = &layout.topics[0];
    let mut reader = Subscription::reader(region, topic, "observer").subscribe(app).await?;
    app.pause_owner(app.route(region), topic);
    // A producer whose lookup reaches the paused node waits for it, so several start one after another.
    let is_published = Rc::new(Cell::new(false));
    let mut producers = Vec::new();
    while !is_published.get() && producers.len() < PRODUCERS_AFTER_PAUSE_MAX {
        app.sleep(500 * MS).await;
        let name = format!("after-pause-{}", producers.len());
        let mut producer = Producer::new(app, region, topic, &name);
        let is_published = Rc::clone(&is_published);
        producer.follows_primary = true;
        producer.push(&[Draft::default()], None);
        producers.push(app.spawn(name, async move { is_published.set(producer.flush().await) }));
    }
    let response = reader.last_id().await;
    app.join(producers).await;
    let mut last = response?;
    // The checkers compare the id with the deliveries of a subscription that gets everything.
    AUDIT.clone_into(&mut last.sub.name);
    app.history().last_ids.extend((!layout.may_cut()).then_some(last));
    Ok(())
}
