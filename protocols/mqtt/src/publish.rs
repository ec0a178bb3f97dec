//! Incoming messages: PUBLISH and PUBREL, and their responses.

use crate::congestion::{BACKLOG_PAUSE, BURST_BYTES};
use crate::connections::{After, Hold, Input, Response};
use crate::encode::{PUBACK, PUBCOMP, PUBREC};
use crate::failure::{Code, Failure, check_growth};
use crate::limits::{ALIASES_MAX, Budget, NAMESPACE_RECEIPTS_MAX, RECEIVE_MAX};
use crate::log::Sender;
use crate::namespace::Namespace;
use crate::receipts::{Origin, Release};
use crate::{disconnect, mapping, retained};
use mqtt_proto::{Pid, TopicName, v5};
use service::{Action, ClientId, Env, Error, ErrorKind, Growth, Ticket};

pub(crate) fn on_publish(
    ns: &mut Namespace,
    client: ClientId,
    id: u64,
    packet: v5::Publish,
    env: &mut dyn Env,
) -> Result<(), Failure> {
    let Some(connection) = ns.connections.get_mut(client) else { return Ok(()) };
    let qos = packet.qos_pid.qos() as u8;
    let packet_id = packet.qos_pid.pid().map_or(0, Pid::value);
    Code::Malformed.unless(qos > 0 || !packet.dup, "malformed packet: DUP is set with QoS 0")?;
    let has_id = packet.properties.subscription_id.is_some();
    Code::ProtocolError.unless(!has_id, "a client's PUBLISH must not have a Subscription Identifier")?;
    let name = resolve_alias(&mut connection.input, packet.topic_name, packet.properties.topic_alias)?;
    let mut message = mapping::to_message(&name, packet.payload, qos, packet.retain, &packet.properties)?;
    mapping::set_publisher(&mut message, &connection.identity.client_id);
    let first_byte = if qos == 2 { PUBREC } else { PUBACK };
    let is_repeated = qos == 2 && ns.receipts.contains(Origin { session: id, packet_id }, &message);

    let admitted = connection.identity.authorize(Action::Produce, &name, client, env).and_then(|()| {
        if packet.retain && retained::grows(&name, &message.payload, env) {
            check_growth(Growth::Durable, env)?;
        }
        let needs_memory = ns.queues.holders.has_backlog() || (qos == 2 && !ns.receipts.is_guaranteed(id));
        if needs_memory && !retained::deletes(&message, env) {
            check_growth(Growth::Traffic, env)?;
        }
        let can_retain = !packet.retain || ns.retained.has_room(&name, &message.payload, env);
        Code::QuotaExceeded.unless(can_retain, "the namespace is at its limit of retained messages: delete some")?;
        let has_room = qos < 2 || ns.receipts.has_room(id);
        Code::QuotaExceeded.unless(has_room, "the namespace is at its limit of unreleased QoS 2 messages: send PUBREL")
    });
    if !is_repeated && let Err(failure) = admitted {
        ns.counters.rejected += 1;
        if qos > 0 && !connection.encoder.is_v5() {
            return Err(failure);
        } else if qos > 0 {
            let response = connection.encoder.negative_ack(first_byte, packet_id, &failure);
            connection.responses.push(After::Nothing, Response::Packet(response));
        }
        return Ok(());
    }
    if qos == 2 && connection.encoder.is_v5() {
        connection.input.unreleased.insert(packet_id);
        let is_within = connection.input.unreleased.len() <= usize::from(RECEIVE_MAX);
        Code::ReceiveMaximumExceeded
            .unless(is_within, "more QoS 2 messages are in flight than the server's Receive Maximum")?;
    }
    if qos == 2 || ns.sessions.get(id).is_some_and(|session| session.uses_no_local) {
        mapping::set_origin(&mut message, id, if qos == 2 { packet_id } else { 0 });
    }
    if let Some((will_topic, presence)) = &connection.presence
        && **will_topic == *name
    {
        mapping::set_presence(&mut message, *presence);
        ns.wills.on_presence(&message, env);
    }
    ns.counters.published_bytes += message.payload.len() as u64;
    let size = message.size();
    let now = env.now().mono;
    let after =
        if is_repeated { After::Nothing } else { After::Publish(ns.log.publish(message, Sender::Client(client), env)) };
    if qos > 0 {
        connection.responses.push(after, Response::Ack(first_byte, packet_id));
    }
    // A later SUBSCRIBE needs a new barrier, but resent messages share one.
    if !packet.dup {
        connection.input.ordered_bytes = 0;
    }

    if let Some(pause) = ns.congestion.pause(&name, now).max(ns.log.reader().is_none().then_some(BACKLOG_PAUSE)) {
        connection.input.burst_bytes += size;
        if connection.input.burst_bytes >= BURST_BYTES {
            connection.input.burst_bytes = 0;
            ns.counters.pauses += 1;
            ns.connections.hold(client, Some(Hold { waiter: None, until: now + pause }));
        }
    }
    Ok(())
}

fn resolve_alias(input: &mut Input, name: TopicName, alias: Option<u16>) -> Result<TopicName, Failure> {
    let Some(alias) = alias else {
        return Code::ProtocolError.unless(!name.is_empty(), "PUBLISH needs a topic name or an alias").map(|()| name);
    };
    if !(1..=ALIASES_MAX).contains(&alias) {
        return Err(Code::InvalidAlias.because(format!("topic alias {alias} is invalid: use 1 to {ALIASES_MAX}")));
    }
    if !name.is_empty() {
        input.alias_bytes += name.len();
        input.alias_bytes -= input.aliases.insert(alias, name).map_or(0, |old| old.len());
    }
    let unknown =
        || Code::ProtocolError.because(format!("topic alias {alias} is unknown: send it with a topic name first"));
    input.aliases.get(&alias).cloned().ok_or_else(unknown)
}

pub(crate) fn on_done(
    ns: &mut Namespace,
    client: ClientId,
    ticket: Ticket,
    result: Result<(), Error>,
    env: &mut dyn Env,
) {
    ns.connections.wake(client);
    let Err(error) = result else { return ns.counters.published += 1 };
    ns.counters.rejected += 1;
    let Some(connection) = ns.connections.get_mut(client) else { return };
    let code = match error.kind {
        ErrorKind::QuotaExceeded | ErrorKind::TooLarge => Code::QuotaExceeded,
        ErrorKind::NotAllowed => Code::ImplementationSpecific,
        // A negative acknowledgement is final, whereas the client sends the message again after it reconnects.
        ErrorKind::NotFound | ErrorKind::Unavailable => Code::Busy,
    };
    let failure = code.because(error.text);
    let Some(packet_id) = connection.responses.reject(ticket, &failure, connection.encoder) else { return };
    if code == Code::Busy || !connection.encoder.is_v5() {
        return disconnect::close(ns, client, Some(&failure), env);
    }
    connection.input.unreleased.remove(&packet_id);
    connection.responses.flush(client, &ns.log, &mut ns.checkpoints, env);
}

pub(crate) fn on_pubrel(ns: &mut Namespace, client: ClientId, origin: Origin) -> Result<(), Failure> {
    let has_room = ns.receipts.releases.len() < NAMESPACE_RECEIPTS_MAX;
    Code::Busy.unless(has_room, "too many QoS 2 messages of the namespace wait to be routed: try again later")?;
    if let Some(connection) = ns.connections.get_mut(client) {
        connection.input.unreleased.remove(&origin.packet_id);
        connection.responses.promised += 1;
        ns.receipts.releases.push_back(Release { barrier: ns.barrier.request(), origin, client });
    }
    Ok(())
}

pub(crate) fn can_complete(ns: &Namespace) -> bool {
    !ns.receipts.needs_checkpoint()
        && ns.receipts.releases.front().is_some_and(|release| ns.barrier.has_passed(release.barrier))
}

/// Responds to the PUBRELs whose barriers have passed.
pub(crate) fn complete(ns: &mut Namespace, budget: &mut Budget) {
    while budget.remains()
        && can_complete(ns)
        && let Some(Release { origin, client, .. }) = ns.receipts.releases.pop_front()
    {
        budget.spend(1);
        ns.receipts.remove(origin);
        let after = ns.commit(origin.session);
        if let Some(connection) = ns.connections.get_mut(client) {
            connection.responses.promised -= 1;
            connection.responses.push(after, Response::Ack(PUBCOMP, origin.packet_id));
            ns.connections.wake(client);
        }
    }
}
