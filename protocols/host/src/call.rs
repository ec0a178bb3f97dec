//! A request to the admin API about one topic, repeated while the topic is unavailable.

use crate::context::{Context, Ids, OPERATION_TIMEOUT, RETRY, Reply};
use crate::io::Effect;
use api::admin_command::{FailureCause, Method};
use base::Mono;
use serde_json::Value;
use service::{Error, ErrorKind};

pub(crate) struct Call {
    method: Method,
    path: String,
    /// The request in flight.
    id: Option<u64>,
    send_at: Mono,
    give_up_at: Mono,
    failures: u32,
}

pub(crate) fn segment(text: &str) -> String {
    percent_encoding::utf8_percent_encode(text, percent_encoding::NON_ALPHANUMERIC).to_string()
}

impl Call {
    pub(crate) fn new(method: Method, topic: &str, suffix: &str, cx: &Context) -> Self {
        let path = format!("/admin/v2/persistent/{}/{}{suffix}", cx.config.namespace, segment(topic));
        Self::with_path(method, path, cx)
    }

    /// Asks what the dispatcher of a subscription waits for.
    pub(crate) fn dispatch_status(log: &str, subscription: &str, cx: &Context) -> Self {
        let namespace = &cx.config.namespace;
        let log = segment(log);
        let subscription = segment(subscription);
        let path = format!("/admin/v2/meridian/dispatch/persistent/{namespace}/{log}/{subscription}");
        Self::with_path(Method::Get, path, cx)
    }

    fn with_path(method: Method, path: String, cx: &Context) -> Self {
        let send_at = cx.now.mono;
        let give_up_at = cx.now.mono + OPERATION_TIMEOUT;
        Self { method, path, id: None, send_at, give_up_at, failures: 0 }
    }

    pub(crate) fn poll(&mut self, ids: &mut Ids, cx: &mut Context) {
        if self.id.is_none() && cx.is_due(self.send_at) {
            let id = *self.id.insert(ids.next());
            let method = self.method;
            let query =
                if method == Method::Delete { "redirect=false&force=true&retire=true" } else { "redirect=false" };
            cx.effects.push(Effect::Http { id, method, path: self.path.clone(), query });
        }
    }

    /// The outcome, if this reply ends the call. Creating what exists and deleting what is missing succeed.
    pub(crate) fn handle_reply(&mut self, id: u64, reply: &Reply, cx: &Context) -> Option<Result<Value, Error>> {
        let Reply::Http(status, body, cause) = reply else { return None };
        self.id.take_if(|own| *own == id)?;
        let body: Value = serde_json::from_slice(body).unwrap_or_default();
        let kind = match (self.method, status) {
            (_, 200..300) | (Method::Put, 409) | (Method::Delete, 404) => return Some(Ok(body)),
            (_, 404) => ErrorKind::NotFound,
            (_, 307 | 409 | 429 | 500..) if cx.now.mono < self.give_up_at => {
                self.send_at = cx.now.mono + RETRY.record_failure(&mut self.failures);
                return None;
            }
            (_, 307 | 409 | 429 | 500..) => ErrorKind::Unavailable,
            _ if *cause == FailureCause::LimitReached => ErrorKind::QuotaExceeded,
            _ => ErrorKind::NotAllowed,
        };
        let text = body["reason"].as_str().map_or_else(|| format!("{} failed with {status}", self.path), str::to_owned);
        Some(Err(Error { kind, text }))
    }
}
