//! Messages between brokers keep the JSON that older versions send and expect.

use super::BrokerMessage;
use super::barrier::BarrierMessage;
use api::group_admin::HoldMessage;

/// Decodes the JSON, and checks that the message encodes to it again.
fn decode(json: &str) -> BrokerMessage {
    let decode = || BrokerMessage::decode(json.as_bytes()).unwrap();
    assert_eq!(decode().encode(), json.as_bytes());
    decode()
}

#[test]
fn the_shape_selects_the_message() {
    assert!(matches!(decode("[]"), BrokerMessage::Transactions(_)));

    let scope = r#"{"tenant":"acme","namespace":null,"before":"Rest","region":"west","is_catch_up":false}"#;
    let barrier = |is_passed| format!(r#"{{"scope":{scope},"round":5,"owners":6,"from":2,"is_passed":{is_passed}}}"#);
    assert!(matches!(decode(&barrier(false)), BrokerMessage::Barrier(BarrierMessage::Request(_))));
    assert!(matches!(decode(&barrier(true)), BrokerMessage::Barrier(BarrierMessage::Passed(_))));

    let hold = |lowest| format!(r#"{{"log":"persistent://acme/orders/new","request_id":3,"lowest":{lowest}}}"#);
    assert!(matches!(decode(&hold("null")), BrokerMessage::GroupHold(HoldMessage::Request { .. })));
    assert!(matches!(decode(&hold("[[null,4],[2,5]]")), BrokerMessage::GroupHold(HoldMessage::Response { .. })));

    assert!(BrokerMessage::decode(br#"{"later":1}"#).is_none());
}

#[test]
fn failover_messages_keep_their_json() {
    let stamp = r#""stamp":{"holder":1,"generation":2,"sent_at":3}"#;
    let bodies = [
        r#""Ping""#.to_owned(),
        format!(r#"{{"Renewal":{{{stamp},"since":0,"claims":[],"released":[]}}}}"#),
        format!(r#"{{"Renewal":{{{stamp},"since":2,"claims":[],"released":["acme/orders"]}}}}"#),
        format!(r#"{{"Renewed":{{{stamp},"refused":null}}}}"#),
        format!(r#"{{"Renewed":{{{stamp},"refused":[]}}}}"#),
        format!(r#"{{"Renewed":{{{stamp},"refused":[["acme/orders","Voted"]]}}}}"#),
    ];
    for body in bodies {
        let json = format!(r#"{{"from":"west","shard":2,"body":{body}}}"#);
        assert!(matches!(decode(&json), BrokerMessage::Failover(_)), "{json}");
    }
}
