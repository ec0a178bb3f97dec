//! Disambiguation of `+` and space in topic and subscription names in paths.
//!
//! Pulsar's Java client form-encodes names, so a space becomes `+`. It encodes a topic's subscription twice: there `%2B` is a
//! space, and a bare `+` comes only from clients that mean a plus.
//!
//! Scripts and the Go client send a literal plus the way Java sends a space. If only the name with the plus exists, it is chosen:
//! the request is dispatched again with an unambiguous path, and is authorized and audited under it.

use crate::HttpRequest;
use crate::handler::call::{Call, Params};
use crate::handler::commands::query_each;
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{exists, parts};
use crate::router::routes::RouteMatch;
use api::admin_command::{AdminReply, TopicOp};
use base::TopicName;
use tenancy::keys;

/// Decodes the topic and subscription names again from the raw path, reading a plus as a space.
pub(crate) fn with_spaces(found: RouteMatch, path: &str) -> RouteMatch {
    let RouteMatch::Route(route, mut params) = found else { return found };
    let segments = path.split('/').filter(|segment| !segment.is_empty());
    for (word, raw) in route.pattern.split('/').zip(segments) {
        let Some(name) = word.strip_prefix(':') else { continue };
        let spaced = match name {
            // Grants use the literal name, as in Pulsar.
            "subscription" if route.pattern.contains("/permissions/") => continue,
            "subscription" if route.pattern.contains(":topic/subscription/") => {
                raw.replace("%2B", " ").replace("%2b", " ")
            }
            "subscription" | "topic" => raw.replace('+', " "),
            _ => continue,
        };
        params.extend(keys::decode(&spaced).map(|decoded| (name, decoded)));
    }
    RouteMatch::Route(route, params)
}

/// A topic or subscription name with two possible decodings.
pub(crate) struct AmbiguousName {
    request: Box<HttpRequest>,
    name: &'static str,
    /// Index of the path segment.
    index: usize,
    with_plus: String,
}

impl AmbiguousName {
    /// The first ambiguous name in a request.
    pub(crate) fn of(request: &HttpRequest, pattern: &'static str, path: &[String], params: &Params) -> Option<Self> {
        params.get("topic")?;
        pattern.split('/').zip(path).enumerate().find_map(|(index, (word, segment))| {
            let name = word.strip_prefix(':').filter(|name| params.get(name).is_some_and(|read| read != segment))?;
            Some(Self { request: Box::new(request.clone()), name, index, with_plus: segment.clone() })
        })
    }

    /// Runs `inspect` on the call with the name decoded with a plus.
    pub(crate) fn as_plus<R>(&self, call: &mut Call, inspect: impl FnOnce(&Call) -> R) -> R {
        let with_space = call.params.insert(self.name, self.with_plus.clone());
        let seen = inspect(call);
        call.params.extend(with_space.map(|text| (self.name, text)));
        seen
    }

    /// Determines which decoding the client means.
    pub(crate) fn resolve(self, context: &Context<'_>, mut call: Call) -> Next {
        if self.name == "topic" {
            let space = call.topic()?;
            let plus = self.as_plus(&mut call, Call::topic)?;
            let is_present = |topic: &TopicName| exists(context, topic) || context.core.schemas.latest(topic).is_some();
            return Ok(self.redispatch(if is_present(&plus) && !is_present(&space) {
                plus.local()
            } else {
                space.local()
            }));
        }
        let space = call.subscription()?.to_string();
        let plus = self.as_plus(&mut call, Call::subscription)?.to_string();
        let used = parts(context, &call)?.into_iter().filter(|topic| context.directory().has_topic(topic));
        query_each(used.collect(), &TopicOp::Subscriptions, move |_, replies| {
            let has =
                |name| replies.iter().any(|(_, reply)| matches!(reply, AdminReply::Names(all) if all.contains(name)));
            Ok(self.redispatch(&keys::encode(if has(&plus) && !has(&space) { &plus } else { &space })))
        })
    }

    fn redispatch(mut self, resolved: &str) -> Step {
        let resolved = keys::encode(resolved);
        let segments = self.request.path.split('/').filter(|segment| !segment.is_empty()).enumerate();
        let path =
            segments.flat_map(|(position, raw)| ["/", if position == self.index { resolved.as_str() } else { raw }]);
        self.request.path = path.collect();
        Step::Redispatch(self.request)
    }
}
