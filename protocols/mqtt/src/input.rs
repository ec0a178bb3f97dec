//! Processes the packets of a connection in order, and stops reading while one has to wait.

use crate::connections::{After, FilterRequest, Hold, Response};
use crate::delivery::{self, Ack};
use crate::encode::PINGRESP;
use crate::failure::{Code, Failure};
use crate::limits::{BARRIER_TIMEOUT, Budget, MESSAGE_BYTES_MAX};
use crate::namespace::Namespace;
use crate::receipts::Origin;
use crate::{decode, disconnect, publish, subscribe};
use bytes::{Buf, BytesMut};
use mqtt_proto::v5::Packet;
use service::{ClientId, Env};
use std::time::Duration;

/// After this time, a packet that may not skip its barrier ends the connection. The client sends it again.
const REQUIRED_BARRIER_TIMEOUT: Duration = Duration::from_secs(60);
/// A connection that waits is paused when it has buffered this much.
const PAUSE_BYTES: usize = 4096;

#[derive(PartialEq, Eq)]
enum Status {
    Progressed,
    Waiting,
    NeedsInput,
}

pub(crate) fn packet_bytes_max(env: &dyn Env) -> usize {
    env.message_bytes_max().min(MESSAGE_BYTES_MAX)
}

pub(crate) fn on_data(ns: &mut Namespace, client: ClientId, data: &[u8], env: &mut dyn Env) {
    let Some(connection) = ns.connections.get_mut(client) else { return };
    let input = &mut connection.input;
    input.buffer.extend_from_slice(data);
    input.last_at = env.now().mono;
    process(ns, client, &mut Budget::slice(), env);
    ns.connections.wake(client);
}

pub(crate) fn on_detached(ns: &mut Namespace, client: ClientId, env: &mut dyn Env) {
    let Some(connection) = ns.connections.get_mut(client) else { return };
    connection.input.is_finished = true;
    if connection.session.is_none() && connection.input.buffer.is_empty() {
        return disconnect::close(ns, client, None, env);
    }
    process(ns, client, &mut Budget::slice(), env);
}

pub(crate) fn process(ns: &mut Namespace, client: ClientId, budget: &mut Budget, env: &mut dyn Env) {
    let status = run(ns, client, true, budget, env);
    let Some(connection) = ns.connections.get_mut(client) else { return };
    let input = &mut connection.input;
    if status == Status::NeedsInput && input.is_finished {
        return disconnect::close(ns, client, None, env);
    }
    let should_pause = status != Status::NeedsInput && input.buffer.len() >= PAUSE_BYTES;
    if std::mem::replace(&mut input.is_paused, should_pause) != should_pause {
        input.last_at = env.now().mono;
        env.set_paused(client, should_pause);
    }
    if status == Status::Progressed {
        ns.connections.wake(client);
    }
    ns.connections.measure(client);
    while let Some(largest) = ns.connections.over_limit(env) {
        let text =
            "the namespace is at its limit of partial packets, and this connection has the most: send smaller ones";
        disconnect::close(ns, largest, Some(&Code::QuotaExceeded.because(text)), env);
    }
}

pub(crate) fn end_hold(ns: &mut Namespace, client: ClientId) {
    if let Some(waiter) = ns.connections.get(client).and_then(|connection| connection.input.hold?.waiter) {
        ns.barrier.remove_waiter(waiter, client);
    }
    ns.connections.hold(client, None);
    ns.connections.wake(client);
}

/// Processes the buffered packets of a connection that is about to be taken over, which may end with DISCONNECT.
pub(crate) fn drain(ns: &mut Namespace, client: ClientId, env: &mut dyn Env) {
    run(ns, client, false, &mut Budget::slice(), env);
}

/// Closes a connection because of its node. As after a restart of the service, the client has time to return.
pub(crate) fn interrupt(ns: &mut Namespace, client: ClientId, text: String, env: &mut dyn Env) {
    drain(ns, client, env);
    let Some(connection) = ns.connections.get_mut(client) else { return };
    connection.responses.flush(client, &ns.log, &mut ns.checkpoints, env);
    let code = if connection.session.is_some() { Code::ShuttingDown } else { Code::Unavailable };
    disconnect::close(ns, client, Some(&code.because(text)), env);
}

fn run(ns: &mut Namespace, client: ClientId, may_wait: bool, budget: &mut Budget, env: &mut dyn Env) -> Status {
    while budget.remains() {
        match step(ns, client, may_wait, budget, env) {
            Ok(Status::Progressed) => {}
            Ok(status) => return status,
            Err(failure) => {
                if let Some(connection) = ns.connections.get_mut(client) {
                    connection.responses.flush(client, &ns.log, &mut ns.checkpoints, env);
                }
                disconnect::close(ns, client, Some(&failure), env);
            }
        }
    }
    Status::Progressed
}

/// SUBSCRIBE and UNSUBSCRIBE apply only to later messages. A resent QoS 2 message waits too, so that it finds the receipt of its
/// first copy and other readers of the log get no duplicate.
fn needs_barrier(first_byte: u8) -> bool {
    matches!(first_byte, 0x80..=0x8F | 0xA0..=0xAF) || is_resent_qos_2(first_byte)
}

/// Such a packet never skips its barrier. Other regions and shards, even those that are added later, have no receipts for this
/// one's sessions, so they would deliver a second copy.
fn is_resent_qos_2(first_byte: u8) -> bool {
    matches!(first_byte, 0x3C | 0x3D)
}

fn step(
    ns: &mut Namespace,
    client: ClientId,
    may_wait: bool,
    budget: &mut Budget,
    env: &mut dyn Env,
) -> Result<Status, Failure> {
    let Some(connection) = ns.connections.get_mut(client) else { return Ok(Status::Waiting) };
    let Some(id) = connection.session.filter(|_| !may_wait || connection.may_read()) else {
        return Ok(Status::Waiting);
    };
    let input = &mut connection.input;
    if let Some(Hold { waiter, until }) = input.hold {
        if may_wait && !waiter.is_some_and(|waiter| ns.barrier.has_passed(waiter.barrier)) {
            if until > env.now().mono {
                return Ok(Status::Waiting);
            }
            if waiter.is_some() && input.buffer.first().is_some_and(|byte| is_resent_qos_2(*byte)) {
                let text = "a resent QoS 2 message has waited too long for earlier messages to be routed: reconnect";
                interrupt(ns, client, text.to_owned(), env);
                return Ok(Status::Waiting);
            }
            input.has_barrier_timed_out |= waiter.is_some();
        }
        end_hold(ns, client);
        return Ok(Status::Progressed);
    }
    budget.spend(connection.identity.cost());
    if let Some(request) = input.request.take() {
        subscribe::step(ns, client, id, request, budget, env);
        return Ok(Status::Progressed);
    }
    let Some(frame) = decode::frame(&input.buffer, packet_bytes_max(env))? else {
        if std::mem::take(&mut input.has_consumed) {
            // Frees the space of the processed packets.
            input.buffer = BytesMut::from(&input.buffer[..]);
        }
        return Ok(Status::NeedsInput);
    };
    let size = frame.size;
    let lacks_barrier =
        input.ordered_bytes < size || (input.has_barrier_timed_out && is_resent_qos_2(frame.first_byte));
    if may_wait && needs_barrier(frame.first_byte) && lacks_barrier {
        let is_required = is_resent_qos_2(frame.first_byte);
        let timeout = if is_required { REQUIRED_BARRIER_TIMEOUT } else { BARRIER_TIMEOUT };
        input.has_barrier_timed_out = false;
        input.ordered_bytes = input.buffer.len();
        let waiter = Some(ns.barrier.add_waiter(client, is_required, &ns.log));
        ns.connections.hold(client, Some(Hold { waiter, until: env.now().mono + timeout }));
        return Ok(Status::Waiting);
    }
    // Without its barrier, the message could be stored twice. Later ones must not overtake it.
    input.discards_publishes |= !may_wait && is_resent_qos_2(frame.first_byte);
    let packet = decode::packet(connection.encoder.protocol, frame.first_byte, frame.body)?;
    input.buffer.advance(size);
    input.has_consumed = true;
    input.ordered_bytes = input.ordered_bytes.saturating_sub(size);
    budget.spend_on_bytes(size);
    dispatch(ns, client, id, packet, size, env).map(|()| Status::Progressed)
}

fn dispatch(
    ns: &mut Namespace,
    client: ClientId,
    id: u64,
    packet: Packet,
    size: usize,
    env: &mut dyn Env,
) -> Result<(), Failure> {
    let Some(connection) = ns.connections.get_mut(client) else { return Ok(()) };
    match packet {
        Packet::Publish(packet) if connection.input.discards_publishes && packet.qos_pid.pid().is_some() => {}
        Packet::Publish(packet) => publish::on_publish(ns, client, id, packet, env)?,
        Packet::Pubrel(packet) => {
            publish::on_pubrel(ns, client, Origin { session: id, packet_id: packet.pid.value() })?
        }
        Packet::Puback(packet) => delivery::on_ack(ns, id, packet.pid.value(), Ack::Puback),
        Packet::Pubcomp(packet) => delivery::on_ack(ns, id, packet.pid.value(), Ack::Pubcomp),
        Packet::Pubrec(packet) if packet.reason_code as u8 >= 0x80 => {
            delivery::on_ack(ns, id, packet.pid.value(), Ack::Refusal)
        }
        Packet::Pubrec(packet) => delivery::on_pubrec(ns, client, id, packet.pid.value()),
        Packet::Subscribe(_) | Packet::Unsubscribe(_) => {
            if let Packet::Subscribe(packet) = &packet {
                subscribe::check(packet)?;
            }
            let request =
                FilterRequest { packet, bytes: 8 * size, codes: Vec::new(), has_shared: false, failure: None };
            connection.input.request = Some(Box::new(request));
        }
        // It overtakes acknowledgements, so that slow storage does not look like a dead connection.
        Packet::Pingreq if !connection.responses.blocks_pings() => env.write(client, &PINGRESP),
        Packet::Pingreq => connection.responses.push(After::Nothing, Response::Packet(PINGRESP.to_vec())),
        Packet::Disconnect(packet) => {
            connection.input.has_disconnect = true;
            connection.responses.flush(client, &ns.log, &mut ns.checkpoints, env);
            disconnect::on_disconnect(ns, client, id, &packet, env)?;
        }
        _ => return Err(decode::unexpected()),
    }
    Ok(())
}
