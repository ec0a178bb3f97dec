//! Outgoing messages: from the queues into a session's window, to the client, and their acknowledgements.
//!
//! QoS 2 stays exactly-once through a crash because each step is durable before the client sees it: the packet identifier before
//! PUBLISH, and the arrival of PUBREC before PUBREL.

use crate::connections::{After, Connection, Response};
use crate::encode::{self, PUBREL, PublishHeader};
use crate::limits::{Budget, SHARED_WINDOW_MAX};
use crate::namespace::Namespace;
use crate::queues::{Body, Entry, Options};
use crate::sessions::Discards;
use crate::window::Flight;
use crate::{lending, mapping, paging};
use service::{Action, ClientId, Env};

/// A longer topic name gets no alias, which bounds the memory of a connection.
const ALIASED_BYTES_MAX: usize = 256;
/// What a PUBLISH with one Subscription Identifier adds to the size of its message.
const SHARED_HEADER_BYTES_MAX: usize = 23;
/// How many Subscription Identifiers are encoded in one step of a [`Budget`].
const SUBSCRIPTION_IDS_PER_STEP: usize = 64;

/// A packet that ends a delivery.
#[derive(Clone, Copy)]
pub(crate) enum Ack {
    Puback,
    /// A PUBREC with an error.
    Refusal,
    Pubcomp,
}

/// Sends what the client has room for.
pub(crate) fn deliver(ns: &mut Namespace, client: ClientId, budget: &mut Budget, env: &mut dyn Env) {
    let Some(&Connection { session: Some(id), receive_max, is_bridge, .. }) = ns.connections.get(client) else {
        return;
    };
    if ns.has_paged_window(id) {
        paging::request_run(ns, id);
        return;
    }
    while send_next(ns, client, id, budget, env)
        .or_else(|| fill_window(ns, id, receive_max, is_bridge, budget, env))
        .is_some()
    {
        if !budget.remains() {
            ns.connections.wake(client);
            break;
        }
    }
    if let Some(session) = ns.sessions.get_mut(id)
        && !session.skipped_by.is_empty()
        && session.window.has_room(receive_max.min(SHARED_WINDOW_MAX))
    {
        budget.spend(session.skipped_by.len());
        std::mem::take(&mut session.skipped_by).into_iter().for_each(|group| ns.groups.set_available(group, id, true));
    }
}

/// Moves the next queued or retained message into the window. `None` if there is nothing to do.
fn fill_window(
    ns: &mut Namespace,
    id: u64,
    receive_max: u16,
    is_bridge: bool,
    budget: &mut Budget,
    env: &dyn Env,
) -> Option<()> {
    let session = ns.sessions.get_mut(id).filter(|session| session.window.has_room(receive_max))?;
    let scan = session.scans.first().filter(|(_, cursor)| ns.queues.front(id).is_none_or(|front| cursor.place < front));
    let entry = if let Some((subscription, cursor)) = scan {
        // A bridge that restarts without persistence gets its retained messages back, as from mosquitto.
        let excluded = (subscription.no_local && !is_bridge).then(|| {
            budget.spend_on_text(&session.record.client_id);
            mapping::client_hash(&session.record.client_id)
        });
        let next = ns.retained.next(&subscription.name, excluded, cursor, budget, env);
        let is_done = cursor.is_done;
        if is_done {
            session.scans.remove(&subscription.name);
        }
        let is_persistent = session.is_persistent();
        ns.sessions.unsaved_scans.extend(is_persistent.then(|| (id, subscription.name.clone())));
        let Some((revision, publication)) = next else { return Some(()) };
        let options = Options { retain: true, ..subscription.options(publication.qos, true) };
        let is_durable = is_persistent && options.qos > 0;
        let body = ns.queues.add_body(publication, Some(revision));
        let entry = ns.queues.push_taken(Entry { holder: id, body, options, slot: None, is_durable });
        ns.queues.release_body(body);
        entry
    } else if let Some(entry) = ns.queues.take(id) {
        entry
    } else {
        paging::request_run(ns, id);
        return None;
    };
    budget.spend(1);
    let session = ns.sessions.get_mut(id)?;
    let (queued, body) = ns.queues.get(entry)?;
    let mut flight = Flight::new(
        entry,
        session.window.next_slot(env.primary_term()),
        queued.options.clone(),
        body.publication.size(),
    );
    if queued.is_durable {
        ns.queues.set_slot(entry, flight.slot);
        flight.checkpoint = if flight.options.qos == 2 { ns.checkpoints.request() } else { 0 };
    }
    session.window.push(flight);
    Some(())
}

/// Gives the messages of shared groups to members that have room.
pub(crate) fn distribute(ns: &mut Namespace, budget: &mut Budget, env: &dyn Env) {
    while budget.remains()
        && let Some(group) = ns.groups.pop_ready()
    {
        budget.spend(2);
        if ns.groups.get(group).is_some_and(|own| !own.available.is_empty()) && paging::request_run(ns, group) {
            continue;
        }
        let Some(member) = ns.queues.front(group).and_then(|_| ns.groups.choose(group)) else { continue };
        let member = member_for_large_message(ns, group, member).unwrap_or(member);
        if !ns.groups.get(group).is_some_and(|group| group.available.contains(&member)) {
            // The group is woken when that member has room or disconnects.
            continue;
        }
        if lend(ns, group, member, budget, env).is_none() {
            ns.groups.set_available(group, member, false);
            if let Some(session) = ns.sessions.get_mut(member) {
                session.skipped_by.insert(group);
            }
        }
        ns.groups.wake(group);
    }
}

/// The member with the highest Maximum Packet Size, if the group's next message may be too large for the `chosen` one.
fn member_for_large_message(ns: &Namespace, group: u64, chosen: u64) -> Option<u64> {
    let remote = |member: u64| ns.lender.members.get(&(member, group)).map(|remote| remote.state.packet_bytes_max);
    let own_limit = remote(chosen).or_else(|| Some(ns.sessions.get(chosen)?.packet_bytes_max))?;
    let &(limit, member) = ns.groups.get(group)?.connected.last().filter(|(limit, _)| *limit > own_limit)?;
    let (_, body) = ns.queues.get(ns.queues.front(group)?)?;
    let size = body.publication.size();
    let is_too_large = size + SHARED_HEADER_BYTES_MAX > own_limit && size < limit;
    // A member of another shard counts as connected only while it is permitted.
    let Some(session) = ns.sessions.get(member) else { return is_too_large.then_some(member) };
    let identity = &ns.connections.get(session.client?)?.identity;
    (is_too_large && identity.allows(Action::Consume, session.shared.get(&group)?.filter())).then_some(member)
}

/// `None` if the member cannot take a message.
fn lend(ns: &mut Namespace, group: u64, member: u64, budget: &mut Budget, env: &dyn Env) -> Option<()> {
    if ns.has_paged_window(member) {
        return None;
    }
    let Some(session) = ns.sessions.get_mut(member) else { return lending::lend(ns, group, member) };
    let client = session.client?;
    let subscription = session.shared.get(&group)?;
    let connection = ns.connections.get(client)?;
    budget.spend(connection.identity.cost());
    let has_room = session.window.has_room(connection.receive_max.min(SHARED_WINDOW_MAX)) && env.is_writable(client);
    if !has_room || connection.input.is_finished || !connection.identity.allows(Action::Consume, subscription.filter())
    {
        return None;
    }
    let entry = ns.queues.take(group)?;
    let (queued, body) = ns.queues.get(entry)?;
    let options = subscription.options(queued.options.qos, queued.options.retain);
    let mut flight = Flight::new(entry, session.window.next_slot(env.primary_term()), options, body.publication.size());
    // MQTT forbids sending a QoS 2 message to a second member.
    flight.is_borrowed = flight.options.qos < 2;
    if !flight.is_borrowed {
        flight.checkpoint = if queued.is_durable || session.is_persistent() { ns.checkpoints.request() } else { 0 };
        ns.queues.transfer(entry, member, flight.options.clone(), session.is_persistent());
        ns.queues.set_slot(entry, flight.slot);
    }
    session.window.push(flight);
    ns.connections.wake(client);
    Some(())
}

/// Sends or discards the next message of the window. `None` if there is none, or it has to wait.
fn send_next(ns: &mut Namespace, client: ClientId, id: u64, budget: &mut Budget, env: &mut dyn Env) -> Option<()> {
    let connection = ns.connections.get_mut(client)?;
    let session = ns.sessions.get_mut(id)?;
    let flight = session.window.next_unsent(connection.receive_max)?;
    if connection.responses.blocks_messages()
        || !env.is_writable(client)
        || !ns.checkpoints.poll(flight.checkpoint, client)
    {
        return None;
    }
    budget.spend_on_bytes(flight.bytes);
    budget.spend(connection.identity.cost());
    budget.spend(flight.options.subscription_ids.len() / SUBSCRIPTION_IDS_PER_STEP);
    let entry = flight.entry;
    let packet_id = flight.slot.packet_id;
    let qos = flight.options.qos;
    let mut is_sent = false;
    if !flight.slot.is_released
        && let Some((_, body)) = ns.queues.get(entry)
    {
        let too_large = session.discards.too_large;
        is_sent = encode_header(connection, flight, body, &mut session.discards, &mut ns.header, env.now().wall_ms);
        ns.counters.delivered += u64::from(is_sent);
        ns.counters.discarded += u64::from(!is_sent);
        ns.counters.too_large += session.discards.too_large - too_large;
        if is_sent {
            ns.counters.delivered_bytes += body.publication.payload.len() as u64;
            env.write(client, &ns.header);
            env.write(client, &body.publication.payload);
            env.charge_delivery(client, flight.bytes as u64);
        }
    }
    // Also for a message that was discarded meanwhile, since the client may still hold its packet identifier.
    let sends_pubrel = !is_sent && qos == 2 && flight.is_duplicate;
    if sends_pubrel {
        flight.slot.is_released = true;
        env.write(client, &encode::ack(PUBREL, packet_id));
    }
    session.window.mark_sent();
    if !sends_pubrel && (!is_sent || qos == 0) {
        session.window.remove(packet_id);
        ns.queues.remove(entry, is_sent);
    }
    Some(())
}

/// False if the message must not be sent.
fn encode_header(
    connection: &mut Connection,
    flight: &Flight,
    body: &Body,
    discards: &mut Discards,
    out: &mut Vec<u8>,
    now_ms: u64,
) -> bool {
    let publication = &body.publication;
    let name = body.publication.topic.as_str();
    let expiry_s = publication.expiry_s(now_ms);
    if expiry_s == Some(0) && !flight.is_duplicate {
        discards.expired += 1;
        return false;
    }
    if !connection.identity.allows(Action::Consume, name) {
        discards.unauthorized += 1;
        return false;
    }
    let aliases = &mut connection.aliases;
    let known = aliases.iter().position(|own| **own == *name);
    let is_new =
        known.is_none() && aliases.len() < usize::from(connection.aliases_max) && name.len() <= ALIASED_BYTES_MAX;
    let header = PublishHeader {
        topic: if known.is_some() { "" } else { name },
        qos: flight.options.qos,
        packet_id: flight.slot.packet_id,
        is_duplicate: flight.is_duplicate,
        is_retained: flight.options.retain,
        alias: if is_new { Some(aliases.len()) } else { known }.map(|index| index as u16 + 1),
        expiry_s,
        subscription_ids: &flight.options.subscription_ids,
        properties: &publication.properties,
        payload_bytes: publication.payload.len(),
    };
    if connection.encoder.publish(&header, out) {
        aliases.extend(is_new.then(|| name.into()));
        return true;
    }
    let fits = connection.encoder.publish(&PublishHeader { topic: name, alias: None, ..header }, out);
    discards.too_large += u64::from(!fits);
    fits
}

/// Ignores an acknowledgement that fits no message: it may be meant for an earlier connection.
pub(crate) fn on_ack(ns: &mut Namespace, id: u64, packet_id: u16, ack: Ack) {
    let Some(session) = ns.sessions.get_mut(id) else { return };
    let Some(flight) = session.window.sent(packet_id) else { return };
    let is_expected = match ack {
        Ack::Puback => flight.options.qos == 1,
        Ack::Refusal => flight.options.qos == 2 && !flight.slot.is_released,
        Ack::Pubcomp => flight.slot.is_released,
    };
    if is_expected {
        ns.queues.remove(flight.entry, true);
        session.window.remove(packet_id);
    }
}

pub(crate) fn on_pubrec(ns: &mut Namespace, client: ClientId, id: u64, packet_id: u16) {
    let after = ns.commit(id);
    let has_paged_window = ns.has_paged_window(id);
    let (Some(connection), Some(session)) = (ns.connections.get_mut(client), ns.sessions.get_mut(id)) else { return };
    if let Some(flight) = session.window.sent(packet_id).filter(|flight| flight.options.qos == 2) {
        flight.slot.is_released = true;
        ns.queues.set_slot(flight.entry, flight.slot);
        if let After::Checkpoint(checkpoint) = after {
            flight.checkpoint = checkpoint;
        }
    } else if has_paged_window || session.window.contains(packet_id) {
        // The PUBLISH is about to be sent again, and would count as a new message after a PUBREL.
        return;
    }
    connection.responses.push(after, Response::Ack(PUBREL, packet_id));
}
