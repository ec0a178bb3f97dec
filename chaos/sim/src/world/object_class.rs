//! The storage class `object`: an operator's changes of the class, and where messages are stored.
//!
//! **Out of scope**  The store (`objects`), the rules (`check::journals`).

use super::World;
use crate::check::journals::JournalChecker;
use crate::check::offload::logs;
use crate::history::scale::Path;
use crate::host::{Host, ShardRef};
use crate::options::{NAMESPACE, ObjectClass};
use crate::region::Region;
use admin::Method;
use offload::JournalRequest;
use std::collections::BTreeSet;
use tenancy::{StorageClass, keys};

/// The request may fail like any other.
pub(super) fn change(world: &mut World, region: usize, class: StorageClass) {
    world.trace.record(world.now, format_args!("region {region} gets the class {class:?}"));
    let path = format!("/admin/v2/namespaces/{}/{}/storageClass", NAMESPACE.0, NAMESPACE.1);
    world.admin_request(region, Method::Post, path, String::new(), format!("\"{}\"", class.as_str()).into());
}

pub(super) fn record_request(world: &mut World, by: ShardRef, request: &JournalRequest) {
    let is_own = request.upload().directory().ends_with(&format!("/{}/", world.hosts[by.host].node.0));
    world.history.scale.reached.extend(match request {
        JournalRequest::Flush(_) => Some(Path::JournalFlushed),
        JournalRequest::Merge(_) if !is_own => Some(Path::AbsentJournalMerged),
        JournalRequest::Merge(merge) if merge.level > 0 => Some(Path::LevelMerged),
        JournalRequest::Read { .. } if !is_own => Some(Path::OtherJournalRead),
        JournalRequest::Merge(_) | JournalRequest::Read { .. } | JournalRequest::Load(_) => None,
    });
}

/// J4, for the metadata.
pub(super) fn ledger_outside_journals(
    class: ObjectClass,
    region: &Region,
    checker: &JournalChecker,
    reached: &mut BTreeSet<Path>,
) -> Option<String> {
    let prefix = format!("{}{}/{}/", keys::MANAGED_LEDGERS, NAMESPACE.0, NAMESPACE.1);
    // The state of services and coordinators stays on the disks.
    let has_class = |log: &str| log.starts_with(&prefix) && !log.contains("/__transaction_");
    logs(region.metadata()).filter(|(log, ..)| has_class(log)).find_map(|(log, record, chain)| {
        let mut ledgers = chain.iter().copied().chain(record.attached_ledgers().map(|ledger| ledger.id));
        let on_disks = ledgers.find(|ledger| !checker.has_seen(*ledger) && region.has_key(&ledger.key()))?;
        reached.extend(chain.iter().any(|ledger| checker.has_seen(*ledger)).then_some(Path::ClassChanged));
        (class.changes == 0).then(|| format!("J4: ledger {on_disks} of {log} is on disks"))
    })
}

/// J4, for the disks.
pub(super) fn journal_ledger_on_disk(hosts: &[Host], checker: &JournalChecker) -> Option<String> {
    hosts.iter().find_map(|host| {
        let stored = host.process.as_ref()?.shards[0].node.bookie().ledgers();
        let ledger = stored.into_iter().find(|ledger| checker.has_seen(*ledger))?;
        Some(format!("J4: node {} has ledger {ledger} of a journal on its disk", host.node))
    })
}
