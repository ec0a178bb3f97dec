//! Audit log events.
//!
//! [`AuditEvent`] records the caller, the operation, the peer address and the result; [`AuditEvent::line`] formats it as one line
//! of JSON.
//!
//! **Invariants**
//! - A1  an event is one line in every viewer, whatever its strings contain: terminal controls, line separators and bidirectional
//!   overrides are escaped.
//! - A2  no string of an event is longer than `TEXT_CHARS_MAX`.
//! - A3  no event contains a credential: only the claimed name is extracted, never a password, a signature or text that is not
//!   shaped like credentials.
//!
//! **Out of scope**  The log destination, rate limiting and timestamps (`server`).

mod claims;
#[cfg(test)]
mod tests;

use crate::{AuthMethod, Principal};
use serde::Serialize;
use std::fmt::Write;

/// Maximum length of a string in an event; names have at most 256 bytes, and a reason contains two or three.
const TEXT_CHARS_MAX: usize = 1024;

/// The category of an audit event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum AuditKind {
    /// Authentication failed.
    Login,
    /// Authorization was denied.
    Right,
    /// A change through the admin API, successful or attempted.
    Change,
}

/// The outcome of an audited operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum AuditResult {
    Allowed,
    /// Rejected for missing credentials or permissions.
    Refused,
    /// Permitted, but the operation failed.
    Failed,
}

/// The caller of an audited operation.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct AuditCaller {
    /// The authenticated role; behind a proxy, the proxy's role.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The name claimed by rejected credentials.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub claimed: Option<String>,
    /// The authentication method used or attempted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub method: Option<&'static str>,
    /// The original principal of a proxied request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub original: Option<String>,
}

impl AuditCaller {
    /// An authenticated caller, or an empty one for `None`.
    pub fn of(principal: Option<&Principal>) -> Self {
        match principal {
            Some(own) => {
                let original = match own.internal.as_deref() {
                    Some(crate::InternalIdentity::Function(function)) => function.owner_roles.first().cloned(),
                    _ => None,
                };
                Self { role: Some(own.role.clone()), original, method: Some(own.method.as_str()), ..Self::default() }
            }
            None => Self::default(),
        }
    }

    /// Sets the original principal. That of a function is its owner.
    #[must_use]
    pub fn on_behalf_of(self, original: Option<&str>) -> Self {
        Self { original: original.map(str::to_owned).or(self.original), ..self }
    }

    /// A caller whose connection credentials were rejected (A3).
    pub fn claiming(method: &str, data: &[u8], tls_common_name: Option<&str>) -> Self {
        let (method, claimed) = claims::of_connection(method, data, tls_common_name);
        Self { method, claimed, ..Self::default() }
    }

    /// A caller whose `Authorization` header or certificate was rejected (A3).
    pub fn claiming_http(authorization: Option<&str>, tls_common_name: Option<&str>) -> Self {
        let (method, claimed) = claims::of_request(authorization, tls_common_name);
        Self { method, claimed, ..Self::default() }
    }
}

/// One audit log record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AuditEvent {
    #[serde(rename = "event")]
    pub kind: AuditKind,
    pub result: AuditResult,
    #[serde(flatten)]
    pub caller: AuditCaller,
    /// `ip:port` of the remote end of the connection.
    pub peer: String,
    /// The operation, as named in the permission table.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub operation: String,
    /// The resource that the operation targeted.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub object: String,
    /// Method and route of an HTTP request, without path parameter values.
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
    /// A failed authentication; `reason` names the violated rule.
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

    /// A denied authorization; `code` is the error code sent to the client.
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

    /// The event as one newline-terminated JSON line (A1). `repeated` is the number of similar events it stands for.
    pub fn line(&self, time: &str, repeated: Option<u64>) -> String {
        let event = &self.truncated();
        let json = serde_json::to_string(&Line { time, event, repeated }).unwrap_or_default();
        let mut line = String::with_capacity(json.len() + 1);
        for c in json.chars() {
            // JSON is plain ASCII outside strings, so anything escaped here is inside a string.
            if needs_escape(c) {
                // Writing to a String cannot fail; every escaped character is below U+10000.
                let _ = write!(line, "\\u{:04x}", u32::from(c));
            } else {
                line.push(c);
            }
        }
        line.push('\n');
        line
    }

    /// A copy with every string truncated (A2).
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

/// Whether a character can alter how a viewer renders the line (A1). JSON itself escapes C0 controls.
fn needs_escape(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{061c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}')
}

/// The method name if it is a known one: free text from a client is never logged.
fn known_method(name: &str) -> Option<&'static str> {
    [AuthMethod::Token, AuthMethod::Basic, AuthMethod::Tls].map(AuthMethod::as_str).into_iter().find(|own| *own == name)
}
