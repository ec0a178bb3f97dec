//! Requests for a namespace's MQTT and AMQP services, which go to the owner of the state topic (ADR 0031).
//!
//! **Out of scope**  The responses (`mqtt::admin`, `amqp::admin`).
//!
//! **Tests**  `tests/services.rs`.

use crate::handler::call::Call;
use crate::handler::commands::unexpected;
use crate::handler::record::require_namespace;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json};
use api::admin_command::{AdminCommand, AdminReply};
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
    let Some(topic) = ServiceTopic::state(kind, &namespace).filter(|topic| context.directory().has_topic(topic)) else {
        return Ok(Step::Reply(json(&without_service(kind, &namespace, &request)?)));
    };
    let step = Step::command(AdminCommand::Service { topic, request }, |_, reply| match reply {
        AdminReply::Service(Ok(body)) => Ok(Step::Reply(json(&body))),
        AdminReply::Service(Err((status, reason))) => Err(ApiError::new(status, reason)),
        _ => Err(unexpected()),
    });
    step.map(Step::without_redirect)
}

/// The response for a namespace that has never used the protocol.
fn without_service(kind: Kind, namespace: &NamespaceName, request: &AdminRequest) -> Result<Value, ApiError> {
    match request.path.as_slice() {
        [] => Ok(json!({})),
        [_] if request.is_delete => Ok(json!({ "deleted": 0, "next": null })),
        [list] if list == "route" => Ok(json!({ "queues": [] })),
        [_] => Ok(json!({ "items": [], "next": null })),
        [list, name, ..] => {
            let (object, protocol) = (list.trim_end_matches('s'), kind.name().to_uppercase());
            let reason = format!("{object} '{name:.200}' does not exist: no {protocol} client has used {namespace}");
            Err(ApiError::new(404, reason))
        }
    }
}
