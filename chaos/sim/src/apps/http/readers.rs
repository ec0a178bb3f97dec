//! Readers, which have no subscription.

use super::client::{Client, Next, TIMEOUT, TOPIC};
use crate::apps::Layout;
use crate::apps::connection::{Failure, retry};
use crate::history::apps::http::{Place, Source};
use crate::queue::SECOND;
use admin::Method;
use serde_json::json;
use std::collections::BTreeMap;

/// Reads the topic in many connections, from its start, its end, or the last message.
pub(super) async fn follow(client: Client, layout: Layout) {
    let mut last = None;
    while !client.app.is_healed() {
        retry(&client.app, async || read(&client, &layout, &mut last).await).await;
    }
}

async fn read(client: &Client, layout: &Layout, last: &mut Option<Place>) -> Result<(), Failure> {
    let app = &client.app;
    let mut topic = TOPIC.to_owned();
    let resumed = last.filter(|last| last.region == app.region_or(client.region) && app.percent(40));
    let (source, from) = match resumed {
        Some(place @ Place { ledger, entry, partition, .. }) => {
            if partition >= 0 {
                topic += &format!("-partition-{partition}");
            }
            (Source::After(place), format!("{ledger}:{entry}:{partition}"))
        }
        None if app.percent(50) => (Source::Latest, "latest".to_owned()),
        None => (Source::Earliest, "earliest".to_owned()),
    };
    let is_websocket = app.percent(60);
    let target = match is_websocket {
        true => format!("/ws/v2/reader/{topic}?messageId={from}&receiverQueueSize={}", app.range(1, 20)),
        false => format!("/topics/{topic}?from={from}"),
    };
    let mut connection = client.open(&target).await?;
    if resumed.is_some_and(|place| place.region != connection.region()) {
        return Err("the reader was redirected to another region".to_owned());
    }
    let unloads = source == Source::Latest && !layout.is_fault_free && app.percent(50);
    connection.record_as(source);
    if unloads {
        // The reader must keep its position although it has no message yet.
        layout.admin(app, connection.region()).request(Method::Put, &format!("/admin/v2/{TOPIC}/unload"), "").await?;
    }
    let until = app.now() + app.range(SECOND, 8 * SECOND);
    while let Next::Item(received) = connection.next_message(until).await? {
        *last = Some(received.delivery.place);
        if is_websocket {
            connection.send(&json!({ "messageId": received.id }));
        }
    }
    Ok(())
}

/// Reads a topic that has this many messages.
pub(super) async fn read_all(client: &Client, topic: &str, count: u64) -> Result<BTreeMap<Place, usize>, Failure> {
    let mut log = BTreeMap::new();
    if count == 0 {
        return Ok(log);
    }
    let mut connection = client.open(&format!("/topics/{topic}?max={count}")).await?;
    loop {
        match connection.next_message(client.app.now() + TIMEOUT).await? {
            Next::Item(received) => _ = log.insert(received.delivery.place, received.delivery.message),
            Next::TimedOut => return Err(format!("{topic} has only {} of {count} messages", log.len())),
            Next::End => return Ok(log),
        }
    }
}
