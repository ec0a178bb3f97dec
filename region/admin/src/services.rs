//! Admission of requests for a namespace's MQTT and AMQP services (ADR 0031).
//!
//! **Out of scope**  Finding the host (`server`); the responses (`mqtt::admin`, `amqp::admin`).
//!
//! **Tests**  `tests/services.rs`.

use crate::handler::call::Call;
use crate::handler::record::require_namespace;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use crate::{HttpBody, HttpResponse, ServiceCall};
use base::NamespaceName;
use serde_json::{Value, json};
use service::{AdminRequest, Kind};
use tenancy::ServiceTopic;

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    forward(context, call, AdminRequest::default())
}

pub(crate) fn delete(context: &Context<'_>, call: Call) -> Next {
    forward(context, call, AdminRequest { is_delete: true, ..AdminRequest::default() })
}

fn forward(context: &Context<'_>, call: Call, mut request: AdminRequest) -> Next {
    let namespace = call.namespace()?;
    require_namespace(context, &namespace)?;
    let (prefix, rest) = call.pattern.split_once("/:tenant/:namespace").unwrap_or_default();
    let kind = if prefix.ends_with(Kind::Mqtt.name()) { Kind::Mqtt } else { Kind::Amqp };
    let segments = rest.split('/').skip(1).map(|word| word.strip_prefix(':').map_or(word, |name| call.param(name)));
    request.path = segments.map(str::to_owned).collect();
    request.query = call.query;
    if !ServiceTopic::state(kind, &namespace).is_some_and(|topic| context.directory().has_topic(&topic)) {
        return Ok(Step::Reply(json(&without_service(kind, &namespace, &request)?)));
    }
    // The status is for the audit log: the request is accepted, and its outcome is not known yet.
    let body = HttpBody::Service(Box::new(ServiceCall { kind, namespace, request }));
    Ok(Step::Reply(HttpResponse { status: 202, body, ..no_content() }))
}

/// The response for a namespace that has never used the protocol.
fn without_service(kind: Kind, namespace: &NamespaceName, request: &AdminRequest) -> Result<Value, ApiError> {
    match request.path.as_slice() {
        [] => Ok(json!({})),
        [_] if request.is_delete => Ok(json!({ "deleted": 0 })),
        [_] => Ok(json!({ "items": [], "next": null })),
        [list, name, ..] => {
            let (object, protocol) = (list.trim_end_matches('s'), kind.name().to_uppercase());
            let reason = format!("{object} '{name:.200}' does not exist: no {protocol} client has used {namespace}");
            Err(ApiError::new(404, reason))
        }
    }
}
