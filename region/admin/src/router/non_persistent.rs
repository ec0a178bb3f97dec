//! Operations rejected on non-persistent topics, with Pulsar's status codes.
//!
//! The table is checked before any handler runs. Where Pulsar returns a stack trace, this returns 405.

use crate::Method;
use crate::Method::{Delete, Get, Post, Put};
use crate::handler::call::Call;
use crate::http::response::ApiError;
use base::Domain;

/// The common prefix of all topic routes.
const TOPIC: &str = "admin/v2/:domain/:tenant/:namespace/:topic";

/// Method, path suffix and status.
const REJECTED: &[(Method, &str, u16)] = &[
    (Post, "/terminate", 406),
    (Post, "/terminate/partitions", 405),
    (Get, "/internal-info", 405),
    (Get, "/backlog", 405),
    (Put, "/backlogSize", 405),
    (Get, "/lastMessageId", 405),
    (Get, "/messageid/:time", 405),
    (Get, "/getMessageIdByIndex", 405),
    (Get, "/ledger/:ledger/entry/:entry", 405),
    (Get, "/examinemessage", 405),
    (Get, "/compaction", 405),
    (Put, "/compaction", 405),
    (Get, "/offload", 405),
    (Put, "/offload", 405),
    (Post, "/trim", 405),
    (Delete, "/truncate", 412),
    (Put, "/shadowTopics", 412),
    (Delete, "/shadowTopics", 412),
    (Get, "/properties", 406),
    (Put, "/properties", 406),
    (Delete, "/properties", 406),
    (Post, "/all_subscription/expireMessages/:seconds", 405),
    (Put, SUBSCRIPTION, 400),
    (Post, "/subscription/:subscription/skip_all", 405),
    (Post, "/subscription/:subscription/skip/:count", 405),
    (Post, "/subscription/:subscription/expireMessages/:seconds", 405),
    (Post, "/subscription/:subscription/expireMessages", 405),
    (Post, "/subscription/:subscription/resetcursor", 405),
    (Get, "/subscription/:subscription/position/:nth", 405),
    (Post, "/subscription/:subscription/analyzeBacklog", 405),
    (Get, "/subscription/:subscription/offset", 405),
    (Post, "/subscription/:subscription/offset/:offset", 405),
    (Get, "/subscription/:subscription/replicatedSubscriptionStatus", 405),
    (Post, "/subscription/:subscription/replicatedSubscriptionStatus", 405),
];
const SUBSCRIPTION: &str = "/subscription/:subscription";

/// Rejects operations on a non-persistent topic that need a log.
///
/// # Errors
/// The status from the table.
pub(crate) fn check(method: Method, call: &Call) -> Result<(), ApiError> {
    let Some(rest) = call.pattern.strip_prefix(TOPIC).filter(|_| call.domain() == Domain::NonPersistent) else {
        return Ok(());
    };
    match REJECTED.iter().find(|(own, path, _)| *own == method && *path == rest) {
        None => Ok(()),
        Some((_, SUBSCRIPTION, status)) => {
            let reason = format!(
                "a subscription of the non-persistent topic {} exists only while it has consumers: create it from a \
                 client",
                call.topic()?
            );
            Err(ApiError::new(*status, reason))
        }
        Some((.., status)) => {
            let topic = call.topic()?;
            Err(ApiError::new(
                *status,
                format!("{topic} is non-persistent: it keeps no messages, and this operation needs them"),
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{REJECTED, TOPIC};
    use crate::router::routes::all;

    #[test]
    fn every_rejected_route_exists() {
        for (method, rest, _) in REJECTED {
            let is_it = |pattern: &str| pattern.strip_prefix(TOPIC) == Some(rest);
            assert!(all().any(|route| route.method == *method && is_it(route.pattern)), "{method:?} {rest}");
        }
    }
}
