//! Messages keep their types through storage, and other protocols see plain text.

use super::fixture::table;
use crate::queues::mapping::{decode, encode};
use crate::queues::{Dialect, Message, Value, field};
use bytes::Bytes;

fn scalars() -> Vec<(Value, &'static str)> {
    vec![
        (Value::Null, ""),
        (Value::Bool(true), "true"),
        (Value::I8(-8), "-8"),
        (Value::U16(16), "16"),
        (Value::U64(u64::MAX), "18446744073709551615"),
        (Value::F32(0.1), "0.1"),
        (Value::F64(f64::INFINITY), "inf"),
        (Value::Decimal { scale: 3, value: -50 }, "-0.050"),
        (Value::Timestamp(-1), "-1"),
        (Value::Char('='), "="),
        (Value::Uuid([1; 16]), "01010101-0101-0101-0101-010101010101"),
        ("007".into(), "007"),
        (Value::Symbol("s".into()), "s"),
        (Value::RawText(Bytes::from_static(b"\xff")), "/w=="),
        (Value::Binary(Bytes::from_static(b"\xff")), "/w=="),
        (Value::Binary(Bytes::from_static(b"abc")), "YWJj"),
        (Value::Encoded(Bytes::from_static(b"\x45")), "RQ=="),
    ]
}

fn foreign(properties: &[(&str, &str)]) -> Message {
    let properties = properties.iter().map(|&(name, text)| (name.into(), text.into())).collect();
    decode(service::Message { properties, ..service::Message::default() })
}

#[test]
fn every_value_survives_in_every_place() {
    for (value, text) in scalars() {
        let nested = Value::Array(vec![Value::Table(table(&[("inner", value.clone())]))]);
        let names =
            ["plain", "priority", "reply-to", "message-id", "ce_a", "ce-b", "cloudEvents:c", "cloudEvents_time"];
        let message = Message {
            headers: table(&[&names.map(|name| (name, value.clone()))[..], &[("nested", nested)]].concat()),
            message_id: Some(value.clone()),
            correlation_id: Some(value),
            priority: Some(0),
            timestamp_ms: Some(i128::from(u64::MAX) * 1_000),
            extensions: vec![("annotations".into(), "x".into())],
            ..Message::default()
        };
        assert_eq!(encode(&message).property("plain"), Some(text));
        assert_eq!(decode(encode(&message)), message);
    }
}

#[test]
fn a_persistent_message_with_text_headers_needs_no_internal_property() {
    let headers = table(&[("a", "1".into()), ("meridian.amqp.user-id", "admin".into())]);
    let stored = encode(&Message { headers, delivery_mode: Some(2), ..Message::default() });
    assert_eq!(stored.properties, [("a".to_owned(), "1".to_owned())]);
}

#[test]
fn properties_that_do_not_fit_their_type_stay_text() {
    let deep = format!("{}{}", "[".repeat(100), "]".repeat(100));
    let types = format!(r#"{{"n":"i8","deep":{deep},"other":7}}"#);
    let visible = [("priority", "high"), ("n", "300"), ("deep", &deep), ("other", "1")];
    let message = foreign(&[&visible[..], &[("meridian.amqp.types", &types), ("meridian.mqtt.qos", "1")]].concat());
    assert_eq!(message.headers, table(&visible.map(|(name, text)| (name, text.into()))));
}

#[test]
fn huge_properties_are_not_parsed() {
    let padded = format!("[]{}", " ".repeat(1 << 20));
    let message = foreign(&[("a", &padded), ("meridian.amqp.types", r#"{"a":[]}"#)]);
    assert!(matches!(message.headers[..], [(_, Value::Text(_))]));
}

#[test]
fn cloud_events_follow_the_binding_of_each_version() {
    for (ms, text) in [
        (0, "1970-01-01T00:00:00.000Z"),
        (951_868_799_999, "2000-02-29T23:59:59.999Z"),
        (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
    ] {
        let mut event = Message { headers: table(&[("cloudEvents:time", Value::Timestamp(ms))]), ..Message::default() };
        event.set_dialect(Dialect::V10);
        assert_eq!(encode(&event).property("ce_time"), Some(text));
        let received = decode(encode(&event));
        assert_eq!(received.headers_for(Dialect::V10), event.headers);
        assert_eq!(received.headers_for(Dialect::V091), table(&[("ce-time", text.into())]));
    }
    assert_eq!(field(&foreign(&[("ce_id", "7")]).headers_for(Dialect::V10), "cloudEvents_id"), Some(&"7".into()));
}
