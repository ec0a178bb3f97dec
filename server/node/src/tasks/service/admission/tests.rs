//! Tests of the retries of a forwarded MQTT CONNECT.

use super::*;
use crate::tasks::inbox::LOCAL;

const OWNER: NodeId = NodeId(2);
const REMOTE: usize = 1;
const PERSISTENT: &[u8] = b"\x10\x0d\0\x04MQTT\x04\x00\0\0\0\x01c";
const CLEAN: &[u8] = b"\x10\x0d\0\x04MQTT\x04\x02\0\0\0\x01c";
const CLEAN_WITH_WILL: &[u8] = b"\x10\x13\0\x04MQTT\x04\x06\0\0\0\x01c\0\x01t\0\x01w";
const CONNACK_UNAVAILABLE: &[u8] = b"\x20\x02\0\x03";

/// An admission that has forwarded `connect`, and then received `outcome`.
fn forwarded(connect: &[u8], outcome: InboxItem) -> Admission {
    let now = Mono(0);
    let info = ConnInfo { peer: "client:1".to_owned(), tls_common_name: None, tls: false, listener: None };
    let session = Session::new(ConnId(1), 0);
    let mut admission = Admission::new(now, Kind::Mqtt, session, vec![NodeId(1)], info, WebCredentials::default());
    admission.handle_data(now, connect);
    admission.handle_item(now, InboxItem::Event(LOCAL, ClientEvent::Connected));
    admission.handle_item(now, InboxItem::Event(LOCAL, ClientEvent::Service(ServiceEvent::HostedBy(OWNER))));
    assert!(admission.session().is_forwarded());
    admission.effects.clear();
    admission.handle_item(now, outcome);
    admission
}

fn lost() -> InboxItem {
    InboxItem::SessionEnded(REMOTE, SessionEnd::Other("the connection was lost".to_owned()))
}

#[test]
fn a_connect_that_may_have_left_a_session_or_a_will_is_not_repeated() {
    for connect in [PERSISTENT, CLEAN_WITH_WILL] {
        let effects = Vec::from(forwarded(connect, lost()).effects);
        let [AdmissionEffect::Session(SessionEffect::Write(packet)), AdmissionEffect::Session(SessionEffect::Close(_))] =
            &effects[..]
        else {
            panic!("{effects:?}");
        };
        assert_eq!(&packet[..], CONNACK_UNAVAILABLE);
    }
}

#[test]
fn a_connect_is_repeated_if_it_is_clean_or_has_not_reached_the_service() {
    let unsent = InboxItem::SessionEnded(REMOTE, SessionEnd::NotConnected(OWNER));
    let refusal = ServiceEvent::Refused { refusal: Refusal::Unavailable, reason: String::new() };
    let refused = InboxItem::Event(REMOTE, ClientEvent::Service(refusal));
    for (connect, outcome) in [(CLEAN, lost()), (PERSISTENT, unsent), (PERSISTENT, refused)] {
        let admission = forwarded(connect, outcome);
        assert!(matches!(admission.state, State::BackingOff { .. }), "{:?}", admission.effects);
    }
}

#[test]
fn a_login_that_the_shard_of_the_host_throttles_is_refused_at_once() {
    let info = ConnInfo { peer: "client:1".to_owned(), tls_common_name: None, tls: false, listener: None };
    let now = Mono(0);
    let session = Session::new(ConnId(1), 0);
    let shards = vec![NodeId(1), OWNER];
    let mut admission = Admission::new(now, Kind::Mqtt, session, shards, info, WebCredentials::default());
    admission.handle_data(now, CLEAN);
    let throttled = ClientEvent::ConnectionError { code: ErrorCode::NotReady, text: "throttled".to_owned() };
    for event in [ClientEvent::Connected, ClientEvent::Service(ServiceEvent::HostedBy(OWNER)), throttled] {
        admission.handle_item(now, InboxItem::Event(LOCAL, event));
    }
    let last = admission.effects.pop_back();
    assert!(
        matches!(&last, Some(AdmissionEffect::Session(SessionEffect::Close(Some(why)))) if why == "throttled"),
        "{last:?}"
    );
}

#[test]
fn each_error_has_its_refusal() {
    let table: &[(Refusal, &[ErrorCode])] = &[
        (Refusal::Unauthenticated, &[ErrorCode::Unauthenticated]),
        (Refusal::Unauthorized, &[ErrorCode::Unauthorized]),
        (Refusal::QuotaExceeded, &[ErrorCode::TooMany]),
        (
            Refusal::Unavailable,
            &[
                ErrorCode::NotReady,
                ErrorCode::NodeUnavailable,
                ErrorCode::Storage,
                ErrorCode::NotAllowed,
                ErrorCode::Invalid,
                ErrorCode::InvalidName,
                ErrorCode::Checksum,
                ErrorCode::TopicNotFound,
                ErrorCode::SubscriptionNotFound,
                ErrorCode::ConsumerNotFound,
                ErrorCode::ProducerBusy,
                ErrorCode::ProducerFenced,
                ErrorCode::BacklogQuotaHold,
                ErrorCode::BacklogQuotaExceeded,
                ErrorCode::ConsumerBusy,
                ErrorCode::HashRangeConflict,
                ErrorCode::Terminated,
                ErrorCode::IncompatibleSchema,
                ErrorCode::CoordinatorNotFound,
                ErrorCode::TxnNotFound,
                ErrorCode::InvalidTxnStatus,
                ErrorCode::TxnConflict,
                ErrorCode::OutOfOrderSequence,
                ErrorCode::TooLarge,
                ErrorCode::InvalidTimestamp,
                ErrorCode::NotEnoughReplicas,
                ErrorCode::Failed,
                ErrorCode::NotOwned,
                ErrorCode::LookupThrottled,
                ErrorCode::StorageSlow,
                ErrorCode::LimitReached(Limit::MessageSize),
                ErrorCode::LimitReached(Limit::Subscriptions),
                ErrorCode::LimitReached(Limit::Producers),
                ErrorCode::LimitReached(Limit::Consumers),
            ],
        ),
    ];
    for code in ErrorCode::ALL {
        let (expected, _) = table.iter().find(|(_, codes)| codes.contains(&code)).unwrap();
        assert_eq!(refusal_of(code), *expected, "{code:?}");
    }
}
