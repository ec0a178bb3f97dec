//! Cross-region comparison of the acknowledgements of a topic's replicated subscriptions.
//!
//! A region exports its acknowledgements as claims of [`CLAIM_PIECES`] items each, in the ack replication format. Given another
//! region's claim, it reports which of those entries exist here and are unacknowledged.
//!
//! **Out of scope**  The comparison (`parity::AckCheck`), the ack sets (`cursors`), authorization (`admin`).

use crate::TopicEnv;
use crate::call::reply::{fail, reply};
use crate::data_path::DataPath;
use api::admin_command::{AdminReply, FailureKind};
use api::io::AdminId;
use base::{Position, SubscriptionName};
use link::cursors::{AckDiff, AckSync, CursorView};
use parity::{AckCheckRequest, AckCheckResponse, HexBytes, MissingAcks};
use subscription::env::SubId;

/// Ack ranges and batch bitset words per claim. A claim is sent back in a request, whose size is limited.
const CLAIM_PIECES: usize = 16_384;

pub(crate) fn admin_ack_check(id: AdminId, request: &AckCheckRequest, path: &DataPath, env: &mut TopicEnv<'_>) {
    if path.log.copy_role().is_some() {
        return match super::copy_ack_check::respond(request, path) {
            Ok(response) => reply(env.out, id, AdminReply::Acked(Box::new(response))),
            Err(error) => fail(env.out, id, FailureKind::Precondition, format!("the claim cannot be decoded: {error}")),
        };
    }
    let Some(name) = &request.subscription else {
        let subscriptions = path.replication.replicated.replicated_names(&path.subs);
        return reply(
            env.out,
            id,
            AdminReply::Acked(Box::new(AckCheckResponse { subscriptions, ..AckCheckResponse::default() })),
        );
    };
    let sub = SubscriptionName::parse(name).ok().and_then(|name| path.subs.by_name.get(&name).copied());
    let sub = sub.filter(|id| path.replication.replicated.is_replicated(*id));
    let response = match (sub, &request.claim) {
        (None, None) => AckCheckResponse::default(),
        (None, Some(_)) => AckCheckResponse { lacks: Some(MissingAcks::Subscription), ..AckCheckResponse::default() },
        (Some(sub), None) => ack_claims(sub, name, request.page, path),
        (Some(sub), Some(claim)) => match AckSync::decode(&claim.0) {
            Ok(sync) => AckCheckResponse { lacks: Some(missing_acks(sub, &sync, path)), ..AckCheckResponse::default() },
            Err(error) => {
                let reason = format!("the claim cannot be decoded by this version: {error}");
                return fail(env.out, id, FailureKind::Precondition, reason);
            }
        },
    };
    reply(env.out, id, AdminReply::Acked(Box::new(response)));
}

fn ack_claims(sub: SubId, name: &str, page: Option<Position>, path: &DataPath) -> AckCheckResponse {
    let DataPath { log, subs, replication, .. } = path;
    let end = page.and_then(|from| {
        replication.replicated.inspect_replica(sub, log, subs, |_, view| view.page_end(from, CLAIM_PIECES))
    });
    let next_page = end.filter(|end| *end < Position::LATEST);
    let page = page.unwrap_or(Position::EARLIEST)..next_page.unwrap_or(Position::LATEST);
    let whole =
        replication.replicated.inspect_replica(sub, log, subs, |replica, view| replica.full_state(name, page, view));
    let Some(mut rest) = whole else { return AckCheckResponse::default() };
    let mut claims = Vec::new();
    loop {
        let acked = rest.acked.take_chunk(CLAIM_PIECES);
        claims.push(HexBytes(AckSync { acked, ..rest.clone() }.encode()));
        if rest.acked.is_empty() {
            break;
        }
    }
    let regions = log.settings().remote_regions.iter();
    let is_synced = |region: &&base::RegionName| {
        replication.replicated.inspect_replica(sub, log, subs, |replica, _| replica.is_streaming_to(region))
            == Some(true)
    };
    AckCheckResponse {
        claims,
        next_page,
        told: regions.filter(is_synced).cloned().collect(),
        ..AckCheckResponse::default()
    }
}

fn missing_acks(sub: SubId, sync: &AckSync, path: &DataPath) -> MissingAcks {
    let DataPath { log, subs, replication, .. } = path;
    match replication.replicated.inspect_replica(sub, log, subs, |replica, view| replica.diff(sync, view)) {
        None => MissingAcks::Subscription,
        Some(AckDiff::DifferentEpoch) => MissingAcks::Seek,
        Some(AckDiff::Entries { count: 0, .. }) => MissingAcks::Nothing,
        Some(AckDiff::Entries { count, first }) => {
            let name = first.and_then(|first| log.state().origin_index.origin_of(first));
            MissingAcks::Entries { count, first: name.map(|name| (name.ledger.region(), name)) }
        }
    }
}
