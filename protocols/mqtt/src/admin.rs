//! The routes under `/admin/v2/meridian/mqtt/TENANT/NAMESPACE`.
//!
//! A request does a bounded amount of work, so a page of retained messages can be short or empty and still have a `next`.

use crate::connections::Connection;
use crate::failure::{Code, Failure};
use crate::holders::Queue;
use crate::limits::Budget;
use crate::mapping::Publication;
use crate::namespace::Namespace;
use crate::retained::Cursor;
use crate::sessions::{NEVER, Session};
use crate::subscriptions::Subscription;
use crate::trie::Search;
use crate::{disconnect, lag, log, metrics, topic, wills};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use mqtt_proto::Protocol;
use serde_json::{Value, json};
use service::{Action, AdminRequest, AdminResponse, Env};

const PAGE_DEFAULT: usize = 100;
const PAGE_MAX: usize = 1000;
/// A list ends once the names in it have this size.
const PAGE_BYTES_MAX: usize = 1 << 20;
const PREVIEW_BYTES: usize = 1024;

pub(crate) fn handle(ns: &mut Namespace, request: &AdminRequest, env: &mut dyn Env) -> AdminResponse {
    let query = |name: &str| request.query.get(name).map(String::as_str).filter(|value| !value.is_empty());
    let required = |name: &str| query(name).ok_or_else(|| (400, format!("the query parameter '{name}' is required")));
    let limit = query("limit").map_or(Some(PAGE_DEFAULT), |text| text.parse().ok()).filter(|limit| *limit > 0);
    let limit = limit.ok_or_else(|| (400, "'limit' must be a positive number".to_owned()))?.min(PAGE_MAX);
    let after = query("after").unwrap_or_default();
    let path: Vec<&str> = request.path.iter().map(String::as_str).collect();
    match (request.is_delete, &path[..]) {
        (false, []) => {
            let fields = metrics::all(ns).map(|(field, metric)| (field, json!(metric.value)));
            Ok(fields.chain([("explanation", json!(explain_namespace(ns, env)))]).collect())
        }
        (false, ["sessions"]) => Ok(list_sessions(ns, after, limit)),
        (false, ["sessions", client_id]) => {
            find(ns, client_id).map(|(id, session)| session_details(ns, id, session, env))
        }
        (true, ["sessions", client_id]) => delete_session(ns, client_id, env),
        (false, ["retained"]) => {
            let (messages, next) = find_retained(ns, query("filter").unwrap_or("#"), after, limit, env)?;
            Ok(json!({"items": messages.iter().map(describe_retained).collect::<Value>(), "next": next}))
        }
        (true, ["retained"]) => {
            let (messages, next) = find_retained(ns, required("filter")?, after, usize::MAX, env)?;
            for message in &messages {
                ns.retained.remove(&message.topic, env);
                // A replay of the log would set it again.
                ns.checkpoints.request();
            }
            Ok(json!({"deleted": messages.len(), "next": next}))
        }
        (false, ["lag"]) => Ok(match query("name") {
            Some(name) => lag::named(ns, name),
            None => lag::list(ns, limit, query("idle").is_some()),
        }),
        (false, ["match"]) => list_matches(ns, required("topic")?, limit),
        (true, [] | ["sessions" | "match"]) => {
            Err((405, "only a session or retained messages can be deleted".to_owned()))
        }
        _ => Err((404, "unknown MQTT route: use sessions, sessions/ID, retained or match".to_owned())),
    }
}

fn invalid(failure: Failure) -> (u16, String) {
    (400, failure.text)
}

fn find<'a>(ns: &'a Namespace, client_id: &str) -> Result<(u64, &'a Session), (u16, String)> {
    let causes = "it has not connected to this namespace, or its session has ended";
    ns.sessions.find(client_id).ok_or_else(|| (404, format!("client id '{client_id}' has no session: {causes}")))
}

fn page<T>(items: impl Iterator<Item = T>, limit: usize, size: impl Fn(&T) -> usize) -> Vec<T> {
    let mut bytes = 0;
    let fits = |item: &T| {
        bytes += size(item);
        bytes <= PAGE_BYTES_MAX
    };
    items.take(limit).take_while(fits).collect()
}

fn list_sessions(ns: &Namespace, after: &str, limit: usize) -> Value {
    let sessions = page(ns.sessions.after(after), limit, |(_, session)| session.record.client_id.len());
    let last = sessions.last().map(|(_, session)| &session.record.client_id);
    let items: Value = sessions.iter().map(|(id, session)| describe_session(ns, *id, session)).collect();
    json!({"items": items, "next": last.filter(|last| ns.sessions.after(last).next().is_some())})
}

fn connection<'a>(ns: &'a Namespace, session: &Session) -> Option<&'a Connection> {
    ns.connections.get(session.client?)
}

fn describe_session(ns: &Namespace, id: u64, session: &Session) -> Value {
    let record = &session.record;
    let queue = ns.queues.queue(id);
    let connection = connection(ns, session);
    let version = connection.map(|connection| match connection.encoder.protocol {
        Protocol::V310 => "3.1",
        Protocol::V311 => "3.1.1",
        Protocol::V500 => "5",
    });
    json!({
        "clientId": record.client_id,
        "role": record.role,
        "shard": ns.peers.shard.index,
        "connected": connection.is_some(),
        "peer": connection.map(|connection| &connection.peer),
        "tls": connection.map(|connection| connection.is_tls),
        "version": version,
        "persistent": session.is_persistent(),
        "expirySeconds": (record.expiry_s != NEVER).then_some(record.expiry_s),
        "keepAliveSeconds": record.keep_alive_s,
        "disconnectedAtMs": record.disconnected_at_ms,
        "subscriptionCount": session.subscriptions,
        "queuedMessages": queue.map_or(0, Queue::waiting_count),
        "queuedBytes": queue.map_or(0, |queue| queue.bytes),
        "inFlight": session.window.len() + queue.map_or(0, |queue| queue.paged.taken),
        "dropped": queue.map_or(0, |queue| queue.dropped),
    })
}

fn describe_group(ns: &Namespace, subscription: &Subscription) -> Option<Value> {
    let id = subscription.group.filter(|_| ns.is_lender())?;
    let group = ns.groups.get(id)?;
    let queue = ns.queues.queue(id);
    Some(json!({
        "members": group.members,
        "connected": group.connected.len(),
        "queuedMessages": queue.map_or(0, Queue::waiting_count),
        "dropped": queue.map_or(0, |queue| queue.dropped),
    }))
}

fn session_details(ns: &Namespace, id: u64, session: &Session, env: &dyn Env) -> Value {
    let subscriptions = page(ns.subscriptions.of(id).map(|own| &**own), PAGE_MAX, |own| own.name.len());
    let describe = |subscription: &&Subscription| {
        json!({
            "filter": subscription.name,
            "qos": subscription.qos,
            "noLocal": subscription.no_local,
            "retainAsPublished": subscription.retain_as_published,
            "identifier": subscription.id,
            "group": describe_group(ns, subscription),
        })
    };
    let will = session.record.will.and_then(|will| wills::message((id, will), env));
    let mut details = describe_session(ns, id, session);
    details["subscriptions"] = subscriptions.iter().map(describe).collect();
    details["will"] = will.map(|will| json!({"topic": will.key, "delaySeconds": session.record.will_delay_s})).into();
    details["explanation"] =
        [explain_session(ns, id, session, &subscriptions, env), explain_namespace(ns, env)].concat().into();
    details
}

fn explain_namespace(ns: &Namespace, env: &dyn Env) -> Vec<String> {
    let name = log::TOPIC;
    let skipped = ns.counters.skipped;
    let is_behind = ns.log.is_behind();
    let is_stalled = ns.checkpoints.is_stalled(env.now().mono);
    let sentences = [
        ns.log.error.as_ref().map(|error| format!("The topic {name} cannot be read: {error}.")),
        ns.peers.error.as_ref().map(|error| format!("The shards cannot reach each other: {error}.")),
        is_stalled.then(|| "Delivery waits because sessions cannot be stored. Check the storage.".to_owned()),
        is_behind.then(|| format!("Messages arrive faster than they are routed. See the backlog of the topic {name}.")),
        (skipped > 0).then(|| {
            format!("Messages in the topic {name} that were skipped: {skipped}. Their key must be an MQTT topic name.")
        }),
    ];
    sentences.into_iter().flatten().collect()
}

fn explain_session(
    ns: &Namespace,
    id: u64,
    session: &Session,
    subscriptions: &[&Subscription],
    env: &dyn Env,
) -> Vec<String> {
    let mut sentences = Vec::new();
    if let Some((client, connection)) = session.client.zip(connection(ns, session)) {
        if env.is_throttled(client) {
            sentences.push("A dispatch quota of the client's role, namespace or tenant is used up.".to_owned());
        } else if !env.is_writable(client) {
            sentences.push("The client does not read from its connection fast enough.".to_owned());
        } else if !session.window.has_room(connection.receive_max) {
            let count = session.window.len();
            sentences.push(format!("The client must acknowledge its messages in flight ({count}) to get more."));
        }
        if ns.queues.queue(id).is_some_and(|queue| queue.blocking_run().is_some()) {
            sentences.push("Its next messages are on disk. Sessions take turns to read theirs.".to_owned());
        }
        let denied = subscriptions.iter().filter(|own| !connection.identity.allows(Action::Consume, own.filter()));
        sentences
            .extend(denied.take(10).map(|own| format!("Its role is no longer permitted to consume '{}'.", own.name)));
    } else {
        sentences
            .push("The client is not connected. A persistent session queues only QoS 1 and 2 messages.".to_owned());
    }
    if subscriptions.is_empty() {
        sentences.push("The session has no subscriptions.".to_owned());
    }
    if session.shared.keys().any(|group| ns.groups.get(*group).is_some_and(|group| group.connected.len() > 1)) {
        sentences.push("Other members of a shared subscription get a part of its messages.".to_owned());
    }
    if !ns.is_lender() && !session.shared.is_empty() {
        sentences.push("Its shared groups are in shard 0. `meridian admin mqtt match` shows their queues.".to_owned());
    }
    let queue = ns.queues.queue(id);
    let groups = session.shared.keys().filter_map(|group| ns.queues.queue(*group));
    let losses = [
        (queue.map_or(0, |queue| queue.dropped), "were dropped at a limit of queued bytes"),
        (groups.map(|queue| queue.dropped).sum(), "its shared groups dropped at a limit of queued bytes"),
        (session.discards.expired + queue.map_or(0, |queue| queue.expired), "expired before they were sent"),
        (session.discards.too_large, "exceeded the client's Maximum Packet Size"),
        (session.discards.unauthorized, "its role was not permitted to consume"),
    ];
    sentences.extend(
        losses.iter().filter(|(count, _)| *count > 0).map(|(count, cause)| format!("Messages that {cause}: {count}.")),
    );
    sentences.extend(session.last_error.iter().map(|error| format!("Its last error: {error}.")));
    sentences
}

fn delete_session(ns: &mut Namespace, client_id: &str, env: &mut dyn Env) -> AdminResponse {
    let (id, session) = find(ns, client_id)?;
    if let Some(client) = session.client {
        disconnect::close(ns, client, Some(&Code::AdministrativeAction.because("an admin deleted the session")), env);
    }
    disconnect::end_session(ns, id, env);
    Ok(json!({"deleted": 1}))
}

/// Returns messages, and the topic name after which to continue.
fn find_retained(
    ns: &Namespace,
    filter: &str,
    after: &str,
    limit: usize,
    env: &dyn Env,
) -> Result<(Vec<Publication>, Option<String>), (u16, String)> {
    topic::check_filter(filter).map_err(invalid)?;
    let mut cursor = Cursor { after: after.to_owned(), ..ns.retained.cursor(u64::MAX) };
    let mut budget = Budget::slice();
    let mut messages: Vec<Publication> = Vec::new();
    while budget.remains()
        && let Some((_, message)) = ns.retained.next(filter, None, &mut cursor, &mut budget, env)
    {
        if let Some(last) = messages.get(limit - 1) {
            cursor.after.clone_from(&last.topic);
            break;
        }
        messages.push(message);
    }
    Ok((messages, (!cursor.is_done).then_some(cursor.after)))
}

fn describe_retained(message: &Publication) -> Value {
    let text = str::from_utf8(&message.payload).ok().map(|text| &text[..text.floor_char_boundary(PREVIEW_BYTES)]);
    let start = &message.payload[..message.payload.len().min(PREVIEW_BYTES)];
    json!({
        "topic": message.topic,
        "qos": message.qos,
        "bytes": message.payload.len(),
        "expiresAtMs": message.expires_at_ms,
        "payload": text,
        "payloadBase64": text.is_none().then(|| STANDARD.encode(start)),
    })
}

/// One page, with `truncated` if there are more.
fn list_matches(ns: &Namespace, name: &str, limit: usize) -> AdminResponse {
    topic::check_name(name).map_err(invalid)?;
    let mut search = Search::default();
    let mut matches = Vec::new();
    search.start();
    ns.subscriptions.trie.search(&mut search, name, &mut Budget::slice(), |holder, subscription| {
        let session = ns.sessions.get(holder);
        if session.is_some() || subscription.group.is_some() {
            matches.push((session.map(|session| &*session.record.client_id), session, subscription.clone()));
        }
    });
    let count = matches.len();
    let mut matches =
        page(matches.into_iter(), limit, |(client_id, _, own)| client_id.map_or(0, str::len) + own.name.len());
    matches.sort_by_key(|(client_id, _, subscription)| (*client_id, subscription.name.clone()));
    let items = matches.iter().map(|(client_id, session, subscription)| {
        json!({
            "clientId": client_id,
            "filter": subscription.name,
            "qos": session.map(|_| subscription.qos),
            "connected": session.map(|session| session.client.is_some()),
            "group": describe_group(ns, subscription),
        })
    });
    Ok(
        json!({"items": items.collect::<Value>(), "next": null, "truncated": matches.len() < count || !search.is_done()}),
    )
}
