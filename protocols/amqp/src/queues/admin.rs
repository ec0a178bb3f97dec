//! The admin routes and metrics of a virtual host.

use crate::queues::api::{ConsumerHandle, Destination};
use crate::queues::barrier::Operation;
use crate::queues::channels::{Block, Consumer};
use crate::queues::exchanges::{Binding, Exchange};
use crate::queues::limits::LIST_LIMITS;
use crate::queues::message::Message;
use crate::queues::parts::Parts;
use crate::queues::queue::{Phase, Queue};
use crate::queues::{lag, lifecycle, operations, routing};
use serde_json::{Value as Json, json};
use service::MetricKind::{Counter, Gauge};
use service::{AdminRequest, AdminResponse, ClientId, Env, Metric};
use std::ops::Bound::{Excluded, Unbounded};

const PAGE_DEFAULT: usize = 100;
const PAGE_MAX: usize = 1_000;
/// The consumers and bindings that are shown with a queue.
const DETAILS_MAX: usize = 100;

pub(crate) fn handle(parts: &mut Parts, request: &AdminRequest, env: &mut dyn Env) -> AdminResponse {
    if !parts.store.is_loaded() {
        return Err((503, "the virtual host is starting; retry".to_owned()));
    }
    let path: Vec<_> = request.path.iter().map(String::as_str).collect();
    let parameter = |name| request.query.get(name).map_or("", String::as_str);
    let after = (Excluded(parameter("after")), Unbounded);
    match (request.is_delete, path.as_slice()) {
        (false, []) => Ok(summary(parts, env)),
        (false, ["queues"]) => {
            let queues = parts.queues.by_name.range::<str, _>(after).filter_map(|(_, id)| parts.queues.get(*id));
            page(request, queues.map(|queue| (queue.name().to_owned(), describe_queue(queue, env))))
        }
        (_, ["queues", name]) | (true, ["queues", name, "messages"]) => {
            let queue =
                parts.queues.named(name).ok_or_else(|| (404, format!("no queue '{name}' in this virtual host")))?;
            let id = queue.id;
            let messages = queue.length();
            match (request.is_delete, path.len()) {
                (false, _) => return Ok(inspect_queue(parts, queue, env)),
                (true, 2) => lifecycle::delete(parts, id, "by an operator", env),
                (true, _) => {
                    let purge = Operation::AdminPurge(env.defer_admin());
                    operations::submit(parts, id, purge, env).map_err(|error| (429, error.text))?
                }
            }
            Ok(json!({ "messages": messages }))
        }
        (false, ["exchanges"]) => {
            let exchanges = parts.exchanges.by_name.range::<str, _>(after);
            page(request, exchanges.map(|(name, exchange)| (name.clone(), describe_exchange(name, exchange))))
        }
        (false, ["exchanges", name]) => {
            Ok(describe_exchange(name, parts.exchanges.get(name).map_err(|error| (404, error.text))?))
        }
        (false, ["bindings"]) => list_bindings(parts, request),
        (false, ["lag"]) => Ok(lag::list(parts, request, limit(request)?, env)),
        (false, ["route"]) => route(parts, parameter("exchange"), parameter("key")),
        _ => Err((404, "unknown route; use queues, exchanges, bindings, connections or route".to_owned())),
    }
}

pub(crate) fn list_consumers(
    parts: &Parts,
    request: &AdminRequest,
    is_visible: impl Fn(ClientId) -> bool,
) -> AdminResponse {
    let visible = parts.channels.consumers.iter().filter(|(_, consumer)| is_visible(consumer.channel.client));
    let all = visible.map(|(handle, consumer)| (handle.0, (*handle, consumer)));
    unordered_page(request, all, |(handle, consumer)| describe_consumer(parts, handle, consumer))
}

pub(crate) fn list_channels(
    parts: &Parts,
    request: &AdminRequest,
    is_visible: impl Fn(ClientId) -> bool,
) -> AdminResponse {
    let all = parts.channels.by_id.iter().filter(|(id, _)| !id.client.is_of_admin() && is_visible(id.client));
    unordered_page(request, all.map(|pair| (pair.0.serial, pair)), |(id, channel)| {
        json!({
            "connection": id.client.0.to_string(),
            "channel": id.label,
            "consumers": channel.consumers.len(),
            "unacknowledged": channel.unsettled.len(),
            "prefetch": channel.prefetch,
        })
    })
}

fn limit(request: &AdminRequest) -> Result<usize, (u16, String)> {
    let limit =
        request.query.get("limit").map_or(Some(PAGE_DEFAULT), |text| text.parse().ok().filter(|limit| *limit > 0));
    Ok(limit.ok_or_else(|| (400, "'limit' must be a positive integer".to_owned()))?.min(PAGE_MAX))
}

fn page(request: &AdminRequest, mut all: impl Iterator<Item = (String, Json)>) -> AdminResponse {
    let (mut names, items): (Vec<_>, Vec<_>) = all.by_ref().take(limit(request)?).unzip();
    Ok(json!({ "items": items, "next": all.next().and_then(|_| names.pop()) }))
}

/// The first number of a page.
fn first_number(request: &AdminRequest) -> Result<u64, (u16, String)> {
    let after = request.query.get("after").filter(|text| !text.is_empty());
    let first = after.map_or(Some(0), |text| text.parse::<u64>().ok()?.checked_add(1));
    first.ok_or_else(|| (400, "'after' must be the 'next' of the previous page".to_owned()))
}

fn unordered_page<T>(
    request: &AdminRequest,
    all: impl Iterator<Item = (u64, T)>,
    describe: impl Fn(T) -> Json,
) -> AdminResponse {
    let first = first_number(request)?;
    let mut later = Vec::from_iter(all.filter(|pair| pair.0 >= first));
    if later.len() > PAGE_MAX {
        later.select_nth_unstable_by_key(PAGE_MAX, |pair| pair.0);
        later.truncate(PAGE_MAX + 1);
    }
    later.sort_unstable_by_key(|pair| pair.0);
    page(request, later.into_iter().map(|(number, item)| (number.to_string(), describe(item))))
}

fn list_bindings(parts: &Parts, request: &AdminRequest) -> AdminResponse {
    let wanted = ["source", "destinationType", "destination"].map(|name| request.query.get(name));
    let selected = parts.exchanges.bindings.range(first_number(request)?..).filter(|(_, (binding, _))| {
        let (kind, destination) = destination_of(binding);
        wanted
            .into_iter()
            .zip([binding.source.as_str(), kind, destination])
            .all(|(wanted, own)| wanted.is_none_or(|wanted| wanted == own))
    });
    page(request, selected.map(|(number, (binding, _))| (number.to_string(), describe_binding(binding))))
}

fn count_streams(parts: &Parts) -> usize {
    parts.queues.all().filter(|queue| queue.settings.is_stream() && queue.phase != Phase::Deleted).count()
}

fn summary(parts: &Parts, env: &dyn Env) -> Json {
    let limits: Json = LIST_LIMITS.into_iter().map(|(list, limit)| (list, parts.limits[limit])).collect();
    json!({
        "state": parts.queues.all().map(Queue::state).find(|own| *own == "starting").unwrap_or("running"),
        "connections": parts.channels.clients.len(),
        "channels": parts.channels.by_id.len(),
        "consumers": parts.channels.consumers.len(),
        "queues": parts.queues.by_name.len(),
        "exchanges": parts.exchanges.by_name.len(),
        "bindings": parts.exchanges.bindings.len(),
        "policies": parts.policies.by_name.len(),
        "streams": count_streams(parts),
        "limits": limits,
        "messagesReady": parts.queues.all().map(Queue::length).sum::<u64>(),
        "messagesUnacknowledged": parts.channels.unsettled,
        "deadLetters": parts.queues.all().map(Queue::dead_letters).sum::<u64>(),
        "traffic": parts.traffic.describe(env.now().wall_ms),
    })
}

fn route(parts: &Parts, exchange: &str, key: &str) -> AdminResponse {
    if !exchange.is_empty() {
        parts.exchanges.get(exchange).map_err(|error| (404, error.text))?;
    }
    let message = Message { key: Some(key.to_owned()), ..Message::default() };
    let mut route = routing::route(&parts.exchanges, &[exchange], &message).map_err(|error| (400, error.text))?;
    route.queues.retain(|name| parts.queues.routable(name).is_some());
    Ok(json!({ "exchange": exchange, "key": key, "queues": route.queues }))
}

fn describe_exchange(name: &str, Exchange { settings, by_key, policy, .. }: &Exchange) -> Json {
    json!({
        "name": name,
        "type": settings.kind,
        "delayed": settings.is_delayed,
        "durable": settings.is_durable,
        "autoDelete": settings.is_auto_delete,
        "internal": settings.is_internal,
        "alternateExchange": settings.alternate,
        "declaredArguments": settings.declared.json(),
        "hashHeader": settings.hash_header,
        "hashProperty": settings.hash_property,
        "policy": policy.as_ref().map(|policy| &policy.spec.name),
        "bindings": by_key.values().map(|bindings| bindings.len()).sum::<usize>(),
    })
}

fn destination_of(binding: &Binding) -> (&'static str, &str) {
    match &binding.destination {
        Destination::Queue(name) => ("queue", name.as_str()),
        Destination::Exchange(name) => ("exchange", name.as_str()),
    }
}

fn describe_binding(binding: &Binding) -> Json {
    let (kind, destination) = destination_of(binding);
    let arguments = binding.arguments.iter().map(|(name, text)| (name, serde_json::from_str::<Json>(text).ok()));
    json!({
        "source": binding.source,
        "destination": destination,
        "destinationType": kind,
        "routingKey": binding.key,
        "arguments": arguments.collect::<Json>(),
    })
}

fn describe_consumer(parts: &Parts, handle: ConsumerHandle, consumer: &Consumer) -> Json {
    let queue = consumer.queue.and_then(|id| parts.queues.get(id));
    json!({
        "name": consumer.spec.name,
        "queue": consumer.spec.queue,
        "connection": consumer.channel.client.0.to_string(),
        "channel": consumer.channel.label,
        "prefetch": consumer.spec.prefetch,
        "credit": consumer.credit,
        "unacknowledged": consumer.unsettled,
        "selector": consumer.spec.selector,
        "acknowledges": !consumer.is_presettled(),
        "exclusive": consumer.spec.is_exclusive,
        "priority": consumer.spec.priority,
        "active": consumer.spec.is_browser || queue.is_none_or(|queue| queue.is_active(handle)),
    })
}

fn describe_queue(queue: &Queue, env: &dyn Env) -> Json {
    let definition = &queue.definition;
    json!({
        "name": definition.name,
        "type": definition.settings.kind,
        "topic": definition.location.topic,
        "subscription": definition.location.subscription,
        "durable": definition.settings.is_durable,
        "exclusive": definition.is_exclusive,
        "autoDelete": definition.settings.is_auto_delete,
        "arguments": definition.settings.arguments(),
        "declaredArguments": definition.declared.json(),
        "policy": queue.policy.as_ref().map(|policy| &policy.spec.name),
        "effectiveArguments": queue.settings.arguments(),
        "policyDefinition": queue.policy.as_ref().map(|policy| &policy.spec.definition),
        "selector": definition.subscription.as_ref().map(|own| &own.selector),
        "messagesReady": queue.length(),
        "messagesUnacknowledged": queue.unsettled,
        "deadLetters": queue.dead_letters(),
        "consumers": queue.rotation.consumers.len(),
        "state": queue.state(),
        "traffic": queue.traffic.describe(env.now().wall_ms),
    })
}

fn inspect_queue(parts: &Parts, queue: &Queue, env: &dyn Env) -> Json {
    let consumers = queue
        .rotation
        .members()
        .filter_map(|handle| Some(describe_consumer(parts, handle, parts.channels.consumers.get(&handle)?)));
    let bindings = parts.exchanges.bindings_to(&Destination::Queue(queue.name().to_owned()));
    let blocked =
        queue.rotation.members().take(DETAILS_MAX).filter_map(|handle| explain_consumer(parts, queue, handle, env));
    let mut description = describe_queue(queue, env);
    description["consumerDetails"] = consumers.take(DETAILS_MAX).collect();
    description["bindings"] = bindings.take(DETAILS_MAX).map(|binding| describe_binding(binding)).collect();
    description["explanation"] = explain_queue(parts, queue).into_iter().chain(blocked).collect();
    description
}

fn explain_queue(parts: &Parts, queue: &Queue) -> Vec<String> {
    let settings = &queue.settings;
    let topic = &queue.definition.location.topic;
    let is_bound = parts.exchanges.bindings_to(&Destination::Queue(queue.name().to_owned())).next().is_some();
    let state = match &queue.phase {
        Phase::Failed { error, .. } => Some(format!("The {}.", error.text)),
        Phase::Open if queue.length() == 0 && queue.unsettled > 0 => {
            Some("All its messages are delivered, and wait for their acknowledgements.".to_owned())
        }
        Phase::Open if queue.length() == 0 && (is_bound || queue.definition.subscription.is_some()) => {
            Some("The queue has no messages to deliver.".to_owned())
        }
        Phase::Open if queue.length() == 0 => Some(format!(
            "The queue is empty and has no bindings: only the default exchange and topic '{topic}' feed it."
        )),
        Phase::Open => (queue.is_reading && queue.backlog.stored().messages > 0).then(|| {
            let held =
                queue.unsettled + queue.stranded + (queue.window.ready_count() + queue.window.dead_count()) as u64;
            let remedy = "check its dispatch rate and its limit of unacknowledged messages";
            format!("The queue holds {held} messages and waits for more from topic '{topic}'; if that lasts, {remedy}.")
        }),
        _ => Some(format!("The queue is subscribing to topic '{topic}'.")),
    };
    let missing =
        settings.dead_letter_exchange.as_ref().filter(|name| !name.is_empty() && parts.exchanges.get(name).is_err());
    let is_full = settings.is_exceeded_by(queue.length() + 1, queue.stored_bytes() + 1);
    let sentences = [
        state,
        queue.rotation.consumers.is_empty().then(|| "The queue has no consumers.".to_owned()),
        is_full.then(|| "The queue is at its maximum length, so it drops or refuses messages.".to_owned()),
        missing.map(|name| format!("The dead-letter exchange '{name}' does not exist, so dead letters are dropped.")),
        queue.forward_error.as_ref().map(|error| format!("Dead letters stay in topic '{topic}': {}.", error.text)),
    ];
    sentences.into_iter().flatten().collect()
}

fn explain_consumer(parts: &Parts, queue: &Queue, handle: ConsumerHandle, env: &dyn Env) -> Option<String> {
    let consumer = parts.channels.consumers.get(&handle).filter(|consumer| !consumer.spec.is_browser)?;
    let cause = match parts.channels.block(consumer, env) {
        _ if !queue.is_active(handle) => "stands by for the single active consumer",
        Some(Block::Credit) => "has no link credit",
        Some(Block::Prefetch) => "is at its prefetch limit; it must acknowledge messages",
        Some(Block::ChannelPaused) => "has paused its channel, or its session window is full",
        Some(Block::ChannelPrefetch) => "is at its channel's prefetch limit; the channel must acknowledge messages",
        Some(Block::Socket) => "does not read its connection fast enough, or a dispatch quota throttles it",
        Some(Block::UnsettledLimit) => "is at its connection's limit of unacknowledged messages",
        None if queue.settings.is_stream() => return None,
        None if consumer.rule.is_some() && queue.length() > 0 => "has a selector that matches no waiting message",
        None => return None,
    };
    Some(format!("Consumer '{}' {cause}.", consumer.spec.name))
}

pub(crate) fn metrics(parts: &Parts) -> Vec<Metric> {
    let Parts { channels, queues, exchanges, counters, .. } = parts;
    let (ready, stranded) = queues.all().fold((0, 0), |sums, queue| (sums.0 + queue.length(), sums.1 + queue.stranded));
    let gauges = [
        ("meridian_amqp_connections", "Open connections", channels.clients.len() as u64),
        ("meridian_amqp_channels", "Open channels and links", channels.by_id.len() as u64),
        ("meridian_amqp_consumers", "Consumers", channels.consumers.len() as u64),
        ("meridian_amqp_queues", "Queues and topic subscriptions", queues.by_name.len() as u64),
        ("meridian_amqp_streams", "Queues that are streams", count_streams(parts) as u64),
        ("meridian_amqp_policies", "Policies", parts.policies.by_name.len() as u64),
        ("meridian_amqp_exchanges", "Named exchanges", exchanges.by_name.len() as u64),
        ("meridian_amqp_bindings", "Bindings", exchanges.bindings.len() as u64),
        ("meridian_amqp_messages_ready", "Messages that wait for a consumer", ready),
        ("meridian_amqp_messages_unacknowledged", "Unacknowledged deliveries", channels.unsettled as u64),
        ("meridian_amqp_dead_letters_stranded", "Dead letters that cannot be forwarded", stranded),
        ("meridian_amqp_cache_bytes", "Memory of messages read from topics", parts.cache.bytes as u64),
        ("meridian_amqp_read_ahead_bytes", "Memory of the queues' read-ahead", parts.cache.read_ahead_bytes as u64),
        ("meridian_amqp_pending_bytes", "Memory of messages that are not yet durable", parts.outbox.bytes as u64),
    ];
    let totals = [
        ("meridian_amqp_published_total", "Messages from publishers", counters.published),
        ("meridian_amqp_unroutable_total", "Messages that matched no queue", counters.unroutable),
        ("meridian_amqp_refused_total", "Messages that a queue or topic refused", counters.refused),
        ("meridian_amqp_delivered_total", "Deliveries", channels.deliveries),
        ("meridian_amqp_redelivered_total", "Deliveries flagged as redelivered", counters.redelivered),
        ("meridian_amqp_expired_total", "Messages whose TTL ended", counters.expired),
        ("meridian_amqp_overflowed_total", "Messages removed from the head of a full queue", counters.overflowed),
        ("meridian_amqp_dead_lettered_total", "Dead letters routed to a queue", counters.dead_lettered),
        ("meridian_amqp_dead_letters_dropped_total", "Dead letters that no queue took", counters.dead_letters_dropped),
    ];
    let metric = |kind| move |(name, help, value)| Metric { name, help, kind, value };
    gauges.into_iter().map(metric(Gauge)).chain(totals.into_iter().map(metric(Counter))).collect()
}
