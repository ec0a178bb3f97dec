//! Like `ack_check`, for standbys that are exact copies. Only the primary makes claims, and those name positions as they are.

use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::replication::links::OutLink;
use base::{LedgerId, Position};
use managed::{Cursor, CursorId};
use parity::{AckCheckRequest, AckCheckResponse, HexBytes, MissingAcks};
use serde::{Deserialize, Serialize};

/// Ranges per claim. A claim is sent back in a request, whose size is limited.
const CLAIM_RANGES: usize = 2_048;

#[derive(Serialize, Deserialize)]
struct Claim {
    mark_delete: Position,
    /// The ledger, and the first and the last entry.
    ranges: Vec<(LedgerId, i64, i64)>,
}

/// # Errors
/// The claim cannot be decoded.
pub(super) fn respond(request: &AckCheckRequest, path: &DataPath) -> Result<AckCheckResponse, serde_json::Error> {
    let log = &path.log;
    let mut copied = log.ledger().cursors().shared_from(CursorId(0)).map(|(_, cursor)| cursor);
    let mut response = AckCheckResponse::default();
    let Some(name) = &request.subscription else {
        response.subscriptions = copied.map(|cursor| cursor.name().to_owned()).collect();
        return Ok(response);
    };
    match (copied.find(|cursor| cursor.name() == name), &request.claim) {
        (None, Some(_)) => response.lacks = Some(MissingAcks::Subscription),
        (Some(cursor), Some(claim)) => response.lacks = Some(missing(&serde_json::from_slice(&claim.0)?, cursor, log)),
        (Some(cursor), None) if log.is_copy_primary() => {
            let from = request.page.unwrap_or(Position::EARLIEST);
            let end = cursor.page_end(from, CLAIM_RANGES);
            let claim = Claim { mark_delete: cursor.mark_delete(), ranges: cursor.acked_within(from..end).collect() };
            response.claims.push(HexBytes(serde_json::to_vec(&claim)?));
            let is_streaming =
                |link: &OutLink| link.sender.as_ref().is_some_and(|sender| sender.streaming_link().is_some());
            let links = path.replication.links.out.iter().filter(|(_, link)| is_streaming(link));
            response.told = links.map(|(region, _)| region.clone()).collect();
            response.next_page = Some(end).filter(|end| *end < Position::LATEST);
        }
        (_, None) => (),
    }
    Ok(response)
}

/// The count is an upper bound.
fn missing(claim: &Claim, cursor: &Cursor, log: &TopicLog) -> MissingAcks {
    let chain = log.chain();
    let individual =
        claim.ranges.iter().map(|&(ledger, first, last)| (Position::new(ledger, first), Position::new(ledger, last)));
    let mut count = 0;
    let mut first_missing = None;
    for (first, last) in [(cursor.mark_delete().next(), claim.mark_delete)].into_iter().chain(individual) {
        let acked = cursor.acked_through(first).unwrap_or_else(|| first.previous()).max(cursor.mark_delete());
        let lacking = chain.entries_after(acked).saturating_sub(chain.entries_after(last));
        if lacking > 0 {
            count += lacking;
            first_missing.get_or_insert_with(|| chain.next(acked));
        }
    }
    match first_missing {
        Some(first) => MissingAcks::Entries { count, first: Some((first.ledger.region(), first)) },
        None => MissingAcks::Nothing,
    }
}
