//! The endpoints that workers call, and the admission of requests that are relayed to them (docs/internals/worker.md).
//!
//! **Out of scope**  Bodies, and the queue of relayed requests (`server`).
//!
//! **Tests**  `tests/workers.rs`.

pub(crate) mod owners;
pub(crate) mod readable;
pub(crate) mod table_files;

use crate::handler::access::{Access, Target, is_allowed, is_operator};
use crate::handler::call::{Call, read};
use crate::handler::commands::command;
use crate::handler::record::require_namespace;
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{existing, is_partition, require_persistent, when_visible};
use crate::http::response::{ApiError, json, no_content};
use crate::{HttpBody, HttpResponse, RelayedRequest, Scheme, WorkerCall};
use api::admin_command::{AdminReply, FailureKind, TopicOp};
use auth::{Authenticator, FunctionIdentity, FunctionScope, InternalIdentity};
use base::NamespaceName;
use context::BrokerContext;
use context::primary::Routing;
use owners::{Deployment, Kind, Owner};
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;
use tenancy::{FunctionTopic, Operation, keys};

const TOKEN_LIFETIME_MS: u64 = 3_600_000;
const WORKER_ID_BYTES_MAX: usize = 64;

/// The status is for the audit log: the request is accepted, and its outcome is not known yet.
fn accept(call: WorkerCall) -> Next {
    Ok(Step::Reply(HttpResponse { status: 202, body: HttpBody::Worker(Box::new(call)), ..no_content() }))
}

fn role_of(call: &Call) -> &str {
    call.identity.as_ref().map_or("", |identity| identity.caller().role())
}

fn account_of(call: &Call) -> String {
    call.identity.as_ref().map(|identity| identity.caller().account()).unwrap_or_default()
}

fn relayed(context: &Context<'_>, call: &Call) -> Result<RelayedRequest, ApiError> {
    let as_admin = Access::On(Operation::ListNamespaces, Target::Tenant);
    let is_operator = is_operator(context, call);
    let is_admin = is_operator || is_allowed(context, as_admin, call);
    let scheme = if call.scheme == Scheme::Https { "https" } else { "http" };
    Ok(RelayedRequest {
        account: call.params.get("tenant").map_or(call.pattern, String::as_str).to_owned(),
        worker: call.params.get("worker").map(|id| worker_id(id)).transpose()?,
        role: role_of(call).to_owned(),
        scope: if is_admin { FunctionScope::Tenant } else { FunctionScope::Namespace },
        caller: call.identity.as_ref().map(readable::encode_caller).unwrap_or_default(),
        owner: json!(call.params.get("namespace").and_then(|_| Owner::of(context, call))),
        is_operator,
        path: None,
        origin: call.host.as_ref().map(|host| format!("{scheme}://{host}")).unwrap_or_default(),
    })
}

pub(crate) fn relay(context: &Context<'_>, call: Call) -> Next {
    if call.params.contains_key("namespace") {
        require_namespace(context, &call.namespace()?)?;
    }
    accept(WorkerCall::Relay(relayed(context, &call)?))
}

/// The request for a tenant's series; `None` if nothing shows that the region has workers.
pub(crate) fn metrics_request(context: &Context<'_>, call: &Call) -> Result<Option<RelayedRequest>, ApiError> {
    let directory = context.directory();
    let tenant = call.tenant()?;
    let has_workers = context.core.worker_seen_at.get().is_some()
        || directory.namespaces_of(&tenant).any(|(name, _)| directory.has_worker_catalog(name));
    let created_ms = directory.tenant(&tenant).and_then(|info| info.created_ms).unwrap_or(0);
    // An older worker would ignore a query, and respond with the series of all tenants.
    let path = Some(format!("/metrics/tenants/{}/{created_ms}", keys::encode(tenant.as_str())));
    Ok(has_workers.then_some(RelayedRequest { path, ..relayed(context, call)? }))
}

/// An unknown namespace is relayed too, so that the response does not reveal which ones exist.
pub(crate) fn relay_webhook(context: &Context<'_>, call: Call) -> Next {
    let mut request = relayed(context, &call)?;
    if context.directory().namespace(&call.namespace()?).is_none() {
        request.account = call.pattern.to_owned();
    }
    accept(WorkerCall::Webhook(request))
}

pub(crate) fn relay_query(context: &Context<'_>, call: Call) -> Next {
    accept(WorkerCall::Relay(RelayedRequest {
        account: format!("role '{}'", account_of(&call)),
        ..relayed(context, &call)?
    }))
}

pub(crate) fn relay_new_table(context: &Context<'_>, call: Call) -> Next {
    when_visible(context, call.topic()?, move |context| {
        existing(context, &call)?;
        relay_table(context, call)
    })
}

/// A table can outlive its topic.
pub(crate) fn relay_table(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    require_persistent(&topic)?;
    require_namespace(context, topic.namespace())?;
    if is_partition(context, &topic) {
        return Err(ApiError::new(
            405,
            format!("a table has all partitions of its topic: name {}", topic.partitioned()),
        ));
    }
    let name = [topic.tenant().as_str(), topic.namespace().local(), topic.local()].map(keys::encode).join("/");
    let path = Some(format!("/admin/v2/persistent/{name}/table"));
    accept(WorkerCall::Relay(RelayedRequest { path, ..relayed(context, &call)? }))
}

/// The login check of SQL and Iceberg clients. A caller that may use the namespace in the query counts as that tenant's users do.
pub(crate) fn role(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.query_param("namespace").and_then(|text| NamespaceName::parse(text).ok());
    let caller = call.identity.as_ref().map(|identity| identity.caller());
    let rules = &context.core.authorization;
    let may_use = |namespace: &NamespaceName| {
        let on = tenancy::Object::Namespace(namespace);
        context.directory().namespace(namespace).is_some()
            && !rules.is_super_user(caller)
            && tenancy::is_permitted(context.directory(), caller, rules, Operation::ListVisibleTopics, on)
    };
    let account = namespace.filter(may_use).map_or_else(|| account_of(&call), |own| format!("{}.*", own.tenant()));
    Ok(Step::Reply(json(&json!({ "role": role_of(&call), "account": account }))))
}

fn worker_id(text: &str) -> Result<String, ApiError> {
    let is_valid = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
    if is_valid && (1..=WORKER_ID_BYTES_MAX).contains(&text.len()) {
        return Ok(text.to_owned());
    }
    let reason =
        format!("worker ID '{text:.80}' is invalid: use 1 to {WORKER_ID_BYTES_MAX} letters, digits, '.', '_' and '-'");
    Err(ApiError::new(400, reason))
}

pub(crate) fn poll(context: &Context<'_>, call: Call) -> Next {
    context.core.worker_seen_at.set(Some(context.now.mono));
    let [worker, start] = ["worker", "start"].map(|name| call.query_param(name).unwrap_or_default());
    accept(WorkerCall::Poll { worker: worker_id(worker)?, start: start.to_owned() })
}

pub(crate) fn reply(_context: &Context<'_>, call: Call) -> Next {
    let [request, status] = ["request", "status"].map(|name| call.query_param(name).unwrap_or_default());
    match (request.parse(), status.parse()) {
        (Ok(request), Ok(status @ 200..600)) => accept(WorkerCall::Reply { request, status }),
        _ => Err(ApiError::new(400, "a reply needs the query request=N&status=S, with a status from 200 to 599")),
    }
}

pub(crate) fn spans(_context: &Context<'_>, _call: Call) -> Next {
    accept(WorkerCall::Spans)
}

pub(crate) fn view(context: &Context<'_>, call: Call) -> Next {
    let core = context.core;
    let directory = context.directory();
    let mut namespaces = Vec::new();
    let mut tenants = BTreeMap::new();
    for name in directory.namespaces_with_functions() {
        let Some((policies, tenant)) = directory.namespace(name).zip(directory.tenant(name.tenant())) else { continue };
        namespaces.push(json!({
            "name": name,
            "catalog": FunctionTopic::catalog(name).and_then(|topic| directory.incarnation(&topic)),
            "clusters": policies.replication_clusters,
            "primary": core.primary_record(name).and_then(|record| record.home.as_ref()),
            "term": core.primary_record(name).map_or(0, |record| record.term),
            "moving": matches!(core.consumer_routing(name), Routing::Switchover(..) | Routing::Unconfirmed | Routing::Emptied),
        }));
        tenants.entry(name.tenant().as_str()).or_insert_with(|| {
            let cpu = tenant.max_function_cpu_millis;
            let memory = tenant.max_function_memory_bytes;
            let mut view = json!({ "cpuMillis": cpu, "memoryBytes": memory, "suspended": tenant.is_suspended() });
            if let Some(bytes) = tenant.max_message_size.filter(|bytes| *bytes > 0) {
                view["messageBytes"] = bytes.into();
            }
            if core.check_storage_quota(name.tenant()).is_err() {
                view["storageFull"] = true.into();
                view["tablesFull"] = (Some(core.table_bytes(name.tenant())) >= tenant.max_stored_bytes).into();
            }
            view
        });
    }
    Ok(Step::Reply(json(&json!({
        "region": directory.cluster_name(),
        "tracing": core.options.traces,
        "nodes": node_urls(core, call.scheme),
        "namespaces": namespaces,
        "tenants": tenants,
    }))))
}

fn node_urls(core: &BrokerContext, scheme: Scheme) -> Vec<&String> {
    let pick = |http, https| if scheme == Scheme::Https { https } else { Some(http) };
    let Some(view) = core.cluster.view() else {
        return Vec::from_iter(pick(&core.options.http_url, core.options.https_url.as_ref()));
    };
    let nodes = view.live_nodes().filter_map(|node| view.node(node));
    nodes.filter_map(|node| pick(&node.http_url, node.https_url.as_ref())).collect()
}

pub(crate) fn create_topic(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic_in_known_namespace(context)?;
    match FunctionTopic::of(&topic) {
        None => {
            let reason = format!("{topic} is not a system topic of functions: create it under /admin/v2/persistent");
            return Err(ApiError::bad_value(reason));
        }
        Some(_) if context.directory().has_topic(&topic) => return Ok(Step::Reply(no_content())),
        Some(FunctionTopic::State(_)) => crate::topics::check_limits(context, &topic, 1)?,
        Some(FunctionTopic::Catalog | FunctionTopic::Code) => (),
    }
    let create = command(topic.clone(), TopicOp::Create { properties: BTreeMap::new() });
    Step::commands(vec![create], move |_, mut replies| match replies.pop() {
        Some(AdminReply::Failed(failure)) if failure.kind != FailureKind::AlreadyExists => Err(failure.into()),
        _ => Step::reply_when(move |core| core.directory.has_topic(&topic), no_content()),
    })
    .map(Step::without_redirect)
}

#[derive(Deserialize)]
struct TokenRequest {
    function: String,
    id: String,
    scope: FunctionScope,
    owner: Option<Owner>,
    /// Without it the owner is not checked, for the cleanup after a deletion.
    kind: Option<Kind>,
    /// The incarnation of the catalog that has the function.
    catalog: Option<u64>,
}

pub(crate) fn token(context: &Context<'_>, call: Call) -> Next {
    issue(context, &call, TOKEN_LIFETIME_MS)
}

/// Not audited, unlike the token with which each instance starts.
pub(crate) fn lease(context: &Context<'_>, call: Call) -> Next {
    issue(context, &call, auth::LEASE_MS)
}

fn issue(context: &Context<'_>, call: &Call, lifetime_ms: u64) -> Next {
    let TokenRequest { function, id, scope, owner, kind, catalog } = read(call.json()?, "token request")?;
    let (namespace, name) = function.rsplit_once('/').unwrap_or_default();
    if name.is_empty() || name.contains(char::is_control) || !FunctionTopic::is_id(&id) {
        return Err(ApiError::bad_value(
            "a token needs function as TENANT/NAMESPACE/NAME, and an id of 16 hexadecimal digits",
        ));
    }
    let namespace = NamespaceName::parse(namespace)?;
    if let Some(incarnation) = catalog {
        table_files::require_catalog(context, &namespace, incarnation)?;
    }
    let owner_roles = owner.as_ref().map(Owner::roles).unwrap_or_default();
    let role_grants = owner.as_ref().map(|owner| owner.role_grants).unwrap_or_default();
    if let Some((owner, kind)) = owner.zip(kind) {
        let deployment = Deployment { namespace: namespace.clone(), kind, scope, owner };
        deployment.check(context).map_err(|denial| ApiError::new(403, denial.reason))?;
    }
    let function = FunctionIdentity { namespace, name: name.to_owned(), id, scope, owner_roles, role_grants };
    let now_ms = context.now.wall_ms;
    let expires_ms = context.now.wall_ms + lifetime_ms;
    let token = match &context.core.authenticator {
        Authenticator::Off => None,
        Authenticator::On(providers) => {
            let reason = "this node started without the region's token secret: see its log, and restart it";
            let key = providers.internal.as_ref().ok_or_else(|| ApiError::new(503, reason))?;
            Some(key.issue(InternalIdentity::Function(function), now_ms, Some(expires_ms)))
        }
    };
    Ok(Step::Reply(json(&json!({ "token": token, "expiresAt": expires_ms }))))
}
