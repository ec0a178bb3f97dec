//! Tests of audit line content, escaping and redaction.

use super::{AuditCaller, AuditEvent, AuditKind, AuditResult, TEXT_CHARS_MAX};
use crate::{AuthError, AuthMethod, Principal};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use serde_json::{Value, json};

const TIME: &str = "2026-01-02T03:04:05.678Z";
const PEER: &str = "10.0.0.7:51234";

fn parsed(event: &AuditEvent) -> Value {
    let line = event.line(TIME, None);
    assert_eq!(line.matches('\n').count(), 1);
    assert!(line.ends_with('\n'));
    serde_json::from_str(&line).unwrap()
}

fn refused_login(caller: AuditCaller) -> AuditEvent {
    AuditEvent::login_failed(PEER, caller, &AuthError::BadSignature.to_string())
}

#[test]
fn a_failed_login_records_claimed_name_and_peer() {
    let token = format!("e30.{}.c2lnbmF0dXJl", URL_SAFE_NO_PAD.encode(r#"{"sub":"app","exp":1}"#));
    let line = parsed(&refused_login(AuditCaller::claiming("token", token.as_bytes(), None)));
    let expected = json!({
        "time": TIME, "event": "login", "result": "refused", "claimed": "app", "method": "token", "peer": PEER,
        "operation": "Connect", "code": "AuthenticationError", "reason": AuthError::BadSignature.to_string(),
    });
    assert_eq!(line, expected);
}

#[test]
fn a_denial_records_operation_and_object() {
    let caller = AuditCaller::of(Some(&Principal::new("proxy", AuthMethod::Tls))).on_behalf_of(Some("app"));
    let asked = ("Produce".to_owned(), "topic persistent://a/b/c");
    let line = parsed(&AuditEvent::denied(PEER, caller, asked, "AuthorizationError", "a grant is missing"));
    let expected = json!({
        "time": TIME, "event": "right", "result": "refused", "role": "proxy", "method": "tls", "original": "app",
        "peer": PEER, "operation": "Produce", "object": "topic persistent://a/b/c", "code": "AuthorizationError",
        "reason": "a grant is missing",
    });
    assert_eq!(line, expected);
}

#[test]
fn the_repeat_count_is_a_number() {
    let line = refused_login(AuditCaller::default()).line(TIME, Some(17));
    assert!(line.ends_with(",\"repeated\":17}\n"), "{line}");
}

#[test]
fn no_text_breaks_out_of_its_line() {
    // A1
    let nasty = "a\r\nb\u{85}c\u{2028}d\u{2029}e\u{1b}[2Kf\u{202e}g\u{9b}h\u{feff}i\"},{\"event\":\"x\u{7f}\u{0}";
    let caller = AuditCaller { role: Some(nasty.to_owned()), ..AuditCaller::default() };
    let event = AuditEvent::denied(nasty, caller, (nasty.to_owned(), nasty), nasty, nasty);
    let line = event.line(TIME, None);
    let body = line.strip_suffix('\n').unwrap();
    assert!(!body.chars().any(|c| c.is_control() || super::needs_escape(c)), "{body}");
    let read: Value = serde_json::from_str(body).unwrap();
    assert_eq!((&read["role"], &read["reason"], &read["event"]), (&json!(nasty), &json!(nasty), &json!("right")));
}

#[test]
fn letters_of_every_script_stay_as_they_are() {
    let caller = AuditCaller { role: Some("Bürö 東京 😀".to_owned()), ..AuditCaller::default() };
    assert!(refused_login(caller).line(TIME, None).contains("\"role\":\"Bürö 東京 😀\""));
}

#[test]
fn a_long_text_is_cut() {
    // A2
    let long = "ü".repeat(TEXT_CHARS_MAX + 1);
    let event = AuditEvent {
        kind: AuditKind::Change,
        result: AuditResult::Failed,
        caller: AuditCaller { original: Some(long.clone()), ..AuditCaller::default() },
        peer: long.clone(),
        operation: long.clone(),
        object: long.clone(),
        request: long.clone(),
        code: long.clone(),
        reason: long,
    };
    let line = parsed(&event);
    for key in ["original", "peer", "operation", "object", "request", "code", "reason"] {
        assert_eq!(line[key].as_str().unwrap().chars().count(), TEXT_CHARS_MAX, "{key}");
    }
}

#[test]
fn no_credential_is_ever_in_a_line() {
    // A3
    const CANARY: &str = "canary-7f3a9";
    let signed = format!("e30.{}.{CANARY}", URL_SAFE_NO_PAD.encode(r#"{"sub":"app"}"#));
    let secret_claim = URL_SAFE_NO_PAD.encode(format!(r#"{{"sub":"app","key":"{CANARY}"}}"#));
    let connections: [(&str, String); 8] = [
        ("token", signed.clone()),
        ("token", format!("e30.{secret_claim}.c2ln")),
        ("token", CANARY.to_owned()),
        ("token", format!("{CANARY}.{CANARY}.{CANARY}")),
        ("basic", format!("app:{CANARY}")),
        ("basic", CANARY.to_owned()),
        (CANARY, CANARY.to_owned()),
        ("", format!("app:{CANARY}")),
    ];
    for (method, data) in &connections {
        let line = refused_login(AuditCaller::claiming(method, data.as_bytes(), None)).line(TIME, None);
        assert!(!line.contains(CANARY), "{method} {data}: {line}");
    }
    let basic = |text: &str| STANDARD.encode(text);
    let headers = [
        format!("Bearer {signed}"),
        format!("Basic {}", basic(&format!("app:{CANARY}"))),
        format!("Basic {}", basic(CANARY)),
        format!("Basic app:{CANARY}"),
        CANARY.to_owned(),
        format!("{CANARY} {CANARY}"),
    ];
    for header in &headers {
        let line = refused_login(AuditCaller::claiming_http(Some(header), None)).line(TIME, None);
        assert!(!line.contains(CANARY), "{header}: {line}");
    }
    assert_eq!(AuditCaller::claiming_http(Some(&headers[1]), None).claimed.as_deref(), Some("app"));
    assert_eq!(AuditCaller::claiming_http(None, Some("laptop")).claimed.as_deref(), Some("laptop"));
}
