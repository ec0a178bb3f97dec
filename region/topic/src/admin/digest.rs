//! Digests of a topic's log, for comparing regions.
//!
//! Each request reads one page of the log and computes its digests (`parity`). The next request continues where the page ended.
//!
//! **Invariants**
//! - I1  a page has at most [`PAGE_ENTRIES`] entries and about [`PAGE_BYTES`], which delays publishers by a few milliseconds.
//! - I2  all topics of this node together are read at no more than [`context::limits::DIGEST_BYTES_PER_SECOND`]; an earlier request
//!   only gets the time to wait.
//!
//! **Out of scope**  The comparison (`parity::Check`), authorization (`admin`).

use crate::TopicEnv;
use crate::admin::{Admin, EntryQuery};
use crate::call::reply::{fail, reply};
use crate::log::TopicLog;
use crate::log::requests::Requester;
use crate::replication::copy::restricted;
use crate::replication::links::values;
use api::admin_command::{AdminReply, FailureKind};
use api::io::AdminId;
use base::{EntryId, Position};
use managed::{Entry, Read};
use parity::{Digest, DigestPage, DigestRequest, DigestRules};
use std::collections::BTreeMap;

const PAGE_ENTRIES: u32 = 1_000;
const PAGE_BYTES: u64 = 1 << 20;
/// Per-entry overhead charged to the rate limit.
const ENTRY_BYTES: u64 = 256;
/// How long the requester waits while the log is busy, in milliseconds.
const BUSY_MS: u64 = 100;

impl Admin {
    pub(crate) fn admin_digest(
        &mut self,
        id: AdminId,
        request: Box<DigestRequest>,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let unknown = request.among.iter().find(|region| env.core.region_number(region).is_none());
        if let Some(region) = unknown {
            let reason =
                format!("region {region} has no number here: connect it with `meridian geo connect`, or leave it out");
            return fail(env.out, id, FailureKind::Precondition, reason);
        }
        let rest_ms = env.limits.reserve_digest(env.now.mono, PAGE_BYTES); // I2
        if rest_ms > 0 {
            return respond_throttled(id, *request, rest_ms, log, env);
        }
        // Ledgers before a freed one are left out, like trimmed ones: the comparison needs a log without gaps.
        let complete_from = log.chain().next(complete_after(log));
        let from = request.from.map_or(complete_from, |from| from.max(complete_from));
        // I1
        match log.read(Requester::Admin, env.now, from, PAGE_ENTRIES, PAGE_BYTES) {
            Read::Ready(entries) => respond_digest(id, *request, &entries, log, env),
            Read::AtTail => respond_digest(id, *request, &[], log, env),
            Read::Pending(read) => {
                self.pending.or_default().entry_queries.insert(read, (id, EntryQuery::Digest(request)));
            }
            Read::Busy => respond_throttled(id, *request, BUSY_MS, log, env),
        }
    }
}

pub(super) fn respond_digest(
    id: AdminId,
    request: DigestRequest,
    entries: &[Entry],
    log: &TopicLog,
    env: &mut TopicEnv<'_>,
) {
    let bytes: u64 = entries.iter().map(|entry| entry.data.len() as u64 + ENTRY_BYTES).sum();
    env.limits.correct_digest(PAGE_BYTES, bytes);
    let stable = compared_end(log);
    let entries = &entries[..entries.partition_point(|entry| entry.position <= stable)];
    let mut page = empty_page(&request, log, env);
    let rules = DigestRules {
        own: page.region,
        among: page.numbers.clone(),
        block_entries: request.block_entries,
        only: request.only,
        copied_from: log.copy_role().map(|role| role.primary),
        common_end: log.common_end(),
    };
    let mut digest = Digest::resume(request.open);
    let committed = entries.iter().filter(|entry| rules.copied_from.is_some() || !log.is_aborted_everywhere(entry));
    for Entry { position, data } in committed {
        let is_restricted = rules.copied_from.is_some() && restricted::names_regions(log.name(), data);
        let placeholder = is_restricted.then(|| entry::placeholder::of(data));
        digest.add_entry(*position, placeholder.as_ref().unwrap_or(data), &rules);
    }
    digest.finish(&mut page);
    let last = entries.last().map(|entry| entry.position);
    page.next = last.map(Position::next).or(request.from);
    page.is_end = last.is_none_or(|last| last >= stable);
    reply(env.out, id, AdminReply::Digest(Box::new(page)));
}

fn respond_throttled(id: AdminId, request: DigestRequest, rest_ms: u64, log: &TopicLog, env: &mut TopicEnv<'_>) {
    let page = DigestPage { open: request.open.clone(), next: request.from, rest_ms, ..empty_page(&request, log, env) };
    reply(env.out, id, AdminReply::Digest(Box::new(page)));
}

/// A new exact copy has never got what its primary had removed.
fn complete_after(log: &TopicLog) -> Position {
    let of_primary = log.primary_view().map_or(Position::EARLIEST, |view| view.state.dropped);
    log.chain().dropped_up_to().max(of_primary)
}

/// Exact copies also have the entries of open transactions.
fn compared_end(log: &TopicLog) -> Position {
    if log.copy_role().is_some() { log.chain().last_confirmed() } else { log.ended_position() }
}

/// A response without digests.
fn empty_page(request: &DigestRequest, log: &TopicLog, env: &TopicEnv<'_>) -> DigestPage {
    let number = |region: &base::RegionName| Some((region.clone(), env.core.region_number(region)?));
    let numbers: BTreeMap<_, _> = request.among.iter().filter_map(number).collect();
    let trimmed = Some(complete_after(log)).filter(|trimmed| *trimmed > Position::EARLIEST);
    let end = Some(compared_end(log)).filter(|end| end.entry > EntryId::NONE);
    let compacted = log.compacted().summary().map_or(0, |summary| summary.messages);
    let lacking_compacted = values::lacking_regions(log).filter(|region| request.among.contains(region)).collect();
    let region = env.core.options.region;
    DigestPage { numbers, region, compacted, lacking_compacted, trimmed, end, ..DigestPage::default() }
}
