//! Requests to the admin API, whose responses must agree with what the clients know.

use super::codec::full_filter;
use super::content;
use super::site::{Site, namespace, state_topic};
use crate::apps::connection::{Failure, retry};
use crate::apps::rest::{self, Admin};
use crate::history::apps::mqtt::{Request, Snapshot, Subscription, matches};
use admin::Method;
use serde_json::Value;
use std::collections::BTreeSet;

pub(super) fn route(rest: &str) -> String {
    format!("/admin/v2/meridian/mqtt/{}{rest}", namespace())
}

fn session_route(site: &Site, connection: usize) -> String {
    route(&format!("/sessions/{}", site.history().connections[connection].client_id))
}

fn strings<'a>(items: impl IntoIterator<Item = &'a Value>, field: &str) -> BTreeSet<String> {
    items.into_iter().filter_map(|item| item[field].as_str().map(str::to_owned)).collect()
}

/// Repeats a request until it succeeds. It follows the primary, which may still be moving after the faults.
pub(super) async fn call(site: &Site, method: Method, target: &str) -> Value {
    let attempt = async || match site.admin().request(method, target, "").await? {
        response if response.status == 200 => {
            serde_json::from_slice(&response.body).map_err(|error| format!("{target}: {error}"))
        }
        response => Err(format!("{target}: {response:?}")),
    };
    retry(&site.app, attempt).await
}

/// Reads all pages of a list. The target ends with the last parameter of its query.
async fn list(site: &Site, target: &str) -> Vec<Value> {
    let mut items = Vec::new();
    let mut after = String::new();
    loop {
        let page = call(site, Method::Get, &route(&format!("{target}&after={after}"))).await;
        items.extend(page["items"].as_array().into_iter().flatten().cloned());
        match page["next"].as_str() {
            Some(next) => after = next.to_owned(),
            None => return items,
        }
    }
}

pub(super) async fn awaits_memory(site: &Site) -> bool {
    call(site, Method::Get, &route("")).await["awaitsMemory"] == 1
}

pub(super) async fn has_pages(site: &Site) -> bool {
    call(site, Method::Get, &route("")).await["pagedBytes"] != 0
}

pub(super) async fn delete_session(site: &Site, connection: usize) -> Result<(), Failure> {
    site.history().connections[connection].is_deleted = true;
    let response = site.admin().request(Method::Delete, &session_route(site, connection), "").await?;
    site.history().connections[connection].is_session_gone = response.status == 200;
    Ok(())
}

pub(super) async fn wait_for_expiry(site: &Site, connection: usize) {
    let path = session_route(site, connection);
    let remains = async || match site.admin().request(Method::Get, &path, "").await {
        Ok(response) if response.status == 404 => None,
        other => Some(format!("{path} has not expired: {other:?}")),
    };
    site.app.wait_for(remains).await;
    site.history().connections[connection].is_session_gone = true;
}

/// Those of the shards that a region has so far.
async fn state_topics(site: &Site, admin: &Admin) -> Result<Vec<String>, Failure> {
    let mut topics = vec![state_topic(0)];
    if site.features.is_sharded() {
        let path = format!("/admin/v2/persistent/{}?includeSystemTopic=true", namespace());
        let listed = rest::strings(&admin.attempt(Method::Get, &path, "").await?);
        let exists = |topic: &String| listed.iter().any(|name| name.ends_with(topic.as_str()));
        topics.extend((1..usize::from(site.features.shards_max())).map(state_topic).filter(exists));
    }
    Ok(topics)
}

/// Succeeds, and records that, if the other regions have everything that this one has confirmed.
pub(super) async fn check_replication(site: &Site) -> Result<(), Failure> {
    let request = site.new_request();
    let region = site.region();
    let admin = site.admin();
    let states = if site.app.primary().is_some() { state_topics(site, &admin).await? } else { Vec::new() };
    for topic in site.logs().into_iter().chain(states) {
        let path = format!("/admin/v2/persistent/{}/{topic}/stats", namespace());
        let response = admin.request(Method::Get, &path, "").await?;
        let stats: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let links = stats["replication"].as_object().into_iter().flatten();
        if links.filter(|(_, link)| link["replicationBacklog"] == 0).count() + 1 < site.layout.regions {
            return Err(format!("{topic} of region {region} is not replicated: {}", stats["replication"]));
        }
    }
    let confirmed = Some(site.confirmation(region, request.sent.step));
    site.history().replication_checks.push(Request { confirmed, ..request });
    Ok(())
}

/// Waits until no region, such as a former primary, has messages left to replicate.
pub(super) async fn wait_for_late_messages(site: &Site) {
    for region in 0..site.layout.regions {
        for topic in site.logs() {
            let path = format!("/admin/v2/persistent/{}/{topic}/stats", namespace());
            let backlog = async || {
                let response = retry(&site.app, async || {
                    site.layout.admin(&site.app, region).request(Method::Get, &path, "").await
                })
                .await;
                let stats: Value = serde_json::from_slice(&response.body).unwrap_or_default();
                let (to, _) =
                    stats["replication"].as_object()?.iter().find(|(_, link)| link["replicationBacklog"] != 0)?;
                Some(format!("{topic} of region {region} has a backlog for {to}"))
            };
            site.app.wait_for(backlog).await;
        }
    }
}

/// Compares the persistent sessions with their clients' view. Requires that no request is pending.
pub(super) async fn verify_sessions(site: &Site) {
    const TOPIC: &str = "home/a/temp";
    let listed = strings(&list(site, "/sessions?limit=4").await, "clientId");
    let matching = strings(&list(site, &format!("/match?topic={TOPIC}")).await, "clientId");
    let sessions = site.history().sessions.clone();
    for (number, session) in sessions.iter().enumerate() {
        if session.has_ended || !session.is_persistent || site.app.region_or(session.region) != site.region() {
            continue;
        }
        let id = &session.client_id;
        let is_active = |one: &&Subscription| one.session == number && one.unsubscribe.is_none();
        let own: Vec<Subscription> = site.history().subscriptions.iter().filter(is_active).cloned().collect();
        let details = call(site, Method::Get, &route(&format!("/sessions/{id}"))).await;
        let filters = strings(details["subscriptions"].as_array().into_iter().flatten(), "filter");
        let is_exact = filters == own.iter().map(full_filter).collect()
            && matching.contains(id) == own.iter().any(|one| matches(&one.filter, TOPIC));
        // A failover can undo the last changes.
        if !listed.contains(id) || !(is_exact || site.app.operations().has_failover()) {
            site.report(format!("{id} has {own:?}, but the admin API has {filters:?}, {listed:?} and {matching:?}"));
        }
    }
}

/// Waits until the service holds no message for the clients that are still connected.
pub(super) async fn wait_for_empty_queues(site: &Site) {
    let unfinished = async || {
        let sessions = list(site, "/sessions?limit=100").await;
        let is_busy = |one: &&Value| one["connected"] == true && (one["queuedMessages"] != 0 || one["inFlight"] != 0);
        sessions.iter().find(is_busy).map(|session| format!("a session still has messages: {session}"))
    };
    site.app.wait_for(unfinished).await;
    let summary = call(site, Method::Get, &route("")).await;
    if ["dropped", "skipped", "retainedDropped"].iter().any(|counter| summary[counter] != 0) {
        site.report(format!("the service has lost messages: {summary}"));
    }
}

/// Compares the retained messages with a subscriber's snapshot of `#`, and deletes them.
pub(super) async fn verify_and_delete_retained(site: &Site, snapshot: &Snapshot) {
    const ALL: &str = "/retained?filter=%23&limit=2";
    let is_lasting = |number: &usize| site.history().messages[*number].expiry_s.is_none();
    let expected: BTreeSet<usize> = snapshot.messages.values().copied().filter(is_lasting).collect();
    let difference = async || {
        let payloads = strings(&list(site, ALL).await, "payload");
        let numbers = payloads.iter().filter_map(|payload| content::number_in(payload.as_bytes()));
        let listed: BTreeSet<usize> = numbers.collect();
        (listed != expected).then(|| format!("the retained messages are {expected:?}, but {listed:?} are listed"))
    };
    site.app.wait_for(difference).await;
    call(site, Method::Delete, &route(ALL)).await;
    if let [left, ..] = &list(site, ALL).await[..] {
        site.report(format!("a deleted retained message is still listed: {left}"));
    }
}
