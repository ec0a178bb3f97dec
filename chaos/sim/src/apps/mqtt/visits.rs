//! Short-lived clients, each with a new client id: they read retained messages, leave wills, and let sessions end.
//!
//! A visit gives up at its first failure. The history keeps what it had observed until then.

use super::client::Client;
use super::codec::{DISCONNECT, DISCONNECT_WITH_WILL, Property, Publish, Version};
use super::content::{self, PAYLOAD_BYTES_MIN};
use super::link::{Link, Settings};
use super::site::{FILTERS, Site, pick};
use super::{routes, shards};
use crate::apps::connection::Failure;
use crate::history::apps::mqtt::{Message, Snapshot, Subscription, Will, WillOutcome};
use crate::queue::{MS, SECOND, Time};
use bytes::Bytes;

const TIMEOUT: Time = 10 * SECOND;

pub(super) async fn any(site: Site) {
    let outcome = match site.app.index(10) {
        0..3 => read_retained(&site, pick(&site.app, &FILTERS)).await.map(drop),
        3..6 => leave_will(&site).await,
        6 => cancel_will(&site).await,
        7 => resume_session(&site).await,
        _ => end_session(&site).await,
    };
    if let Err(failure) = outcome {
        site.app.set_status(failure);
    }
}

fn new_settings(site: &Site, is_persistent: bool) -> Settings {
    Settings::random(&site.app, format!("visitor-{:x}", site.app.range(0, 1 << 48)), is_persistent)
}

/// Subscribes, and then publishes a marker to itself, which follows the retained messages.
pub(super) async fn read_retained(site: &Site, filter: &str) -> Result<Snapshot, Failure> {
    let mut client = Client::new(site, new_settings(site, false));
    let mut link = client.connect().await?;
    let session = client.session();
    let topic = format!("$markers/{}", client.settings.client_id);
    site.history().sessions[session].has_ended = true;
    let [subscription, _] = [filter, &topic].map(|filter| {
        client.subscribe(&mut link, Subscription { filter: filter.to_owned(), qos: 1, ..Subscription::default() })
    });
    let marker = Message { topic, qos: 1, payload_bytes: PAYLOAD_BYTES_MIN, ..Message::default() };
    let marker = client.publish(&mut link, marker);
    while site.history().deliveries.last().is_none_or(|last| last.message != marker) {
        client.serve_once(&mut link, Time::MAX).await?;
        if client.pending_requests() == 0 && site.history().messages[marker].publish.confirmed.is_none() {
            return Err("the marker was refused".to_owned());
        }
    }
    link.send(DISCONNECT);
    let mut history = site.history();
    let retained = history.deliveries.iter().filter(|delivery| delivery.session == session && delivery.retain);
    let snapshot = Snapshot {
        filter: filter.to_owned(),
        request: history.subscriptions[subscription].subscribe,
        messages: retained.map(|one| (history.messages[one.message].topic.clone(), one.message)).collect(),
        finished: site.now(),
    };
    history.snapshots.push(snapshot.clone());
    Ok(snapshot)
}

/// Returns the connection, and the index of its will.
async fn connect_with_will(site: &Site, settings: &Settings, delay_s: u32) -> Result<(Link, usize), Failure> {
    let message = site.add_message(Message {
        topic: format!("wills/{}", settings.client_id),
        qos: pick(&site.app, &[1, 2]),
        payload_bytes: PAYLOAD_BYTES_MIN,
        has_properties: settings.is_v5(),
        ..Message::default()
    });
    let mut will = content::packet(message, &site.history().messages[message]);
    will.properties.push(Property::WillDelay(delay_s));
    let link = Link::open(site, &Settings { will: Some(will), ..settings.clone() }).await?;
    let wills = &mut site.history().wills;
    wills.push(Will { message, connection: link.number, delay_s, outcome: WillOutcome::Unknown });
    Ok((link, wills.len() - 1))
}

async fn stay_connected(site: &Site, link: &mut Link) -> Result<(), Failure> {
    let until = site.app.now() + site.app.range(0, 3 * SECOND);
    while link.receive(until).await?.is_some() {}
    link.round_trip().await
}

/// Ends its connection in one of the ways that publish the will, and never returns.
async fn leave_will(site: &Site) -> Result<(), Failure> {
    let app = &site.app;
    let settings = Settings { keep_alive_s: 2, ..new_settings(site, app.percent(50)) };
    let delay_s = if settings.is_v5() { pick(app, &[0, 2]) } else { 0 };
    let (mut link, will) = connect_with_will(site, &settings, delay_s).await?;
    site.history().wills[will].outcome = WillOutcome::Due;
    stay_connected(site, &mut link).await?;
    match app.index(5) {
        0 => link.abort(),
        1 if settings.is_v5() => link.send(DISCONNECT_WITH_WILL),
        // The keep-alive expires.
        2 => _ = link.wait_for_close(Time::MAX).await,
        _ => {
            let (packet, code) = invalid_packet(site, settings.version);
            link.expected_code = Some(code);
            link.send(packet);
            link.ping();
            if let Some(packet) = link.receive(Time::MAX).await? {
                return Err(link.violation(format!("{packet:?} follows an invalid packet")));
            }
        }
    }
    Ok(())
}

/// With the reason code for which the server must close the connection.
fn invalid_packet(site: &Site, version: Version) -> (Bytes, u8) {
    let publish = |topic: &str, alias: Option<u16>| {
        let properties = Vec::from_iter(alias.map(Property::Alias));
        version.publish(&Publish { topic: topic.to_owned(), properties, ..Publish::default() })
    };
    const TRUNCATED_PUBLISH: &[u8] = &[0x30, 2, 0, 9];
    const OVERSIZED_SUBSCRIBE: &[u8] = &[0x82, 0xFF, 0xFF, 0x7F];
    const PINGRESP: &[u8] = &[0xD0, 0];
    match site.app.index(7) {
        0 => (publish("home/+", None), 0x90),
        1 => (publish("home/\u{1}", None), 0x90),
        2 => (publish("", Some(7)), 0x82),
        3 => (publish("", Some(65)), 0x94),
        4 => (TRUNCATED_PUBLISH.into(), 0x81),
        5 => (OVERSIZED_SUBSCRIBE.into(), 0x95),
        _ => (PINGRESP.into(), 0x82),
    }
}

/// Cancels its will with DISCONNECT, or by returning within the will's delay.
async fn cancel_will(site: &Site) -> Result<(), Failure> {
    const DELAY_S: u32 = 3;
    let app = &site.app;
    let settings = new_settings(site, true);
    let will = if settings.is_v5() && site.history().has_true_clocks {
        let due = app.now() + Time::from(DELAY_S) * SECOND;
        let (link, will) = connect_with_will(site, &settings, DELAY_S).await?;
        link.abort();
        app.pause(SECOND).await;
        Link::open(site, &settings).await?;
        (app.now() < due).then_some(will)
    } else {
        // DISCONNECT has no response. It has taken effect if no fault could lose it, and the service has kept running.
        let mut witness = new_settings(site, false);
        shards::colocate(site, &mut witness.client_id, &settings.client_id);
        let mut witness = Link::open(site, &witness).await?;
        let (mut link, will) = connect_with_will(site, &settings, 0).await?;
        link.send(DISCONNECT);
        link.wait_for_close(app.now() + TIMEOUT).await;
        Link::open(site, &settings).await?;
        witness.round_trip().await?;
        site.layout.is_fault_free.then_some(will)
    };
    if let Some(will) = will {
        site.history().wills[will].outcome = WillOutcome::Cancelled;
    }
    Ok(())
}

/// Creates a session, and returns to it later.
async fn resume_session(site: &Site) -> Result<(), Failure> {
    let mut settings = new_settings(site, true);
    if settings.is_v5() {
        settings.expiry_s = pick(&site.app, &[3, 3600]);
    }
    Link::open(site, &settings).await?;
    site.app.pause(4 * SECOND).await;
    Link::open(site, &settings).await.map(drop)
}

/// Ends a session that has a subscription: by expiry, deletion or a clean start. The next one must inherit nothing.
async fn end_session(site: &Site) -> Result<(), Failure> {
    let app = &site.app;
    let mut settings = new_settings(site, true);
    let expires = settings.is_v5() && app.percent(50);
    if expires {
        settings.expiry_s = 1;
    }
    let mut client = Client::new(site, settings.clone());
    let mut link = client.connect().await?;
    site.history().sessions[client.session()].has_ended = true;
    client.ack_delay = 300 * MS;
    let filter = format!("{}/#", pick(app, &["home", "+"]));
    let subscription = Subscription { filter, qos: 1, is_shared: app.percent(50), ..Subscription::default() };
    let subscription = client.subscribe(&mut link, subscription);
    client.serve_for(&mut link, SECOND).await?;
    if app.percent(30) {
        client.unsubscribe(&mut link, subscription);
    }
    client.flush(&mut link).await?;
    if expires {
        link.send(DISCONNECT);
        routes::wait_for_expiry(site, link.number).await;
    } else if app.percent(50) {
        routes::delete_session(site, link.number).await?;
    } else {
        client.settings.clean_start = true;
        client.settings.expiry_s = 0;
    }
    let mut link = client.connect().await?;
    site.history().sessions[client.session()].has_ended = true;
    client.serve_for(&mut link, SECOND).await
}
