//! The AMQP workload, with clients of 0-9-1 (`v091`) and 1.0 (`v1`). Each seed combines some of these:
//!
//! - `publishers` and `consumers` use a random `topology` through all faults, and record a history for `check::apps::amqp`.
//! - `definitions` and `removals` record whether declarations, purges and deletions last.
//! - `scripts` compare the exact responses on one connection with the manual.

mod consumers;
mod content;
mod definitions;
mod endpoint;
mod error;
mod publishers;
mod pulsar;
mod removals;
mod scripts;
mod topology;
mod transport;
mod v091;
mod v1;

use super::Layout;
use super::runtime::App;
use crate::check::unconsumed_amqp_messages;
use crate::queue::{MS, SECOND, Time};
use admin::Method;
use endpoint::Endpoint;
use serde_json::Value;
use std::rc::Rc;
use topology::Topology;

/// After the faults, messages count as lost if none of them is consumed for this long.
const DRAIN_TIMEOUT: Time = 90 * SECOND;

pub(super) async fn run(app: App, layout: Layout) {
    let endpoint = Endpoint { app: app.clone(), default_region: app.index(layout.regions), layout };
    let topology = Rc::new(Topology::random(&endpoint));
    topology.create().await;
    app.begin_faults().await;

    consumers::spawn(&topology);
    let mut tasks = Vec::new();
    for _ in 0..app.range(1, 2) {
        tasks.push(app.spawn("AMQP publisher", publishers::run(Rc::clone(&topology))));
    }
    let limits_memory = endpoint.layout.options.limits_memory();
    if app.percent(40) || limits_memory {
        tasks.push(app.spawn("AMQP definitions", definitions::run(endpoint.clone())));
    }
    if app.percent(30) || limits_memory {
        tasks.push(app.spawn("AMQP removals", removals::run(endpoint.clone())));
    }
    if !endpoint.layout.is_fault_free && app.percent(30) {
        tasks.push(app.spawn("AMQP pause", pause_service(endpoint.clone())));
    }
    // A refusal would change their exact responses.
    if !limits_memory {
        tasks.push(app.spawn("AMQP scripts", scripts::run(endpoint.clone())));
    }
    app.join(tasks).await;
    endpoint.layout.wait_for_late_messages(&app).await;
    if app.percent(20) {
        app.restart_all().await;
    }
    wait_for_consumers(&app).await;
    app.wait_for(async || leftover_queue(&endpoint).await).await;
}

async fn pause_service(endpoint: Endpoint) {
    endpoint.app.pause(6 * SECOND).await;
    endpoint.app.pause_owner(endpoint.region(), &pulsar::topic_of("__transaction_amqp"));
}

/// Every client with an exclusive queue has left by now.
async fn leftover_queue(endpoint: &Endpoint) -> Option<String> {
    match endpoint.admin(endpoint.region(), Method::Get, "/queues?limit=1000", Value::Null).await {
        Ok(page) => {
            let queue = page["items"].as_array()?.iter().find(|queue| queue["exclusive"] == true)?;
            Some(format!("the exclusive queue {} outlives its connection", queue["name"]))
        }
        Err(error) => Some(format!("{error:?}")),
    }
}

async fn wait_for_consumers(app: &App) {
    let mut fewest = usize::MAX;
    let mut progress_at = app.now();
    while app.now() < progress_at + DRAIN_TIMEOUT {
        let unconsumed = unconsumed_amqp_messages(&app.history().amqp, &app.operations());
        let Some(first) = unconsumed.first() else { return };
        if unconsumed.len() < fewest {
            fewest = unconsumed.len();
            progress_at = app.now();
            app.set_status(first.clone());
        }
        app.sleep(500 * MS).await;
    }
}
