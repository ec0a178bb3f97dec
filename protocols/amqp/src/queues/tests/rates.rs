//! What counts as a delivery, and how deliveries wait for a dispatch rate.

use super::fixture::{Fixture, admin, from, numbered};
use crate::queues::limits::PENDING_BYTES_PER_SOURCE_MAX;
use crate::queues::names::DIRECT_REPLY_TO;
use crate::queues::{ChannelId, ConsumeSpec, ConsumerHandle, ErrorKind, Message, Request};

struct Requester {
    channel: ChannelId,
    consumer: ConsumerHandle,
    address: String,
}

/// Sends a request, and changes to the connection of the responder.
fn send_request(f: &mut Fixture) -> Requester {
    let consumer = f.consume(ConsumeSpec { is_auto_ack: true, ..from(DIRECT_REPLY_TO) });
    f.publish("", Message { reply_to: Some(DIRECT_REPLY_TO.into()), ..numbered("q", 0) }).unwrap();
    let channel = f.connect(admin());
    let address = f.get("q", true).unwrap().message.reply_to.clone().unwrap();
    f.host.env.deliveries.clear();
    Requester { channel, consumer, address }
}

#[test]
fn only_a_message_that_a_client_gets_is_charged() {
    let mut f = Fixture::with_queue(&[]);
    for number in 0..3 {
        f.publish("", numbered("q", number)).unwrap();
    }
    let delivery = f.get("q", true).unwrap();
    f.ok(Request::Purge { queue: "q".into() });
    assert_eq!(f.host.env.deliveries, [delivery.message.billed_bytes()]);
}

#[test]
fn direct_replies_wait_for_the_dispatch_rate_in_order() {
    let mut f = Fixture::with_queue(&[]);
    let requester = send_request(&mut f);
    f.host.allow_deliveries(1);
    for number in 1..=3 {
        assert_eq!(f.publish("", numbered(&requester.address, number)), Ok(true));
    }
    assert_eq!(f.received(requester.consumer), [1]);
    f.host.allow_deliveries(10);
    assert_eq!(f.received(requester.consumer), [2, 3]);
    assert_eq!(f.host.env.deliveries.len(), 3);
}

#[test]
fn waiting_replies_hold_back_their_sender_until_the_requester_leaves() {
    let mut f = Fixture::with_queue(&[]);
    let requester = send_request(&mut f);
    let idle_bytes = f.with(|vhost, _, _| vhost.memory_bytes());
    f.host.allow_deliveries(0);
    for _ in 0..2 {
        let body = vec![0; PENDING_BYTES_PER_SOURCE_MAX / 2].into();
        f.publish("", Message { body, ..numbered(&requester.address, 1) }).unwrap();
    }
    assert!(f.with(|vhost, channel, _| vhost.must_wait(channel.client)));
    assert!(f.with(|vhost, _, _| vhost.memory_bytes()) > idle_bytes + PENDING_BYTES_PER_SOURCE_MAX);

    f.with(|vhost, _, env| vhost.detach(requester.channel.client, env));
    f.host.settle();
    assert!(!f.with(|vhost, channel, _| vhost.must_wait(channel.client)));
    assert!(f.with(|vhost, _, _| vhost.memory_bytes()) <= idle_bytes);
    assert!(f.host.env.deliveries.is_empty());
}

#[test]
fn a_direct_reply_obeys_the_quota_of_the_message_size() {
    let mut f = Fixture::with_queue(&[]);
    let requester = send_request(&mut f);
    f.host.env.metadata.message_bytes_max = Some(7);
    assert_eq!(f.publish("", numbered(&requester.address, 1)), Err(ErrorKind::PreconditionFailed));
    f.host.env.metadata.message_bytes_max = Some(8);
    assert_eq!(f.publish("", numbered(&requester.address, 2)), Ok(true));
    assert_eq!(f.received(requester.consumer), [2]);
}
