//! What the audit log says about one deed.
//!
//! **What**  [`AuditEvent`] holds who asked for what, from where, and how it ended; [`AuditEvent::line`] writes it as one
//! line of JSON.
//!
//! **Invariants**
//! - A1  an event is one line in every viewer, whatever the texts in it hold: what controls a terminal, ends a line or turns
//!   the direction of writing is escaped.
//! - A2  no text of an event is longer than `TEXT_CHARS_MAX`.
//! - A3  no event holds a credential: of what was sent only the name is taken that it claims, never a password, a signature
//!   or a text that has not the shape of credentials.
//!
//! **Not here**  Where lines go, how many there may be, and the time (`server`).

mod claims;
#[cfg(test)]
mod tests;

use crate::{AuthMethod, Principal};
use serde::Serialize;
use std::fmt::Write;

/// Longest text of an event; names have at most 256 bytes, reasons name two or three of them.
const TEXT_CHARS_MAX: usize = 1024;

/// What kind of deed an event is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum AuditKind {
    /// Somebody said who they are, and was not believed.
    Login,
    /// Somebody asked for what they may not do.
    Right,
    /// Somebody changed something through the admin API, or tried to.
    Change,
}

/// How a deed ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum AuditResult {
    Allowed,
    /// By who asked: credentials or rights were missing.
    Refused,
    /// By what was asked: it was permitted and did not work.
    Failed,
}

/// Who asked.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct AuditCaller {
    /// The proven role; behind a proxy that of the proxy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The name that credentials claimed which were not believed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub claimed: Option<String>,
    /// How the role was, or was to be, proven.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub method: Option<&'static str>,
    /// For whom a proxy asked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub original: Option<String>,
}

impl AuditCaller {
    /// Somebody with a proven role, or nobody.
    pub fn of(principal: Option<&Principal>) -> Self {
        match principal {
            Some(own) => Self { role: Some(own.role.clone()), method: Some(own.method.as_str()), ..Self::default() },
            None => Self::default(),
        }
    }

    /// The same, on behalf of somebody else.
    #[must_use]
    pub fn on_behalf_of(self, original: Option<&str>) -> Self {
        Self { original: original.map(str::to_owned), ..self }
    }

    /// Somebody whose credentials on a connection were refused (A3).
    pub fn claiming(method: &str, data: &[u8], tls_common_name: Option<&str>) -> Self {
        let (method, claimed) = claims::of_connection(method, data, tls_common_name);
        Self { method, claimed, ..Self::default() }
    }

    /// Somebody whose `Authorization` header or certificate was refused (A3).
    pub fn claiming_http(authorization: Option<&str>, tls_common_name: Option<&str>) -> Self {
        let (method, claimed) = claims::of_request(authorization, tls_common_name);
        Self { method, claimed, ..Self::default() }
    }
}

/// One deed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AuditEvent {
    #[serde(rename = "event")]
    pub kind: AuditKind,
    pub result: AuditResult,
    #[serde(flatten)]
    pub caller: AuditCaller,
    /// `ip:port` of whoever is at the other end of the connection.
    pub peer: String,
    /// What was asked for, by the name that the table of rights gives it.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub operation: String,
    /// What it was asked of.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub object: String,
    /// Method and route of an HTTP request; values that routes carry are left out.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub request: String,
    /// The protocol's error code or the HTTP status.
    pub code: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reason: String,
}

#[derive(Serialize)]
struct Line<'a> {
    time: &'a str,
    #[serde(flatten)]
    event: &'a AuditEvent,
    #[serde(skip_serializing_if = "Option::is_none")]
    repeated: Option<u64>,
}

impl AuditEvent {
    /// Credentials were refused, by the rule that `why` names.
    pub fn login_failed(peer: &str, caller: AuditCaller, reason: &str) -> Self {
        Self {
            kind: AuditKind::Login,
            result: AuditResult::Refused,
            caller,
            peer: peer.to_owned(),
            operation: "Connect".to_owned(),
            object: String::new(),
            request: String::new(),
            code: "AuthenticationError".to_owned(),
            reason: reason.to_owned(),
        }
    }

    /// A right was missing; `code` is what the asker was answered.
    pub fn denied(
        peer: &str,
        caller: AuditCaller,
        (operation, object): (String, &str),
        code: &str,
        reason: &str,
    ) -> Self {
        Self {
            kind: AuditKind::Right,
            result: AuditResult::Refused,
            caller,
            peer: peer.to_owned(),
            operation,
            object: object.to_owned(),
            request: String::new(),
            code: code.to_owned(),
            reason: reason.to_owned(),
        }
    }

    /// The event as one line of JSON with its end (A1). `repeated`: so many like it are told by this line alone.
    pub fn line(&self, time: &str, repeated: Option<u64>) -> String {
        let event = &self.truncated();
        let json = serde_json::to_string(&Line { time, event, repeated }).unwrap_or_default();
        let mut line = String::with_capacity(json.len() + 1);
        for c in json.chars() {
            // Outside of texts JSON is plain ASCII, so whatever is escaped here stands in a text.
            if needs_escape(c) {
                // Writing to a String cannot fail; every hazard is below U+10000.
                let _ = write!(line, "\\u{:04x}", u32::from(c));
            } else {
                line.push(c);
            }
        }
        line.push('\n');
        line
    }

    /// The same with every text cut (A2).
    fn truncated(&self) -> Self {
        let truncate = |text: &str| text.chars().take(TEXT_CHARS_MAX).collect::<String>();
        let truncate_opt = |text: &Option<String>| text.as_deref().map(truncate);
        let caller = AuditCaller {
            role: truncate_opt(&self.caller.role),
            claimed: truncate_opt(&self.caller.claimed),
            method: self.caller.method,
            original: truncate_opt(&self.caller.original),
        };
        Self {
            kind: self.kind,
            result: self.result,
            caller,
            peer: truncate(&self.peer),
            operation: truncate(&self.operation),
            object: truncate(&self.object),
            request: truncate(&self.request),
            code: truncate(&self.code),
            reason: truncate(&self.reason),
        }
    }
}

/// Whether a character does something to a viewer beside being shown (A1). C0 controls are escaped by JSON itself.
fn needs_escape(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{061c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}')
}

/// The method's name where it is one of those that exist: free text of a client is not repeated.
fn known_method(name: &str) -> Option<&'static str> {
    [AuthMethod::Token, AuthMethod::Basic, AuthMethod::Tls].map(AuthMethod::as_str).into_iter().find(|own| *own == name)
}
