//! A tenant at its storage quota, its memory limit or its dispatch rate.

use super::fixture::{Broker, bytes, clean, message, persistent, retained, subscription};
use crate::limits::THROTTLED_QUEUE_BYTES_MAX;
use service::{AccountQuotas, MemoryKind};

const QUOTA_EXCEEDED: u8 = 0x97;
const MESSAGE_BYTES: usize = 1 << 20;

#[test]
fn at_the_storage_quota_only_existing_state_is_used() {
    let mut broker = Broker::new();
    let old = broker.subscriber(persistent("old"), "t");
    broker.detach(old);
    broker.publish(retained("t", "first"));
    broker.host.env.account.configure(Some(AccountQuotas {
        stored_bytes_max: 1,
        stored_bytes: 1,
        memory_bytes_max: 0,
    }));

    let new = broker.host.connect(crate::handshake(), &bytes(persistent("new"))).unwrap();
    assert_eq!(broker.code(new), QUOTA_EXCEEDED);
    let old = broker.connect(persistent("old"));
    assert_eq!(broker.payloads(old), ["first"]);
    assert_eq!(broker.request(old, subscription("other", 1)), QUOTA_EXCEEDED);
    let client = broker.subscriber(clean("clean"), "other");
    let codes =
        [("u", "new"), ("t", "next"), ("t", "")].map(|(name, text)| broker.request(client, retained(name, text)));
    assert_eq!(codes, [QUOTA_EXCEEDED, 0, 0]);
}

#[test]
fn without_memory_messages_wait_in_the_log_and_none_is_lost() {
    let mut broker = Broker::new();
    let away = broker.subscriber(persistent("away"), "t");
    broker.detach(away);
    let account = broker.host.env.account.clone();
    account.configure(Some(AccountQuotas { memory_bytes_max: 1, ..AccountQuotas::default() }));
    let _other_namespace = account.charge(MemoryKind::Mqtt, 1 << 30);

    (0..20).for_each(|_| broker.produce("t", vec![0; 100 << 10], &[]));
    let publisher = broker.connect(clean("publisher"));
    assert_eq!(broker.get("")["queuedMessages"], 3);
    assert_eq!(broker.request(publisher, message("t", "refused", 1)), QUOTA_EXCEEDED);
    let away = broker.connect(persistent("away"));
    assert_eq!(broker.messages(away).len(), 20);
    assert_eq!(broker.request(publisher, message("t", "accepted", 1)), 0);
}

#[test]
fn retained_messages_obey_the_dispatch_rate_and_each_delivery_is_charged() {
    let mut broker = Broker::new();
    for name in ["t/1", "t/2", "t/3"] {
        broker.publish(retained(name, "on"));
    }
    broker.host.allow_deliveries(2);
    let client = broker.subscriber(clean("device"), "t/#");
    assert_eq!(broker.messages(client).len(), 2);
    assert!(broker.explains("device", "dispatch quota"));

    broker.host.allow_deliveries(10);
    broker.publish(message("t/4", "live", 1));
    assert_eq!(broker.messages(client).len(), 2);
    assert_eq!(broker.host.env.deliveries, [5, 5, 5, 7]);
}

#[test]
fn messages_for_a_throttled_client_wait_in_the_log() {
    let mut broker = Broker::new();
    let client = broker.subscriber(clean("device"), "t");
    broker.host.allow_deliveries(0);
    let count = 2 * THROTTLED_QUEUE_BYTES_MAX / MESSAGE_BYTES;
    (0..count).for_each(|_| broker.produce("t", vec![0; MESSAGE_BYTES], &[]));
    broker.elapse(1);
    assert_eq!(broker.get("")["queuedMessages"], THROTTLED_QUEUE_BYTES_MAX / MESSAGE_BYTES);

    broker.host.allow_deliveries(u64::MAX);
    assert_eq!(broker.messages(client).len(), count);
}
