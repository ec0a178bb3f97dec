//! The one table: method and path, who may, what runs.
//!
//! **What**  A path pattern is literal words, `:name` for one segment and `*` for the rest. `:domain` takes only the two
//! domains. The first row that fits wins, so rows with literal words stand before rows with names.
//!
//! **Invariants**
//! - I1  every row names its rule; there is no way to a handler but through a row.

use crate::call::{Call, Params};
use crate::step::{Context, Next};
use crate::{Method, table};
use base::Domain;
use std::collections::BTreeSet;
use tenancy::Operation;

/// Who may use a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// Everybody, also without credentials: probes.
    Open,
    /// Everybody, or whoever proved any identity: the settings decide.
    Metrics,
    /// Whoever proved any identity.
    AnyRole,
    /// Whoever may do this on the object that the path names.
    On(Operation, Target),
}

/// Which object of the path is asked about.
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

/// One row.
pub(crate) struct Route {
    pub method: Method,
    pub pattern: &'static str,
    /// No row is without one (I1).
    pub access: Access,
    pub handler: Handler,
}

/// What a path leads to.
pub(crate) enum RouteMatch {
    Route(&'static Route, Params),
    /// The path is known, the method is not.
    WrongMethod,
    NotFound,
}

/// Finds the row for a request.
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

/// Every row, in the order in which they are tried.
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

/// Whether a word of a pattern takes this segment.
fn matches_segment(word: &str, segment: &str) -> bool {
    match word.strip_prefix(':') {
        Some("domain") => Domain::parse(segment).is_some(),
        Some(_) => true,
        None => word == segment,
    }
}

/// How many segments of a path that leads nowhere are known, and what may follow them.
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
