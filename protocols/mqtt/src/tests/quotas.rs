//! A tenant at its storage quota or its memory limit.

use super::fixture::{Broker, bytes, clean, message, persistent, retained, subscription};
use service::{AccountQuotas, MemoryKind};

const QUOTA_EXCEEDED: u8 = 0x97;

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
