//! The door: who asks, which route, which objects, and whether it is allowed. Nothing is done before.
//!
//! **Invariants**
//! - I1  only probes are open to everybody, and metrics where the settings say so.
//! - I2  what is authorised is what the handler works on: both read the same part of the request by the same rules (`call`).
//! - I3  identity is decided before anything else of the request is looked at.

use crate::answer::Refusal;
use crate::call::{Call, query, segments};
use crate::path_names::{Doubt, with_spaces};
use crate::places::Places;
use crate::routes::{Access, Found, Target, find, nearest};
use crate::step::{Context, Next, Step};
use crate::warnings::Warnings;
use crate::{HttpId, HttpRequest, deed, fleeting};
use auth::{AuditEvent, AuthError, AuthMethod, Principal};
use base::ErrorClass;
use std::collections::BTreeSet;
use tenancy::{Caller, Denied, Door, Object, Operation, authorize};

/// Who asks.
#[derive(Debug)]
pub(crate) struct Asking {
    /// The role whose credentials came with the request.
    pub proven: Principal,
    /// For whom it asks, where it is a proxy's.
    pub original: Option<Principal>,
}

impl Asking {
    /// Whose rights count.
    pub(crate) fn caller(&self) -> Caller<'_> {
        Caller { principal: &self.proven, original: self.original.as_ref() }
    }
}

/// Why it is not known who asks.
enum Unproven {
    /// Not yet: the keys of this issuer are wanted.
    KeysWanted(String),
    Refused(Refusal),
}

/// Whether a request may wait for keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Keys {
    Fetchable,
    /// It has waited.
    Fetched,
}

/// Authenticates, finds the route, authorises, and runs it. `told` is what the audit log is to know: a refusal as it is, a
/// change once it is answered.
pub(crate) fn enter(
    context: &Context<'_>,
    request: HttpRequest,
    metrics_roles: Option<&BTreeSet<String>>,
    keys: Keys,
    place: (&mut Places, HttpId),
    warnings: Warnings,
    told: &mut Option<Box<AuditEvent>>,
) -> Next {
    let path = segments(&request.path);
    let found = path.as_deref().map(|path| with_spaces(find(request.method, path), &request.path));
    let (open, line) = match &found {
        Ok(Found::Route(route, params)) => {
            let open = match route.access {
                Access::Open => true,
                Access::Metrics => metrics_roles.is_none(),
                Access::AnyRole | Access::On(..) => false, // I1
            };
            (open, deed::line(request.method, Some((route, params))))
        }
        Ok(Found::OtherMethod | Found::Nothing) | Err(_) => (false, deed::line(request.method, None)),
    };
    let asking = match if open { Ok(None) } else { identify(context, &request, keys).map(Some) } {
        Ok(asking) => asking,
        Err(Unproven::KeysWanted(issuer)) => return Ok(Step::Keys { issuer, request: Box::new(request) }),
        Err(Unproven::Refused(refusal)) => {
            *told = Some(deed::unproven(&request, line, &refusal));
            return Err(refusal); // I3
        }
    };
    let (route, params) = match found.map_err(Clone::clone)? {
        Found::Route(route, params) => (route, params),
        Found::OtherMethod => {
            return Err(Refusal::new(405, format!("{} is not answered to this method", shown(&request.path))));
        }
        Found::Nothing => {
            return Err(no_path(&request.path, path.as_deref().unwrap_or_default()));
        }
    };
    let doubt = Doubt::of(&request, route.pattern, path.as_deref().unwrap_or_default(), &params);
    let (scheme, query) = (request.scheme, query(&request.query));
    let (host, pattern) = (request.host, route.pattern);
    let is_strict = context.directory().defaults().fail_on_unknown_properties;
    let (query_text, body) = (request.query, request.body);
    let mut call = Call { asking, scheme, host, pattern, params, query, query_text, body, is_strict, warnings };
    // Who has no right to the name with the plus does not learn whether it exists.
    if let Some(doubt) = doubt.filter(|doubt| doubt.as_plus(&mut call, |call| is_allowed(context, route.access, call)))
    {
        return doubt.settle(context, call);
    }
    if let (Some(asking), Access::On(operation, target)) = (&call.asking, route.access) {
        let (object, verdict) = check(context, asking, operation, target, &call)?;
        let object = crate::revoked::named(&call).unwrap_or(object);
        let event = deed::change(request.peer, asking, line, (operation, object));
        if let Err(refusal) = verdict {
            *told = Some(deed::unpermitted(event, &refusal));
            return Err(refusal);
        }
        take_turn(context, place, asking, operation, &call)?;
        *told = deed::is_change(request.method, operation).then_some(event);
    }
    if let (Access::Metrics, Some(roles)) = (route.access, metrics_roles) {
        crate::metrics::authorize(context, &call, roles)?;
    }
    fleeting::check(route.method, &call)?;
    (route.run)(context, call)
}

/// Counts a request that was allowed against its tenant's limits. Super users, and the record that has the rate, stay within reach.
fn take_turn(
    context: &Context<'_>,
    place: (&mut Places, HttpId),
    asking: &Asking,
    operation: Operation,
    call: &Call,
) -> Result<(), Refusal> {
    let is_free = matches!(operation, Operation::ReadTenant | Operation::WriteTenant)
        || context.broker.core().authorization.is_super_user(Some(asking.caller()));
    let (Ok(tenant), false) = (call.tenant(), is_free) else { return Ok(()) };
    let (places, id) = place;
    places.take(context, id, tenant)
}

/// Whether the caller is a super user, or authorization is off.
pub(crate) fn is_operator(context: &Context<'_>, call: &Call) -> bool {
    is_allowed(context, Access::On(Operation::WriteBroker, Target::Broker), call)
}

pub(crate) fn is_allowed(context: &Context<'_>, access: Access, call: &Call) -> bool {
    let (Some(asking), Access::On(operation, target)) = (&call.asking, access) else { return false };
    matches!(check(context, asking, operation, target, call), Ok((_, Ok(()))))
}

/// The one place that says who asks.
fn identify(context: &Context<'_>, request: &HttpRequest, keys: Keys) -> Result<Asking, Unproven> {
    let (core, now_ms) = (context.broker.core(), context.now.wall_ms);
    let (authorization, certificate) = (request.authorization.as_deref(), request.tls_common_name.as_deref());
    let proven = core.authenticator.authenticate_http(authorization, certificate, &request.peer, now_ms);
    let proven = proven.map_err(|error| match (error.class(), error) {
        (_, AuthError::KeysWanted { issuer }) if keys == Keys::Fetchable => Unproven::KeysWanted(issuer),
        (ErrorClass::Retry { after }, error) => Unproven::Refused(Refusal::not_yet(after, error.to_string())),
        (ErrorClass::Reject | ErrorClass::Fatal, error) => Unproven::Refused(Refusal::new(401, error.to_string())),
    })?;
    let original = request.original_principal.as_deref().map(str::trim).filter(|role| !role.is_empty());
    let original = original.filter(|_| core.authenticator.is_enabled());
    // Pulsar's proxy forwards the client's own token and repeats its primary role: the token's other roles still count.
    let named =
        |role: &str| if role == proven.role { proven.clone() } else { Principal::new(role, AuthMethod::Anonymous) };
    let asking = Asking { original: original.map(named), proven };
    let admitted = core.admit(asking.caller(), Door::Http, now_ms);
    admitted.map_err(|error| Unproven::Refused(Refusal::new(401, error.to_string())))?;
    Ok(asking)
}

/// Names the part of the path that is known, and what could follow it.
fn no_path(whole: &str, path: &[String]) -> Refusal {
    let (known, next) = nearest(path);
    let known = path.iter().take(known).map(|segment| format!("/{segment}")).collect::<String>();
    let next = next.into_iter().collect::<Vec<_>>().join(", ");
    let after =
        if known.is_empty() { "a path begins with".to_owned() } else { format!("after {} comes", shown(&known)) };
    let hint = if next.is_empty() { "nothing".to_owned() } else { next };
    Refusal::new(404, format!("no such path: {}; {after} {hint}", shown(whole)))
}

fn shown(path: &str) -> String {
    path.chars().take(200).collect()
}

/// The object that the path names, and whether all who ask may do that to it.
///
/// # Errors
/// 412 for a name that is none.
fn check(
    context: &Context<'_>,
    asking: &Asking,
    operation: Operation,
    target: Target,
    call: &Call,
) -> Result<(String, Result<(), Refusal>), Refusal> {
    let ask = |object: Object<'_>| {
        let core = context.broker.core();
        let verdict = authorize(&core.directory, Some(asking.caller()), &core.authorization, operation, object);
        (object.to_string(), verdict.map_err(|denied| refuse(operation, &denied)))
    };
    // I2
    Ok(match target {
        Target::Broker => ask(Object::Broker),
        Target::Cluster => ask(Object::Cluster(&call.cluster()?)),
        Target::Tenant => ask(Object::Tenant(&call.tenant()?)),
        Target::Namespace => ask(Object::Namespace(&call.namespace()?)),
        Target::Batch => ask(Object::Namespace(&crate::permissions::batch(call)?.0)),
        Target::Topic => ask(Object::Topic(&call.topic()?)),
        Target::Subscription => ask(Object::Subscription(&call.topic()?, &call.subscription()?)),
    })
}

/// Pulsar answers 401 where a super user is needed and 403 where a grant is missing.
fn refuse(operation: Operation, denied: &Denied) -> Refusal {
    let status = match operation {
        Operation::WriteTenant
        | Operation::ListTenants
        | Operation::ReadCluster
        | Operation::WriteCluster
        | Operation::ReadBroker
        | Operation::WriteBroker => 401,
        _ => 403,
    };
    Refusal::new(status, denied.to_string())
}
