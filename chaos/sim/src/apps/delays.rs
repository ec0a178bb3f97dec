//! Workload of delayed delivery: messages that are due at once, within seconds or in an hour, some of which are cancelled or
//! rescheduled in any region.
//!
//! The near ones must arrive while the far-off ones wait. Then all nodes restart, their clocks advance by two hours, and the
//! rest must arrive.
//!
//! **Out of scope**  Checking (`check::delays`).

use super::Layout;
use super::consumer::Subscription;
use super::producer::{Draft, Producer};
use super::rest::TopicAdmin;
use super::runtime::{App, Effect};
use crate::check::{missing_delivery, missing_due_message, wrongly_listed};
use crate::history::apps::{AppHistory, ChangeResult, FAR_OFF_MS, MessageNumber, Received, ScheduleChange};
use crate::history::{AUDIT, SubKey};
use crate::queue::{MS, SECOND};
use admin::Method;
use wire::pulsar::command_subscribe::SubType;

/// How late a message may be in a run without faults.
const LATE_MS_MAX: u64 = 1_000;
/// The longest delay of a near message.
const NEAR_MS_MAX: u64 = 12_000;

pub(super) async fn run(app: App, layout: Layout) {
    let admins = layout.admins(&app);
    // A run that evicts topics cuts the consumers off for seconds.
    let stays_connected = layout.is_fault_free && !layout.options.has_owners() && !layout.options.evicts;
    app.history().late_ms_max = stays_connected.then_some(LATE_MS_MAX);
    for (region, topic) in layout.places() {
        // An Exclusive subscription ignores delivery times, so it shows each message's id in its region.
        let audit = Subscription::new(region, topic, AUDIT, SubType::Exclusive);
        app.history().complete.insert(audit.key.clone());
        audit.follow(&app, false).await;
        for (name, sub_type) in [("shared", SubType::Shared), ("key-shared", SubType::KeyShared)] {
            let subscription = Subscription::new(region, topic, name, sub_type);
            app.history().delaying.insert(subscription.key.clone());
            for _ in 0..app.range(1, 2) {
                subscription.clone().follow(&app, false).await;
            }
        }
    }
    app.begin_faults().await;

    let mut tasks = Vec::new();
    for admin in &admins {
        tasks.push(app.spawn(format!("scheduler-{}", admin.region), publish(admin.clone())));
        tasks.push(app.spawn(format!("changes-{}", admin.region), change_repeatedly(admin.clone())));
    }
    app.join(tasks).await;
    layout.wait_for_late_messages(&app).await;
    weaken_changes(&app);
    wait_for_messages(&app, app.wall_ms() + NEAR_MS_MAX).await;
    wait_for_listings(&app, &admins).await;

    app.restart_all().await;
    if app.percent(50) {
        // The clocks then advance while the topics are loaded.
        wait_for_listings(&app, &admins).await;
    }
    app.wait_for_other_workloads().await;
    app.emit(Effect::AdvanceWallClocks { by_ms: (2 * FAR_OFF_MS).cast_signed() });
    wait_for_messages(&app, app.wall_ms() + 2 * FAR_OFF_MS).await;
    for admin in &admins {
        admin.wait_for_no_backlog().await;
    }
    app.wait_for_no_unlisted_ledger().await;
}

/// A new primary learns of a change like any other region. A late message has its first time again (ADR 0065).
fn weaken_changes(app: &App) {
    let operations = app.operations();
    let AppHistory { changes, messages, .. } = &mut *app.history();
    for change in changes {
        change.precedes_failover = operations.failover_between(change.request_step, u64::MAX);
        if operations.may_cut_between(messages[change.message].step, u64::MAX) {
            change.result = ChangeResult::Unknown;
        }
    }
}

async fn wait_for_messages(app: &App, due_by_ms: u64) {
    let missing = async || {
        let history = app.history();
        missing_delivery(&history).or_else(|| missing_due_message(&history, due_by_ms))
    };
    app.wait_for(missing).await;
}

/// Waits until each region lists the far-off messages, without the cancelled ones.
async fn wait_for_listings(app: &App, admins: &[TopicAdmin]) {
    for admin in admins {
        let wrong = async || {
            let page = admin.call(Method::Get, "delayedMessages?limit=1000").await;
            let rows = page["messages"].as_array().into_iter().flatten();
            let listed =
                rows.filter_map(|row| Some((row["messageId"].as_str()?.to_owned(), row["deliverAt"].as_u64()?)));
            wrongly_listed(&app.history(), &audit_of(admin), &listed.collect())
        };
        app.wait_for(wrong).await;
    }
}

fn audit_of(admin: &TopicAdmin) -> SubKey {
    SubKey { region: admin.region, topic: admin.topic.clone(), name: AUDIT.to_owned() }
}

/// A time in the past, within seconds, or far off.
fn any_due_time(app: &App) -> u64 {
    match app.index(10) {
        0 => app.wall_ms() - app.range(0, 5_000),
        1..4 => app.wall_ms() + FAR_OFF_MS + app.range(0, 60_000),
        _ => app.wall_ms() + app.range(1, NEAR_MS_MAX),
    }
}

async fn publish(admin: TopicAdmin) {
    let TopicAdmin { app, region, topic, .. } = admin;
    let mut producer = Producer::new(&app, region, &topic, "scheduler");
    let pause_max = app.range(200 * MS, SECOND);
    while !app.is_healed() {
        for _ in 0..app.range(1, 6) {
            let draft = Draft { key: Some(format!("key-{}", app.index(6))), ..Draft::default() };
            match app.percent(75) {
                true => producer.push(&[Draft { deliver_at_ms: Some(any_due_time(&app)), ..draft }], None),
                false => producer.push(&vec![draft; 1 + app.index(3)], None),
            };
        }
        producer.flush().await;
        app.pause(pause_max).await;
    }
}

/// Cancels or reschedules messages that have reached this region, each at most once.
async fn change_repeatedly(admin: TopicAdmin) {
    let app = &admin.app;
    let audit = audit_of(&admin);
    while !app.is_healed() {
        app.pause(SECOND).await;
        let candidates: Vec<Received> = {
            let history = app.history();
            let is_unchanged = |message: MessageNumber| {
                history.messages[message].deliver_at_ms.is_some()
                    && history.changes.iter().all(|change| change.message != message)
            };
            history.received.iter().filter(|one| one.sub == audit && is_unchanged(one.message)).cloned().collect()
        };
        if let Some(chosen) = candidates.get(app.index(candidates.len())) {
            change(&admin, chosen, app.percent(50).then(|| any_due_time(app))).await;
        }
    }
}

async fn change(admin: &TopicAdmin, chosen: &Received, deliver_at_ms: Option<u64>) {
    let app = &admin.app;
    let Received { message, position, .. } = chosen;
    let index = app.history().changes.len();
    let request_step = app.step();
    let result = ChangeResult::Unknown;
    let change = ScheduleChange {
        region: admin.region,
        message: *message,
        deliver_at_ms,
        request_step,
        result,
        precedes_failover: false,
    };
    app.trace(format_args!("{change:?}"));
    app.history().changes.push(change);
    let path = admin.path("/admin/v2", &format!("delayedMessages/{}:{}", position.ledger.0, position.entry.0));
    let (method, body) = match deliver_at_ms {
        Some(time) => (Method::Put, format!(r#"{{"deliverAt":{time}}}"#)),
        None => (Method::Delete, String::new()),
    };
    let mut if_refused = ChangeResult::Refused;
    let result = loop {
        match admin.request(method, &path, &body).await {
            Ok(response) if response.status < 300 => break ChangeResult::Confirmed { step: response.step },
            Ok(_) => break if_refused,
            Err(failure) => app.set_status(failure),
        }
        if_refused = ChangeResult::Unknown;
        app.pause(400 * MS).await;
    };
    app.history().changes[index].result = result;
}
