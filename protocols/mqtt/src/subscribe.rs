//! SUBSCRIBE and UNSUBSCRIBE.

use crate::connections::{After, FilterRequest, Response};
use crate::encode::{SUBACK, UNSUBACK};
use crate::failure::{Code, Failure, check_growth};
use crate::limits::{
    Budget, NAMESPACE_SUBSCRIPTION_BYTES_MAX, SESSION_GROUPS_MAX, SESSION_SUBSCRIPTION_BYTES_MAX,
    SESSION_SUBSCRIPTION_BYTES_MIN,
};
use crate::namespace::Namespace;
use crate::queues::{Entry, Options};
use crate::subscriptions::{self, Subscription};
use crate::{borrowing, rows, scans, system, topic};
use mqtt_proto::v5::{self, Packet, RetainHandling};
use service::{Action, ClientId, Env, Growth};
use std::sync::Arc;

const NO_SUBSCRIPTION_EXISTED: u8 = 0x11;

pub(crate) fn check(packet: &v5::Subscribe) -> Result<(), Failure> {
    let has_zero_id = packet.properties.subscription_id.is_some_and(|id| id.value() == 0);
    Code::ProtocolError.unless(!has_zero_id, "a Subscription Identifier must not be 0")?;
    let shares_no_local = packet.topics.iter().any(|(filter, options)| filter.is_shared() && options.no_local);
    Code::ProtocolError.unless(!shares_no_local, "a shared subscription must not set No Local")
}

/// Processes the next filter of a request, or responds if none is left.
pub(crate) fn step(
    ns: &mut Namespace,
    client: ClientId,
    id: u64,
    mut request: Box<FilterRequest>,
    budget: &mut Budget,
    env: &mut dyn Env,
) {
    let index = request.codes.len();
    let is_bridge = ns.connections.get(client).is_some_and(|connection| connection.is_bridge);
    let (first_byte, packet_id, outcome) = match &request.packet {
        Packet::Subscribe(packet) => {
            let outcome = packet.topics.get(index).map(|(name, options)| {
                let subscription = Subscription {
                    name: Arc::from(&**name),
                    qos: options.max_qos as u8,
                    no_local: options.no_local || (is_bridge && !name.is_shared()),
                    retain_as_published: options.retain_as_published || is_bridge,
                    id: packet.properties.subscription_id.map(v5::VarByteInt::value),
                    group: name.is_shared().then(|| ns.groups.find(name).unwrap_or_else(|| env.random())),
                };
                let allowed = admit(ns, client, id, &subscription, env);
                (name, allowed.map(|()| subscribe(ns, id, subscription, options.retain_handling, budget, env)))
            });
            (SUBACK, packet.pid, outcome)
        }
        Packet::Unsubscribe(packet) => (
            UNSUBACK,
            packet.pid,
            packet.topics.get(index).map(|name| (name, Ok(unsubscribe(ns, id, name, budget, env)))),
        ),
        _ => return,
    };
    let Some((name, result)) = outcome else {
        if let (Some(session), Some(failure)) = (ns.sessions.get_mut(id), &request.failure) {
            session.last_error = Some(failure.text.as_str().into());
        }
        // The checkpoint also keeps a replay from matching earlier messages against the new subscriptions.
        let awaits_lender = request.has_shared && !ns.is_lender();
        let after = if awaits_lender { After::Lender(ns.checkpoints.request()) } else { ns.commit(id) };
        if let Some(connection) = ns.connections.get_mut(client) {
            let packet =
                connection.encoder.filter_ack(first_byte, packet_id.value(), &request.codes, request.failure.as_ref());
            connection.responses.push(after, Response::Packet(packet));
            if awaits_lender {
                connection.responses.awaits_lender = true;
                ns.borrower.waiters.push_back(client);
            }
        }
        return;
    };
    budget.spend_on_indexed_row(name);
    request.has_shared |= name.is_shared();
    request.codes.push(result.unwrap_or_else(|failure| request.failure.insert(failure).code as u8));
    if let Some(connection) = ns.connections.get_mut(client) {
        connection.input.request = Some(request);
    }
}

fn admit(
    ns: &Namespace,
    client: ClientId,
    id: u64,
    subscription: &Subscription,
    env: &mut dyn Env,
) -> Result<(), Failure> {
    topic::check_filter(subscription.filter())?;
    let (Some(connection), Some(session)) = (ns.connections.get(client), ns.sessions.get(id)) else {
        return Err(Code::ImplementationSpecific.because("the session has ended"));
    };
    connection.identity.authorize(Action::Consume, subscription.filter(), client, env)?;
    if ns.subscriptions.get(id, &subscription.name).is_some() {
        return Ok(());
    }
    // A clean session subscribes again whenever its client reconnects.
    let growth = match session.subscription_bytes + subscription.bytes_max() {
        _ if session.is_persistent() => Growth::Durable,
        ..=SESSION_SUBSCRIPTION_BYTES_MIN => Growth::Client,
        _ => Growth::Memory,
    };
    check_growth(growth, env)?;
    let session_has_room = session.subscription_bytes < SESSION_SUBSCRIPTION_BYTES_MAX
        && (subscription.group.is_none() || session.shared.len() < SESSION_GROUPS_MAX);
    Code::QuotaExceeded.unless(session_has_room, "the session is at its limit of subscriptions: use wildcards")?;
    let has_room = ns.subscriptions.bytes() < NAMESPACE_SUBSCRIPTION_BYTES_MAX;
    Code::QuotaExceeded.unless(has_room, "the namespace is at its limit of subscriptions: delete unused sessions")
}

/// Returns the granted QoS.
fn subscribe(
    ns: &mut Namespace,
    id: u64,
    subscription: Subscription,
    handling: RetainHandling,
    budget: &mut Budget,
    env: &mut dyn Env,
) -> u8 {
    if ns.is_persistent(id) {
        rows::put(&subscriptions::key(id, &subscription.name), &subscription, env);
    }
    let subscription = Arc::new(subscription);
    let is_new = add(ns, id, &subscription);
    let has_one_persistent_member =
        |group: &u64| ns.groups.get(*group).is_some_and(|group| group.persistent.len() == 1);
    if is_new
        && ns.is_persistent(id)
        && let Some(group) = subscription.group.filter(has_one_persistent_member)
    {
        ns.queues.make_durable(group);
    }
    let sends_retained = match handling {
        RetainHandling::SendAtSubscribe => true,
        RetainHandling::SendAtSubscribeIfNotExist => is_new,
        RetainHandling::DoNotSend => false,
    };
    if sends_retained
        && subscription.group.is_none()
        && ns.retained.count > 0
        && let Some(session) = ns.sessions.get_mut(id)
    {
        let cursor = ns.retained.cursor(ns.queues.new_id());
        if session.is_persistent() {
            rows::put(&scans::key(id, &subscription.name), &cursor, env);
        }
        session.scans.start(subscription.clone(), cursor);
    }
    if sends_retained && subscription.name.starts_with(system::FIRST_LEVEL) && !ns.lacks_queue_memory(env) {
        send_figures(ns, id, &subscription, budget, env);
    }
    subscription.qos
}

/// The figures under `$SYS` behave like retained messages.
fn send_figures(ns: &mut Namespace, holder: u64, subscription: &Subscription, budget: &mut Budget, env: &dyn Env) {
    for figure in ns.system.snapshot(ns.figures(), env.now().mono) {
        budget.spend(2);
        if topic::covers(&subscription.name, &figure.topic) {
            let options = Options { retain: true, ..subscription.options(0, true) };
            ns.queues.push_unlogged(
                figure,
                |body| Entry { holder, body, options, slot: None, is_durable: false },
                budget,
            );
        }
    }
}

/// Adds or replaces a subscription in memory, and returns whether it is new.
pub(crate) fn add(ns: &mut Namespace, id: u64, subscription: &Arc<Subscription>) -> bool {
    let is_lender = ns.is_lender();
    let Some(session) = ns.sessions.get_mut(id) else { return false };
    session.uses_no_local |= subscription.no_local;
    session.shared.extend(subscription.group.map(|group| (group, subscription.clone())));
    if !ns.subscriptions.insert(id, subscription) {
        subscription.group.into_iter().for_each(|group| ns.groups.mark_changed(group, id));
        return false;
    }
    session.subscriptions += 1;
    session.subscription_bytes += subscription.bytes_max();
    if let Some(group) = subscription.group {
        if ns.groups.join(group, &subscription.name, id, session.is_persistent()) && is_lender {
            ns.subscriptions.trie.insert(subscription.filter(), group, subscription.clone());
        }
        if session.client.is_some() {
            ns.groups.set_connected(group, id, session.packet_bytes_max, true);
        }
        if session.counts_as_connected() {
            ns.queues.holders.count_subscriber(group, true);
        }
    }
    true
}

/// Returns the reason code.
fn unsubscribe(ns: &mut Namespace, id: u64, name: &str, budget: &mut Budget, env: &mut dyn Env) -> u8 {
    let (Some(session), Some(subscription)) = (ns.sessions.get_mut(id), ns.subscriptions.remove(id, name.into(), env))
    else {
        return NO_SUBSCRIPTION_EXISTED;
    };
    session.subscriptions -= 1;
    session.subscription_bytes -= subscription.bytes_max();
    session.scans.remove(name);
    if let Some(group) = subscription.group {
        session.shared.remove(&group);
        session.skipped_by.remove(&group);
        ns.groups.set_connected(group, id, session.packet_bytes_max, false);
        ns.queues.holders.count_subscriber(group, false);
        keep_borrowed(ns, id, group);
        borrowing::store_loans(ns, id, budget);
        leave_group(ns, id, group, &subscription);
    }
    0
}

/// Moves the messages in flight of a group's last member to its session, because their delivery must complete.
fn keep_borrowed(ns: &mut Namespace, id: u64, group: u64) {
    let is_last = ns.groups.get(group).is_some_and(|group| group.members == 1);
    let has_lent = ns.queues.queue(group).is_some_and(|queue| !queue.taken.is_empty());
    let Some(session) = ns.sessions.get_mut(id).filter(|_| is_last && has_lent) else { return };
    let is_persistent = session.is_persistent();
    for flight in session.window.borrowed() {
        if ns.queues.get(flight.entry).is_some_and(|(entry, _)| entry.holder == group) {
            flight.is_borrowed = false;
            ns.queues.transfer(flight.entry, id, flight.options.clone(), is_persistent && flight.options.qos > 0);
            ns.queues.set_slot(flight.entry, flight.slot);
        }
    }
}

pub(crate) fn leave_group(ns: &mut Namespace, id: u64, group: u64, subscription: &Subscription) {
    if ns.groups.leave(group, id) {
        ns.subscriptions.trie.remove(subscription.filter(), group);
        ns.queues.close(group);
    }
}
