//! Detects a copy of the region's data directories that uses the same objects, such as a clone for a drill or a restored snapshot.
//!
//! Each round reads the [`OwnerStamp`] from the metadata and from the store, and then raises it in that order. So the store is never
//! ahead of the metadata, whatever crashes or arrives late, unless other metadata has raised it. The region that finds it ahead
//! cannot know which of the two is the original. It writes [`StampValue::Conflict`], which suspends both until an operator deletes
//! the object.

use super::requests::{Requester, Requests, Txn};
use base::Mono;
use meta_api::{Compare, MetaRequest, MetaResponse};
use offload::{Destination, OwnerStamp, StampValue, StoreRequest, StoreResponse, StoreResult, keys};
use std::time::Duration;

/// A copy that is younger than this can delete objects until the round after the original's next one.
const INTERVAL: Duration = Duration::from_secs(60);
const INTERVAL_UNCONFIRMED: Duration = Duration::from_secs(2);
/// How long the stamp is unreadable before that raises an alarm.
const ALARM_AFTER: Duration = Duration::from_secs(30);
/// How long the stamp is unreadable in a directory that is no longer configured, before a new one replaces it.
const REPLACE_AFTER: Duration = Duration::from_secs(900);

#[derive(Debug, Default)]
pub(super) struct Ownership {
    is_confirmed: bool,
    due: Mono,
    unreadable_since: Option<Mono>,
    step: Option<Step>,
}

/// The request that a round is waiting for.
#[derive(Debug)]
enum Step {
    ReadRecord {
        configured: Destination,
    },
    ReadObject {
        configured: Destination,
        stamp: OwnerStamp,
        version: u64,
    },
    /// The object is ahead. That is a conflict only if no other node has changed the record meanwhile.
    CheckRecord {
        stamp: OwnerStamp,
        is_marked: bool,
    },
    /// With the objects to write afterwards, last first.
    WriteRecord(Vec<OwnerStamp>),
    WriteObject(Vec<OwnerStamp>),
}

impl Ownership {
    pub(super) fn is_confirmed(&self) -> bool {
        self.is_confirmed
    }

    /// Called when leadership changes.
    pub(super) fn reset(&mut self) {
        *self = Self { step: self.step.take(), ..Self::default() };
    }

    pub(super) fn due(&self) -> Option<Mono> {
        self.step.is_none().then_some(self.due)
    }

    pub(super) fn poll(&mut self, configured: &Destination, requests: &mut Requests) {
        if self.due().is_some_and(|due| due <= requests.now.mono) {
            requests.send_meta(Requester::Ownership, MetaRequest::Get { key: keys::OWNER.to_owned() });
            self.step = Some(Step::ReadRecord { configured: configured.clone() });
        }
    }

    pub(super) fn handle_meta(&mut self, response: MetaResponse, requests: &mut Requests) {
        self.step = match (self.step.take(), response) {
            (Some(Step::ReadRecord { configured }), MetaResponse::Value(None)) => {
                self.is_confirmed = true;
                let Destination { bucket, directory } = configured;
                let now_ms = requests.now.wall_ms;
                let stamp = OwnerStamp { bucket, directory, id: now_ms, value: StampValue::Count(now_ms) };
                // No copy can be behind the first value, so it needs no object.
                Some(write_record(Compare::Absent { key: keys::OWNER.to_owned() }, &stamp, Vec::new(), requests))
            }
            (Some(Step::ReadRecord { configured }), MetaResponse::Value(Some(stored))) => {
                requests.decode::<OwnerStamp>(keys::OWNER, &stored.value).map(|stamp| {
                    requests.send_store(keys::OWNER, StoreRequest::ReadStamp(stamp.clone()));
                    Step::ReadObject { configured, stamp, version: stored.version }
                })
            }
            (Some(Step::CheckRecord { stamp, is_marked }), MetaResponse::Committed { .. }) => {
                requests.alarm(stamp.describe_conflict());
                let mark = (!is_marked).then_some(OwnerStamp { value: StampValue::Conflict, ..stamp });
                write_object(Vec::from_iter(mark), requests)
            }
            (Some(Step::WriteRecord(objects)), MetaResponse::Committed { .. }) => write_object(objects, requests),
            _ => None,
        };
        self.schedule(requests.now.mono);
    }

    pub(super) fn handle_store(&mut self, result: StoreResult, requests: &mut Requests) {
        self.step = match self.step.take() {
            Some(Step::ReadObject { configured, stamp, version }) => {
                self.compare(configured, stamp, version, result, requests)
            }
            // The next round makes up for a failed write.
            Some(Step::WriteObject(objects)) => write_object(objects, requests),
            _ => None,
        };
        self.schedule(requests.now.mono);
    }

    fn compare(
        &mut self,
        configured: Destination,
        stamp: OwnerStamp,
        version: u64,
        result: StoreResult,
        requests: &mut Requests,
    ) -> Option<Step> {
        let now = requests.now;
        let unchanged = Compare::Version { key: keys::OWNER.to_owned(), version };
        let has_moved = configured.bucket != stamp.bucket || configured.directory != stamp.directory;
        if let Err(error) = &result {
            let failing = now.mono.since(*self.unreadable_since.get_or_insert(now.mono));
            if !self.is_confirmed && failing >= ALARM_AFTER {
                requests.alarm(format!(
                    "offloaded objects are not deleted until the region's owner stamp can be read: {error}"
                ));
            }
            if !has_moved || failing < REPLACE_AFTER {
                return None;
            }
        }
        self.unreadable_since = None;
        if let Ok(StoreResponse::Stamp(Some(stored))) = result
            && stored > stamp.value
        {
            self.is_confirmed = false;
            requests.commit(Requester::Ownership, Txn { compare: vec![unchanged], writes: Vec::new() });
            return Some(Step::CheckRecord { stamp, is_marked: stored == StampValue::Conflict });
        }
        self.is_confirmed = true;
        // It follows the clock, so that a copy does not get ahead by doing more rounds.
        let value = stamp.value.raised(now.wall_ms);
        let raised = OwnerStamp { bucket: configured.bucket, directory: configured.directory, id: stamp.id, value };
        // Older copies read the former object.
        let former = has_moved.then_some(OwnerStamp { value, ..stamp });
        Some(write_record(unchanged, &raised, former.into_iter().chain([raised.clone()]).collect(), requests))
    }

    fn schedule(&mut self, now: Mono) {
        self.due = now + if self.is_confirmed { INTERVAL } else { INTERVAL_UNCONFIRMED };
    }
}

fn write_record(condition: Compare, stamp: &OwnerStamp, objects: Vec<OwnerStamp>, requests: &mut Requests) -> Step {
    let mut txn = Txn { compare: vec![condition], writes: Vec::new() };
    txn.put(keys::OWNER.to_owned(), stamp);
    requests.commit(Requester::Ownership, txn);
    Step::WriteRecord(objects)
}

fn write_object(mut objects: Vec<OwnerStamp>, requests: &mut Requests) -> Option<Step> {
    requests.send_store(keys::OWNER, StoreRequest::WriteStamp(objects.pop()?));
    Some(Step::WriteObject(objects))
}
