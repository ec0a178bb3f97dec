//! The body of a batch of topic grants, which `access` parses to find the namespace to authorize.

use crate::handler::call::Call;
use crate::http::response::ApiError;
use auth::Action;
use base::{NamespaceName, TopicName};
use serde::Deserialize;
use std::collections::BTreeSet;

/// Maximum grants that one request changes.
const BATCH_MAX: usize = 1000;

pub(crate) fn check_role(role: &str) -> Result<(), ApiError> {
    if role.is_empty() || role.len() > 1024 || role.chars().any(char::is_control) {
        return Err(ApiError::bad_value("a role has 1 to 1024 bytes and no control characters"));
    }
    Ok(())
}

// ── Atomic changes to several topics

/// One item of a batch.
#[derive(Deserialize)]
pub(crate) struct TopicGrant {
    pub(crate) topic: TopicName,
    pub(crate) role: String,
    pub(crate) actions: Option<BTreeSet<Action>>,
}

/// The items in the body, and the single namespace that they belong to.
pub(crate) fn batch(call: &Call) -> Result<(NamespaceName, Vec<TopicGrant>), ApiError> {
    let body = call.json()?;
    if body.as_array().is_some_and(|lines| lines.len() > BATCH_MAX) {
        return Err(ApiError::bad_value(format!("one request changes at most {BATCH_MAX} grants: send several")));
    }
    let lines: Vec<TopicGrant> = call.read(body, "list of topics and roles")?;
    lines.iter().try_for_each(|line| check_role(&line.role))?;
    let first = lines.first().map(|line| line.topic.namespace().clone());
    match first.filter(|first| lines.iter().all(|line| line.topic.namespace() == first)) {
        Some(namespace) => Ok((namespace, lines)),
        None => Err(ApiError::new(400, "The namespace should be the same: list topics of one namespace")),
    }
}
