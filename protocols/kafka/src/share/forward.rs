//! ShareAcknowledge on another connection than the member's fetches, as franz-go sends it.
//!
//! The receiving connection checks its own permissions, and the I/O layer passes the request to the session's connection.
//!
//! **Invariants**
//! - I1  a request is forwarded only if its role may use the group. It acknowledges only in the partitions that this role
//!   may consume.

use super::consumer::store_acks;
use super::messages::{self, ShareRequest};
use crate::configs::group;
use crate::errors::Error;
use crate::forwarded::{ForwardedAck, ShareSessionKey};
use crate::frame::{Request, Response};
use crate::scope::{Scope, log_of};
use crate::task::{Call, Reply, Task};
use kafka_protocol::ResponseError as Code;
use std::time::Duration;

pub(super) fn no_session() -> Error {
    Error::new(Code::ShareSessionNotFound, "the member has no such share session; open one with ShareFetch")
}

pub(super) fn forward(
    scope: Scope,
    request: Request,
    ShareRequest { names, partitions, .. }: ShareRequest,
) -> Task<Response> {
    let header = request.header;
    let session = ShareSessionKey(scope.namespace.clone(), names.clone());
    let forwarded = group::load(&scope, &names.0).and_then(move |_| {
        let checks = Task::all(partitions.keys().map(|&key| {
            let group = names.0.clone();
            let log = scope
                .topic_by_id(key.0)
                .map(move |found| found.and_then(|(topic, count)| log_of(&topic, count, key.1)));
            // I1: an empty acknowledgement needs the same permission.
            log.and_then(|log| store_acks(log, group, Vec::new())).map(move |checked| Some((key, checked.err()?)))
        }));
        checks.then(move |refused| {
            let refused: Vec<_> = refused.into_iter().flatten().collect();
            Task::call(Call::Forward(Box::new(ForwardedAck { session, request, refused })), |reply| {
                if let Some(Reply::Forwarded(Some(response))) = reply { Ok(response) } else { Err(no_session()) }
            })
        })
    });
    forwarded.map(move |response| response.or_else(|error| messages::respond(header, Err(error), Duration::ZERO)))
}
