//! Confirms, acknowledgements, transactions and message properties.

use super::*;
use crate::queues::Value;
use amq_protocol::protocol::{confirm, tx};
use amq_protocol::types::{AMQPValue, FieldTable};
use service::ErrorKind;
use std::collections::BTreeSet;

#[test]
fn each_publish_is_confirmed_once_and_after_it_is_stored_or_returned() {
    let mut coalesced = 0;
    for seed in 0..20 {
        let (mut host, client) = start(seed);
        let before = [declare("r"), declare("early"), publish("early", 1), command!(1, Confirm, confirm::Select)];
        host.send(client, &before.concat());
        host.send(client, &[publish("q", 1), publish("r", 1), publish("missing", 1)].concat().repeat(20));
        let mut open = BTreeSet::from_iter(1..=60);
        let mut returned = 0;
        for _ in 0..1000 {
            host.step();
            for method in Output::parse(&host.receive(client)).methods {
                returned += usize::from(matches!(method, AMQPClass::Basic(basic::AMQPMethod::Return(_))));
                let AMQPClass::Basic(basic::AMQPMethod::Ack(ack)) = method else { continue };
                let last = ack.delivery_tag as usize;
                assert!(open.contains(&last));
                coalesced += usize::from(ack.multiple);
                for tag in if ack.multiple { 1 } else { last }..=last {
                    open.remove(&tag);
                    assert!([returned, stored(&host, "q"), stored(&host, "r")][tag % 3] >= tag.div_ceil(3));
                }
            }
        }
        assert!(open.is_empty(), "seed {seed}: {open:?}");
    }
    assert!(coalesced > 0);
}

#[test]
fn a_failed_publish_is_reported_in_every_mode() {
    let run = |before, after| {
        let (mut host, client) = start(1);
        host.env.topics.by_name.get_mut("q").unwrap().refusal = Some(ErrorKind::QuotaExceeded);
        call(&mut host, client, &[before, publish("q", 1), after])
    };
    let nack = method!(Basic, basic::Nack { delivery_tag: 1, multiple: false, requeue: false });
    assert_eq!(run(command!(1, Confirm, confirm::Select, nowait = true), vec![]).methods, [nack]);
    assert_eq!(run(command!(1, Tx, tx::Select), command!(1, Tx, tx::Commit)).close_code(), Some(406));
    for after in [vec![], command!(1, Channel, channel::Close), command!(0, Connection, connection::Close)] {
        assert_eq!(run(vec![], after).close_code(), Some(406));
    }
}

#[test]
fn close_and_commit_wait_until_publishes_and_acknowledgements_are_durable() {
    for seed in 0..30 {
        let (mut host, client) = start(seed);
        let (before, last) = match seed % 3 {
            0 => (vec![], command!(1, Channel, channel::Close)),
            1 => (vec![], command!(0, Connection, connection::Close)),
            _ => (command!(1, Tx, tx::Select), command!(1, Tx, tx::Commit)),
        };
        call(&mut host, client, &[publish("q", 1), command!(1, Basic, basic::Get), declare("r"), before]);
        host.send(
            client,
            &[command!(1, Basic, basic::Ack, delivery_tag = 1), publish("r", 1).repeat(5), last].concat(),
        );
        let is_answered = (0..1000).any(|_| {
            host.step();
            assert!(seed % 3 != 2 || stored(&host, "q") == 1 || stored(&host, "r") == 5);
            !host.receive(client).is_empty()
        });
        assert_eq!((is_answered, stored(&host, "q"), stored(&host, "r")), (true, 0, 5), "seed {seed}");
    }
}

#[test]
fn a_rollback_leaves_deliveries_unacknowledged() {
    let (mut host, client) = start(1);
    call(
        &mut host,
        client,
        &[publish("q", 1).repeat(3), command!(1, Basic, basic::Consume), command!(1, Tx, tx::Select)],
    );
    let ack = || command!(1, Basic, basic::Ack, delivery_tag = 2, multiple = true);
    call(&mut host, client, &[ack(), publish("q", 1), command!(1, Tx, tx::Rollback), command!(1, Tx, tx::Commit)]);
    assert_eq!(stored(&host, "q"), 3);
    let recover = command!(1, Basic, basic::Recover, requeue = true);
    assert_eq!(call(&mut host, client, &[ack(), recover, command!(1, Tx, tx::Commit)]).messages.len(), 1);
    assert_eq!(stored(&host, "q"), 1);
    let twice = command!(1, Basic, basic::Ack, delivery_tag = 4).repeat(2);
    assert_eq!(call(&mut host, client, &[twice]).close_code(), Some(406));
}

#[test]
fn a_commit_that_is_sure_to_fail_stores_nothing() {
    let mut limit = FieldTable::default();
    limit.insert(short("x-max-length"), AMQPValue::LongInt(2));
    limit.insert(short("x-overflow"), AMQPValue::LongString("reject-publish".into()));
    let limited = command!(1, Queue, queue::Declare, queue = short("r"), arguments = limit);
    let mut lost = command!(1, Basic, basic::Publish, exchange = short("missing"));
    frame::put_content(&mut lost, 1, &Message::default(), FRAME_BYTES_MAX);
    for (last, code, counts) in
        [(publish("r", 1), Some(406), [0, 0]), (lost, Some(404), [0, 0]), (vec![], None, [1, 2])]
    {
        let (mut host, client) = start(1);
        call(&mut host, client, &[limited.clone(), command!(1, Tx, tx::Select), publish("q", 1)]);
        let output = call(&mut host, client, &[publish("r", 1).repeat(2), last, command!(1, Tx, tx::Commit)]);
        assert_eq!((output.close_code(), ["q", "r"].map(|queue| stored(&host, queue))), (code, counts));
    }
}

#[test]
fn the_error_of_a_partial_commit_says_so() {
    let (mut host, client) = start(1);
    call(&mut host, client, &[declare("r"), command!(1, Tx, tx::Select), publish("q", 1), publish("r", 1)]);
    host.env.topics.by_name.get_mut("r").unwrap().refusal = Some(ErrorKind::QuotaExceeded);
    let methods = call(&mut host, client, &[command!(1, Tx, tx::Commit)]).methods;
    assert!(format!("{methods:?}").contains("may be partly committed"), "{methods:?}");
}

#[test]
fn a_commit_that_exceeds_one_turn_completes() {
    let (mut host, client) = start(1);
    call(&mut host, client, &[command!(1, Tx, tx::Select), publish("q", 1).repeat(20_000)]);
    let output = call(&mut host, client, &[command!(1, Tx, tx::Commit)]);
    assert_eq!((output.methods, stored(&host, "q")), (vec![method!(Tx, tx::CommitOk {})], 20_000));
}

#[test]
fn binary_ids_and_the_order_and_depth_of_headers_survive_a_restart() {
    let (mut host, client) = start(1);
    let deepest =
        (0..crate::queues::VALUE_DEPTH_MAX).fold(Value::U8(1), |inner, _| Value::Table(vec![("t".into(), inner)]));
    let headers = [("z", Value::RawText(vec![255].into())), ("a\0", Value::Timestamp(-1000)), ("m", deepest)];
    let message = Message {
        headers: headers.map(|(name, value)| (name.to_owned(), value)).into(),
        correlation_id: Some(Value::Binary(vec![0, 255].into())),
        ..Message::default()
    };
    call(&mut host, client, &[publish_message("q", &message)]);
    host.crash();
    let client = connect(&mut host);
    assert_eq!(call(&mut host, client, &[command!(1, Basic, basic::Get)]).messages, [message]);
}

#[test]
fn a_message_of_another_protocol_is_cut_to_fit_its_frames() {
    let (mut host, client) = start(1);
    let long = "é\0".repeat(200);
    let properties = [("huge", &*"x".repeat(1 << 20)), (&long, "1"), ("small", "1"), ("correlation-id", &long)]
        .map(|(name, value)| (name.to_owned(), value.to_owned()));
    let message = service::Message { key: Some(long.clone()), properties: properties.into(), ..Default::default() };
    host.env.topics.append("q", message, host.env.now.wall_ms, false).unwrap();
    let output = call(&mut host, client, &[command!(1, Basic, basic::Get)]);
    let expected =
        [("small", "1".into()), ("x-correlation-id", Value::Text(long)), ("x-omitted-headers", Value::I64(2))];
    assert_eq!(output.messages[0].headers, expected.map(|(name, value)| (name.to_owned(), value)));
}

#[test]
fn a_consumer_that_fills_the_socket_does_not_starve_a_get() {
    let (mut host, client) = start(1);
    call(&mut host, client, &[publish("q", 300 << 10).repeat(6), declare("r")]);
    host.send(client, &command!(1, Basic, basic::Consume, queue = short("q"), no_ack = true));
    host.settle();
    call(&mut host, client, &[command!(1, Basic, basic::Get)]);
    assert!(call(&mut host, client, &[]).methods.contains(&method!(Basic, basic::GetEmpty {})));
}

#[test]
fn an_empty_table_of_headers_is_delivered_as_one() {
    let (mut host, client) = start(1);
    let mut header = Vec::new();
    // The class, the weight and size, the flag for headers, and their length.
    frame::put(&mut header, Kind::Header, 1, |out| out.extend([&[0, 60][..], &[0; 10], &[0x20, 0], &[0; 4]].concat()));
    call(&mut host, client, &[command!(1, Basic, basic::Publish, routing_key = short("q")), header.clone()]);
    host.send(client, &command!(1, Basic, basic::Get));
    host.settle();
    assert!(host.receive(client).ends_with(&header));
}

#[test]
fn the_response_to_a_deletion_precedes_the_cancellation_of_its_consumers() {
    let mut host = TestHost::new(crate::service, 1);
    let hello = crate::v091::handshake::Hello {
        channel_max: 1,
        frame_max: FRAME_BYTES_MAX,
        accepts_cancel: true,
        ..Default::default()
    };
    let permissions = service::Permissions { is_admin: true, ..Default::default() }.into();
    let client = host.attach(service::ClientInfo { hello: hello.encode(), permissions, ..Default::default() });
    let consume = command!(1, Basic, basic::Consume, consumer_tag = short("c"));
    call(&mut host, client, &[command!(1, Channel, channel::Open), declare("q"), consume]);
    let expected = [
        method!(Queue, queue::DeleteOk { message_count: 0 }),
        method!(Basic, basic::Cancel { consumer_tag: short("c"), nowait: true }),
    ];
    assert_eq!(call(&mut host, client, &[command!(1, Queue, queue::Delete)]).methods, expected);
}

#[test]
fn a_consumer_timeout_closes_the_channel_and_requeues_its_messages() {
    let (mut host, client) = start(1);
    let mut arguments = FieldTable::default();
    arguments.insert(short("x-consumer-timeout"), AMQPValue::LongInt(1_000));
    let redeclare = command!(1, Queue, queue::Declare, queue = short("q"), durable = true, arguments = arguments);
    call(&mut host, client, &[redeclare, publish("q", 1), command!(1, Basic, basic::Consume)]);
    host.elapse(std::time::Duration::from_secs(1));
    assert_eq!(call(&mut host, client, &[]).close_code(), Some(406));
    let other = connect(&mut host);
    assert_eq!(call(&mut host, other, &[command!(1, Basic, basic::Get)]).messages.len(), 1);
}

#[test]
fn a_prefetch_size_is_reported_as_ignored() {
    let (mut host, client) = start(1);
    let mut qos = command!(1, Basic, basic::Qos);
    for size in [0, 1] {
        // The first argument, after the frame's header and the method's id.
        qos[11] = size;
        assert_eq!(call(&mut host, client, &[qos.clone()]).methods, [method!(Basic, basic::QosOk {})]);
        assert_eq!(host.env.warnings.len(), usize::from(size));
    }
}
