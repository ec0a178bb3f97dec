//! Route matching: from method and path to access rule and handler.
//!
//! A pattern consists of literal segments, `:name` for one segment and `*` for the rest. `:domain` matches only the two topic
//! domains. The first match wins, so literal routes precede parameterized ones.
//!
//! **Invariants**
//! - I1  every route has an access rule, and handlers are reachable only through routes.

use crate::call::{Call, Params};
use crate::step::{Context, Next};
use crate::{Method, table};
use base::Domain;
use std::collections::BTreeSet;
use tenancy::Operation;

/// A route's access rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// No credentials required: probes.
    Open,
    /// Open or authenticated, depending on the configuration.
    Metrics,
    /// Any authenticated role.
    AnyRole,
    /// Roles with permission for this operation on the object in the path.
    On(Operation, Target),
}

/// The object to authorize against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    Broker,
    Cluster,
    Tenant,
    Namespace,
    /// The one namespace of the topics that the body lists.
    Batch,
    Topic,
    Subscription,
}

pub(crate) type Handler = fn(&Context<'_>, Call) -> Next;

pub(crate) struct Route {
    pub method: Method,
    pub pattern: &'static str,
    /// Mandatory (I1).
    pub access: Access,
    pub handler: Handler,
}

/// The result of matching a request.
pub(crate) enum RouteMatch {
    Route(&'static Route, Params),
    /// The path is known, the method is not.
    WrongMethod,
    NotFound,
}

/// Finds the route for a request.
pub(crate) fn find(method: Method, path: &[String]) -> RouteMatch {
    let mut known = false;
    for route in all() {
        if let Some(params) = match_pattern(route.pattern, path) {
            if route.method == method {
                return RouteMatch::Route(route, params);
            }
            known = true;
        }
    }
    if known { RouteMatch::WrongMethod } else { RouteMatch::NotFound }
}

/// All routes, in matching order.
pub(crate) fn all() -> impl Iterator<Item = &'static Route> {
    table::GROUPS.iter().copied().flatten()
}

fn match_pattern(pattern: &'static str, path: &[String]) -> Option<Params> {
    let mut params = Params::new();
    let mut rest = path.iter();
    for word in pattern.split('/') {
        if word == "*" {
            return rest.next().map(|_| params);
        }
        let segment = rest.next().filter(|segment| matches_segment(word, segment))?;
        if let Some(name) = word.strip_prefix(':') {
            params.insert(name, segment.clone());
        }
    }
    rest.next().is_none().then_some(params)
}

/// Whether a pattern segment matches a path segment.
fn matches_segment(word: &str, segment: &str) -> bool {
    match word.strip_prefix(':') {
        Some("domain") => Domain::parse(segment).is_some(),
        Some(_) => true,
        None => word == segment,
    }
}

/// For an unmatched path: the length of its longest known prefix, and the segments that may follow.
pub(crate) fn nearest(path: &[String]) -> (usize, BTreeSet<&'static str>) {
    let (mut known, mut next) = (0, BTreeSet::new());
    for route in all() {
        let fitting =
            route.pattern.split('/').zip(path).take_while(|(word, segment)| matches_segment(word, segment)).count();
        if fitting > known {
            (known, next) = (fitting, BTreeSet::new());
        }
        if fitting == known {
            next.extend(route.pattern.split('/').nth(known));
        }
    }
    (known, next)
}
