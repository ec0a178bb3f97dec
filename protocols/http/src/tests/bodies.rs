//! Invalid bodies, which are rejected before anything is published or acknowledged.

use super::fixture::{Client, request};
use crate::route::{Request, Verb};

fn refused(target: &str, body: &str) -> u16 {
    let request = Request { content_type: Some("application/json".to_owned()), ..request(Verb::Post, target) };
    let client = Client::resolved(&request, body, 0);
    assert!(client.requests.is_empty(), "{body}");
    let (status, response) = client.response();
    assert!(response["reason"].as_str().is_some_and(|reason| reason.len() > 20), "{response}");
    status
}

#[test]
fn invalid_message_json_is_rejected() {
    let many = format!(r#"{{"messages":[{}{{}}]}}"#, "{},".repeat(1000));
    for body in ["", "hello", "[1]", "{}", r#"{"messages":[]}"#, r#"{"messages":3}"#, &many] {
        assert_eq!(refused("/topics/persistent/public/default/orders", body), 400, "{}", &body[..body.len().min(50)]);
    }
}

#[test]
fn unsupported_schemas_are_rejected() {
    for schema in [r#""keySchema":"x""#, r#""valueSchema":{"type":"AVRO"}"#] {
        let body = format!(r#"{{{schema},"messages":[{{"payload":"x"}}]}}"#);
        assert_eq!(refused("/topics/persistent/public/default/orders", &body), 501, "{schema}");
    }
}

#[test]
fn an_acknowledgement_names_messages() {
    let target = "/topics/persistent/public/default/orders/subscription/audit/ack";
    for body in ["7:1:-1:0", "", "[]", "{}", "[1]", "hello", r#"{"messageId":1}"#, r#"["7:1""#] {
        assert_eq!(refused(target, body), 400, "{body}");
    }
}
