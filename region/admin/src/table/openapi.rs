//! `GET /openapi.json`: the OpenAPI 3.1 description of the route table, and of the routes that the server handles before it.
//!
//! The document depends only on the binary, so it needs no credentials and is built once, off the node thread.
//!
//! **Tests**  `tests/openapi.rs`, `chaos/live/python/admin/openapi.py`.

mod components;
mod outside;
mod terms;

use crate::handler::access::Access;
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::no_content;
use crate::table::{GROUPS, Route, unsupported::UNSUPPORTED};
use crate::{HttpResponse, Method};
use bytes::Bytes;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::sync::OnceLock;

pub(super) const OPENAPI: &[Route] = rows! { "";
    Get "openapi.json" open get => "Get this description of the HTTP API";
};

const INTRODUCTION: &str = "The admin API, publishing and consuming over HTTP and WebSocket, the schema registry, the Iceberg \
    catalog and the probes. Paths, methods and permissions come from the server's route table. Query parameters and bodies are \
    described only for publishing, consuming and errors; the admin API follows Apache Pulsar's, and the manual has the rest.\n\n\
    `x-permission` names a row of docs/reference/permissions.md. Credentials are needed only if authentication is on. A request \
    about a topic can get a 307 redirect to its node. Not listed: Pulsar's routes for features that Meridian lacks, the console \
    under `/ui`, and RabbitMQ's management API, which has its own port.";

fn get(_context: &Context<'_>, _call: Call) -> Next {
    static DOCUMENT: OnceLock<Bytes> = OnceLock::new();
    match DOCUMENT.get() {
        Some(built) => Ok(Step::Reply(HttpResponse { status: 200, body: built.clone().into(), ..no_content() })),
        None => Step::report(|_| Ok(DOCUMENT.get_or_init(|| document().to_string().into()).to_vec())),
    }
}

/// One operation of the document.
struct Endpoint {
    method: Method,
    pattern: &'static str,
    access: Access,
    summary: &'static str,
    /// Fields that replace the derived ones, and query parameters.
    details: Value,
}

/// A wildcard of the Iceberg catalog is left out, because `outside` lists what it stands for.
fn endpoints() -> impl Iterator<Item = Endpoint> {
    let is_listed = |route: &&Route| {
        route.pattern != "iceberg/*"
            && !UNSUPPORTED.iter().any(|other| (other.method, other.pattern) == (route.method, route.pattern))
    };
    let of_route = |&Route { method, pattern, access, summary, .. }: &Route| Endpoint {
        method,
        pattern,
        access,
        summary,
        details: outside::details_of_route(pattern),
    };
    outside::endpoints().into_iter().chain(GROUPS.iter().copied().flatten().filter(is_listed).map(of_route))
}

fn document() -> Value {
    // OpenAPI counts paths that differ only in the names of their parameters as one.
    let mut by_shape: BTreeMap<Vec<&str>, Vec<Endpoint>> = BTreeMap::new();
    for endpoint in endpoints() {
        let shape = endpoint.pattern.split('/').map(|word| if parameter_of(word).is_some() { "{}" } else { word });
        by_shape.entry(shape.collect()).or_default().push(endpoint);
    }
    let mut paths = Map::new();
    for (shape, endpoints) in &by_shape {
        let names: Vec<String> = (0..shape.len()).map(|index| shared_name(endpoints, index)).collect();
        let words = shape.iter().zip(&names).map(|(word, name)| match *word {
            "{}" => format!("/{{{name}}}"),
            literal => format!("/{literal}"),
        });
        let operations = endpoints.iter().map(|endpoint| (verb_of(endpoint.method), operation(endpoint, &names)));
        paths.insert(words.collect(), operations.collect());
    }
    json!({
        "openapi": "3.1.0",
        "info": { "title": "Meridian HTTP API", "version": env!("CARGO_PKG_VERSION"), "description": INTRODUCTION },
        // Relative, so that it also works below a proxy's path prefix.
        "servers": [{ "url": "." }],
        "security": components::security(&[]),
        "tags": terms::tags(),
        "paths": paths,
        "components": components::all(),
    })
}

fn parameter_of(word: &str) -> Option<&str> {
    if word == "*" { Some("path") } else { word.strip_prefix(':') }
}

/// The name of the parameter in a segment, such as `bundleOrTopic` if the endpoints differ.
fn shared_name(endpoints: &[Endpoint], index: usize) -> String {
    let mut names: Vec<&str> =
        endpoints.iter().filter_map(|own| parameter_of(own.pattern.split('/').nth(index)?)).collect();
    names.sort_unstable();
    names.dedup();
    camel_case(&names.join(" or "))
}

fn camel_case(text: &str) -> String {
    let mut words = text.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.next().map(str::to_owned).into_iter().chain(words.map(capitalized)).collect()
}

fn capitalized(word: &str) -> String {
    word.split_at_checked(1).map(|(first, rest)| first.to_uppercase() + rest).unwrap_or_default()
}

fn verb_of(method: Method) -> &'static str {
    match method {
        Method::Get => "get",
        Method::Put => "put",
        Method::Post => "post",
        Method::Delete => "delete",
    }
}

/// From the method and the path alone, so that it does not change with the wording: `getTopicStats`, `putTenantsByTenant`.
fn operation_id(endpoint: &Endpoint) -> String {
    let path = ["admin/v2/", "admin/v3/"].iter().find_map(|prefix| endpoint.pattern.strip_prefix(prefix));
    let path = path.unwrap_or(endpoint.pattern);
    let (parents, last) = path.rsplit_once('/').unwrap_or(("", path));
    let parents = parents.split('/').filter(|word| !matches!(*word, ":domain" | ":tenant" | ":namespace"));
    let mut words: Vec<&str> = parents.map(|word| parameter_of(word).unwrap_or(word)).collect();
    words.dedup();
    words.extend(parameter_of(last).map_or(["", last], |name| ["by", name]));
    camel_case(&format!("{} {}", verb_of(endpoint.method), words.join(" ")))
}

fn operation(endpoint: &Endpoint, names: &[String]) -> Value {
    let &Endpoint { method, pattern, access, summary, ref details } = endpoint;
    let (permission, needs) = match access {
        Access::Open => ("none".to_owned(), "Needs no credentials.".to_owned()),
        Access::Metrics => (
            "metrics".to_owned(),
            "Tenants' series need a super user or one of `metrics_roles`, unless the metrics are open.".to_owned(),
        ),
        Access::AnyRole => ("authenticated".to_owned(), "Needs any authenticated role.".to_owned()),
        Access::On(operation, _) => (format!("{operation:?}"), format!("Needs the permission {operation:?}.")),
    };
    let in_path = pattern.split('/').zip(names).filter_map(|(word, name)| {
        let (description, schema) = terms::parameter(method, pattern, parameter_of(word)?);
        Some(json!({ "name": name, "in": "path", "required": true, "description": description, "schema": schema }))
    });
    let parameters: Vec<Value> =
        in_path.chain(details["parameters"].as_array().into_iter().flatten().cloned()).collect();
    let mut operation = json!({
        "operationId": operation_id(endpoint),
        "tags": [terms::tag(pattern)],
        "summary": if summary.is_empty() { format!("{} /{pattern}", verb_of(method).to_uppercase()) } else { summary.to_owned() },
        "description": needs,
        "x-permission": permission,
        "responses": { "2XX": components::response("Undescribed") },
    });
    match access {
        Access::Open => operation["security"] = json!([]),
        Access::Metrics => operation["security"] = components::security(&[json!({})]),
        _ if pattern.starts_with("topics/") || pattern.starts_with("ws/") => {
            operation["security"] = components::security(&[json!({ "tokenInQuery": [] })]);
        }
        Access::AnyRole | Access::On(..) => (),
    }
    if matches!(method, Method::Put | Method::Post) {
        operation["requestBody"] = json!({ "$ref": "#/components/requestBodies/Undescribed" });
    }
    for (field, value) in details.as_object().into_iter().flatten() {
        operation[field] = value.clone();
    }
    operation["parameters"] = parameters.into();
    operation["responses"]["default"] = components::error_of(pattern);
    operation
}
