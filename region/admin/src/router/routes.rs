//! Route matching: from method and path to access rule and handler.
//!
//! A pattern consists of literal segments, `:name` for one segment and `*` for the rest. `:domain` matches only the two topic
//! domains. The first match wins, so literal routes precede parameterized ones.

use crate::handler::call::Params;
use crate::table::Route;
use crate::{Method, table};
use base::Domain;
use std::collections::BTreeSet;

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
    let mut known = 0;
    let mut next = BTreeSet::new();
    for route in all() {
        let fitting =
            route.pattern.split('/').zip(path).take_while(|(word, segment)| matches_segment(word, segment)).count();
        if fitting > known {
            known = fitting;
            next = BTreeSet::new();
        }
        if fitting == known {
            next.extend(route.pattern.split('/').nth(known));
        }
    }
    (known, next)
}
