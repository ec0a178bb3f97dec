//! Request dispatch: authentication, routing and authorization, before any handler runs.
//!
//! **Invariants**
//! - I1  only probes, webhooks and the API's description need no credentials, and metrics if so configured.
//! - I2  authentication is decided before any other error is reported.
//! - I3  a region that has lost a namespace's data reports none of its topics, groups or subjects as missing.

use crate::handler::access::{Access, check, is_allowed};
use crate::handler::call::{Call, Identity, query, segments};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use crate::http::warnings::Warnings;
use crate::monitoring::prometheus::{self, MetricsAccess};
use crate::router::path_names::{AmbiguousName, with_spaces};
use crate::router::routes::{RouteMatch, find, nearest};
use crate::router::tenant_limiter::TenantLimiter;
use crate::router::{audit, idle_services, key_path, non_persistent};
use crate::{HttpId, HttpRequest};
use api::admin_command::AdminCommand;
use api::request::Credentials;
use auth::{AuditEvent, AuthError, AuthMethod, Principal};
use base::ErrorClass;
use tenancy::{Interface, Operation};

/// Why authentication did not succeed.
enum AuthnFailure {
    /// The broker must execute this command first.
    MustWait(Box<AdminCommand>),
    Rejected(ApiError),
}

/// Whether a request may wait for a token issuer's keys, or for the check of its password.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AuthnWait {
    Allowed,
    /// The request has already waited once.
    Done,
}

/// The limiter that counts a request against its tenant, and the request's id there.
pub(crate) struct TenantSlot<'a> {
    pub limiter: &'a mut TenantLimiter,
    pub id: HttpId,
}

/// What the caller of [`dispatch`] must do besides running the request.
#[derive(Debug, Default)]
pub(crate) struct FollowUp {
    /// A rejection is logged at once, a change when its response is known.
    pub audit_event: Option<Box<AuditEvent>>,
    /// The response in place of a 404 (I3).
    pub if_not_found: Option<ApiError>,
}

/// Authenticates, routes, authorizes and runs a request.
pub(crate) fn dispatch(
    context: &Context<'_>,
    mut request: HttpRequest,
    metrics: &MetricsAccess,
    wait: AuthnWait,
    slot: TenantSlot<'_>,
    warnings: Warnings,
    follow_up: &mut FollowUp,
) -> Next {
    let audit_event = &mut follow_up.audit_event;
    key_path::adopt_token(&mut request);
    let (path, found) = route_of(&request);
    let (open, line) = match &found {
        Ok(RouteMatch::Route(route, params)) => {
            let open = match route.access {
                Access::Open => true,
                Access::Metrics => skips_authentication(context, metrics, route.pattern, &request),
                Access::AnyRole | Access::On(..) => false, // I1
            };
            (open, audit::request_line(request.method, Some((route, params))))
        }
        Ok(RouteMatch::WrongMethod | RouteMatch::NotFound) | Err(_) => {
            (false, audit::request_line(request.method, None))
        }
    };
    let identity = match if open { Ok(None) } else { authenticate(context, &request, wait).map(Some) } {
        Ok(identity) => identity,
        Err(AuthnFailure::MustWait(command)) => {
            return Ok(Step::AwaitAuthentication { command, request: Box::new(request) });
        }
        Err(AuthnFailure::Rejected(error)) => {
            *audit_event = Some(audit::authn_failure(&request, line, &error));
            return Err(error); // I2
        }
    };
    let (route, params) = match found? {
        RouteMatch::Route(route, params) => (route, params),
        RouteMatch::WrongMethod => {
            return Err(ApiError::new(405, format!("{} does not support this method", truncated(&request.path))));
        }
        RouteMatch::NotFound => {
            return Err(unknown_path(&request.path, &path));
        }
    };
    crate::geo::failover::require_region(context, route.pattern)?;
    let ambiguity = AmbiguousName::of(&request, route.pattern, &path, &params);
    let scheme = request.scheme;
    let query = query(&request.query);
    let host = request.host;
    let listener = request.listener;
    let pattern = route.pattern;
    let is_strict = context.directory().defaults().fail_on_unknown_properties;
    let query_text = request.query;
    let body = request.body;
    let mut call =
        Call { identity, scheme, host, listener, pattern, params, query, query_text, body, is_strict, warnings };
    // A caller without permission on the name with the plus must not learn whether it exists.
    if let Some(ambiguity) =
        ambiguity.filter(|ambiguity| ambiguity.as_plus(&mut call, |call| is_allowed(context, route.access, call)))
    {
        return ambiguity.resolve(context, call);
    }
    if let (Some(identity), Access::On(operation, target)) = (&call.identity, route.access) {
        let (object, outcome) = check(context, identity, operation, target, &call)?;
        let object = crate::cluster::revocations::audit_object(&call).unwrap_or(object);
        let mut event = audit::change(request.peer, identity, line, (operation, object));
        outcome.inspect_err(|error| *audit_event = Some(audit::denied(event.clone(), error)))?;
        audit_relayed_denial(context, &call, &event, audit_event)?;
        charge_tenant(context, slot, identity, operation, &call)?;
        if operation == Operation::WriteAcls {
            event.request += &crate::policies::acls::audit_text(&call);
        }
        *audit_event = audit::is_change(request.method, operation).then_some(event);
    }
    if route.access == Access::Metrics && !metrics.allows(context, &call) {
        return prometheus::restricted(metrics, &call);
    }
    non_persistent::check(route.method, &call)?;
    follow_up.if_not_found = lost_data_error(context, &call);
    idle_services::run_with_services(context, route, call)
}

/// A 404 would tell the client that its topic, message or key does not exist, although another region may have it (I3).
fn lost_data_error(context: &Context<'_>, call: &Call) -> Option<ApiError> {
    if context.core.emptied.is_empty() {
        return None;
    }
    let names_data = ["domain", "topic", "group", "subject"].iter().any(|name| call.params.contains_key(name));
    let lists_data = ["/topics", "/groups", "/subjects"].iter().any(|end| call.pattern.ends_with(end));
    if !names_data && !lists_data {
        return None;
    }
    let namespace = call.namespace().ok()?;
    // The geo commands ask a standby what it lacks.
    let reason = match call.pattern.contains("meridian/geo/") {
        true => context.core.lost_topics_reason(&namespace),
        false => context.core.missing_data_reason(&namespace),
    };
    reason.map(|reason| ApiError::new(503, reason))
}

/// A wrong `Authorization` header is rejected, so that a scraper with an expired token fails visibly.
fn skips_authentication(context: &Context<'_>, metrics: &MetricsAccess, pattern: &str, request: &HttpRequest) -> bool {
    match metrics {
        MetricsAccess::Open => true,
        MetricsAccess::NodeOpen(_) if pattern == "metrics" && request.authorization.is_none() => {
            authenticate(context, request, AuthnWait::Done).is_err()
        }
        MetricsAccess::NodeOpen(_) | MetricsAccess::Authenticated(_) => false,
    }
}

/// A topic that is denied to a SQL or Iceberg client is audited under that client's role, not the worker's.
fn audit_relayed_denial(
    context: &Context<'_>,
    call: &Call,
    of_worker: &AuditEvent,
    audit_event: &mut Option<Box<AuditEvent>>,
) -> Result<(), ApiError> {
    let Some((caller, denied)) = crate::workers::readable::denial(context, call) else { return Ok(()) };
    let error = ApiError::new(403, denied.to_string());
    let action = (Operation::ReadMessages, denied.object().to_owned());
    let event = audit::change(of_worker.peer.clone(), &caller, of_worker.request.clone(), action);
    *audit_event = Some(audit::denied(event, &error));
    Err(error)
}

/// The decoded segments of the path, and their route.
fn route_of(request: &HttpRequest) -> (Vec<String>, Result<RouteMatch, ApiError>) {
    let lookup = key_path::split(&request.path);
    let path = match segments(lookup.map_or(&request.path, |(route, _)| route)) {
        Ok(path) => path,
        Err(error) => return (Vec::new(), Err(error)),
    };
    let found = match (find(request.method, &path), lookup) {
        (RouteMatch::Route(route, mut params), Some((_, key))) => {
            params.insert("key", key.to_owned());
            RouteMatch::Route(route, params)
        }
        (found, _) => with_spaces(found, &request.path),
    };
    (path, Ok(found))
}

/// Charges an authorized request to its tenant's limits. Super users and the tenant record, which holds the rate, are exempt.
/// Key lookups and the offset translations of Kafka's OffsetFetch count as requests in progress, but not against the rate.
fn charge_tenant(
    context: &Context<'_>,
    slot: TenantSlot<'_>,
    identity: &Identity,
    operation: Operation,
    call: &Call,
) -> Result<(), ApiError> {
    if crate::monitoring::tenant_views::PATTERNS.contains(&call.pattern) {
        return slot.limiter.acquire_view(context, slot.id, call.tenant()?);
    }
    let is_exempt = matches!(operation, Operation::ReadTenant | Operation::WriteTenant)
        || context.core.authorization.is_super_user(Some(identity.caller()));
    let (Ok(tenant), false) = (call.tenant(), is_exempt) else { return Ok(()) };
    let TenantSlot { limiter, id } = slot;
    let is_rated = !call.is_data_request() && !call.pattern.ends_with("/translatedOffset");
    limiter.acquire(context, id, tenant, is_rated)
}

/// The only place that authenticates admin requests.
fn authenticate(context: &Context<'_>, request: &HttpRequest, wait: AuthnWait) -> Result<Identity, AuthnFailure> {
    let core = context.core;
    let now_ms = context.now.wall_ms;
    let authorization = request.authorization.as_deref();
    let certificate = request.tls_common_name.as_deref();
    let (method, data) = auth::http_credentials(authorization, certificate.is_some())
        .map_err(|error| AuthnFailure::Rejected(ApiError::new(401, error.to_string())))?;
    let principal = core.authenticate(method, &data, certificate, &request.peer, now_ms);
    let principal = principal.map_err(|error| match (error.class(), error) {
        (_, AuthError::KeysNeeded { issuer }) if wait == AuthnWait::Allowed => {
            AuthnFailure::MustWait(Box::new(AdminCommand::FetchKeys { issuer }))
        }
        (_, AuthError::PasswordThrottled) if wait == AuthnWait::Allowed => {
            let credentials = Credentials { method: method.to_owned(), data: data.into(), ..Credentials::default() };
            let peer = request.peer.clone();
            AuthnFailure::MustWait(Box::new(AdminCommand::CheckPassword { credentials: Box::new(credentials), peer }))
        }
        (ErrorClass::Retry { after }, error) => AuthnFailure::Rejected(ApiError::retry_later(after, error.to_string())),
        (ErrorClass::Reject | ErrorClass::Fatal, error) => {
            AuthnFailure::Rejected(ApiError::new(401, error.to_string()))
        }
    })?;
    let original = request.original_principal.as_deref().map(str::trim).filter(|role| !role.is_empty());
    let original = original.filter(|_| core.authenticator.is_enabled());
    // Pulsar's proxy forwards the client's own token and repeats its primary role: the token's other roles still count.
    let named = |role: &str| {
        if role == principal.role { principal.clone() } else { Principal::new(role, AuthMethod::Anonymous) }
    };
    let identity = Identity { original: original.map(named), principal };
    let admitted = core.admit(identity.caller(), Interface::Http, now_ms);
    admitted.map_err(|error| AuthnFailure::Rejected(ApiError::new(401, error.to_string())))?;
    Ok(identity)
}

/// A 404 that names the matching prefix of the path and the segments that could follow it.
fn unknown_path(whole: &str, path: &[String]) -> ApiError {
    let (known, mut next) = nearest(path);
    if known == 0 {
        // The server handles these before the admin API.
        next.extend(["topics", "ui", "ws"]);
    }
    let known = path.iter().take(known).map(|segment| format!("/{segment}")).collect::<String>();
    let next = next.into_iter().collect::<Vec<_>>().join(", ");
    let after =
        if known.is_empty() { "a path begins with".to_owned() } else { format!("after {} comes", truncated(&known)) };
    let hint = if next.is_empty() { "nothing".to_owned() } else { next };
    ApiError::new(404, format!("no such path: {}; {after} {hint}", truncated(whole)))
}

fn truncated(path: &str) -> String {
    path.chars().take(200).collect()
}
