//! Which offloaded ledgers make up each topic, judged by the objects, and by the region's checkpoints if it has any (`logs`).
//!
//! **Invariants**
//! - I1  a planned ledger is complete: the parts of one upload hold all of its entries.
//! - I2  a topic's ledgers belong to one incarnation, and their ids and message indexes ascend.
//! - I3  an object describes only topics of the namespace in whose directory it is.

use super::journals::{DamagedObject, JournalObject};
use super::ledger::{Ledger, Stored};
use super::logs::{Found, Logs, Rest};
use crate::names::Selector;
use crate::options::OffloadRestoreOptions;
use base::{LedgerId, TopicName};
use offload::checkpoint::Image;
use offload::format::ListedSection;
use offload::{LedgerDescription, Location, Upload};
use std::collections::{BTreeMap, BTreeSet};

/// The key of an object that a region has written: `SOURCE/TENANT/NAMESPACE/UPLOAD.PART`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Key<'a> {
    /// `PREFIX/REGION`.
    pub(super) source: &'a str,
    /// [`Upload::name`].
    pub(super) upload: &'a str,
    /// `None` for the list of remaining ledgers.
    pub(super) part: Option<usize>,
}

impl<'a> Key<'a> {
    pub(super) fn parse(key: &'a str) -> Option<Self> {
        let (upload, suffix) = key.rsplit_once('.').filter(|(_, suffix)| !suffix.contains('/'))?;
        let part = suffix.parse().ok().filter(|part| format!("{part:04}") == suffix);
        let source = upload.rsplitn(4, '/').nth(3)?;
        (part.is_some() || suffix == "live").then_some(Self { source, upload, part })
    }
}

/// What an object holds.
#[derive(Debug)]
pub(super) enum Content {
    Sections(Vec<ListedSection>),
    Live(Vec<LedgerId>),
    /// The text continues "object …".
    Damaged(String),
}

#[derive(Debug, Default)]
pub(super) struct Plan {
    /// No list is empty.
    pub(super) topics: BTreeMap<TopicName, Vec<Ledger>>,
    /// For the topics that the checkpoints know.
    pub(super) rests: BTreeMap<TopicName, Rest>,
    /// `None` if the region has no checkpoints.
    pub(super) image: Option<Image>,
    /// Whether the source has written checkpoints, and so has promised a complete restore.
    pub(super) is_promised: bool,
    /// The highest counter in the id of any ledger of the source.
    pub(super) highest_counter: u64,
    /// What is left out or missing for an ordinary reason.
    pub(super) notes: Vec<String>,
    /// The notes about messages that the source had.
    pub(super) missing: Vec<String>,
    /// Some of those notes concern more than topics of the class `disk`.
    pub(super) has_unexpected_loss: bool,
    /// What is left out because it is damaged.
    pub(super) problems: Vec<String>,
}

/// The objects of one upload.
#[derive(Debug, Default)]
struct Objects {
    parts: BTreeMap<usize, Vec<ListedSection>>,
    live: Option<Vec<LedgerId>>,
}

/// Collects the objects of one region, which may be in several buckets.
#[derive(Debug, Default)]
pub(super) struct Planner {
    /// By name and bucket.
    uploads: BTreeMap<(String, String), Objects>,
    logs: Option<Logs>,
    /// What is wrong with each offloaded object that cannot be used.
    damaged: Vec<String>,
    plan: Plan,
}

impl Planner {
    pub(super) fn set_logs(&mut self, logs: Logs) {
        self.plan.is_promised = true;
        self.plan.highest_counter = self.plan.highest_counter.max(logs.highest_counter());
        self.logs = Some(logs);
    }

    /// The id of the checkpoints that are restored.
    pub(super) fn series(&self) -> Option<u64> {
        self.logs.as_ref().map(Logs::series)
    }

    pub(super) fn add_journal_object(&mut self, object: JournalObject) {
        object.rows.iter().for_each(|row| self.plan.add_ledger_id(row.ledger));
        if let Some(logs) = &mut self.logs {
            logs.add_object(object);
        }
    }

    /// `problem` continues "object …". The topics that may have had messages in it report those as missing.
    pub(super) fn add_damaged_journal_object(&mut self, key: String, problem: &str) {
        let note = format!("object {key} {problem}");
        let Some(logs) = &mut self.logs else { return self.report_missing(note) };
        logs.add_damaged_object(DamagedObject { key });
        self.note(note);
    }

    /// The journals have objects that need the checkpoints with this ID, and the store has none.
    pub(super) fn report_missing_series(&mut self, source: &str, id: u64) {
        self.plan.is_promised = true;
        self.report_missing(format!(
            "the messages in the journals of {source} are missing, because their checkpoints are not in {source}/.metadata/{id}/: \
             restore that directory from the bucket's versions, if the source was allowed to write it"
        ));
    }

    pub(super) fn note(&mut self, note: String) {
        self.plan.notes.push(note);
    }

    pub(super) fn report_missing(&mut self, note: String) {
        self.plan.report_missing(note);
    }

    pub(super) fn add(&mut self, bucket: &str, key: &str, content: Content) {
        let Some(Key { upload, part, .. }) = Key::parse(key) else { return };
        let objects = self.uploads.entry((upload.to_owned(), bucket.to_owned())).or_default();
        match (content, part) {
            (Content::Sections(sections), Some(part)) => drop(objects.parts.insert(part, sections)),
            (Content::Live(ledgers), _) => objects.live = Some(ledgers),
            (Content::Damaged(problem), Some(_)) => self.damaged.push(format!("object {key} {problem}")),
            (Content::Damaged(_) | Content::Sections(_), None) => {
                objects.live = Some(Vec::new());
                let remedy = "remove it to restore all ledgers of its upload, including deleted ones";
                self.plan.problems.push(format!("object {key} is not a list of ledgers: {remedy}"));
            }
        }
    }

    pub(super) fn finish(self, options: &OffloadRestoreOptions) -> Plan {
        let only = &options.only;
        let is_borrowed = !options.take_ownership;
        let mut uploads = Vec::from_iter(self.uploads);
        let mut plan = self.plan;
        // The checkpoints tell which ledgers those objects had, and the operator has given them up.
        let is_accepted = self.logs.is_some() && options.accept_loss;
        let damaged = if is_accepted { &mut plan.notes } else { &mut plan.problems };
        damaged.extend(self.damaged);
        let mut found = Found::new();
        let mut incomplete = BTreeSet::new();
        // A later upload of a ledger has a higher id, and replaces an interrupted or damaged one.
        uploads.sort_by(|((a, _), _), ((b, _), _)| a.rsplit('/').next().cmp(&b.rsplit('/').next()));
        for ((name, bucket), objects) in uploads {
            for (description, location) in objects.ledgers(&bucket, &name, is_borrowed) {
                plan.add_ledger_id(description.ledger);
                let Some(topic) = topic_of(&description, &name) else {
                    let topic = &description.topic.name;
                    plan.problems.push(format!("upload {name} describes '{topic}', which does not belong there")); // I3
                    continue;
                };
                if topic.is_coordinator() || !(only.is_empty() || only.iter().any(|part| part.covers(&topic))) {
                    continue;
                }
                if self.logs.as_ref().is_some_and(|logs| logs.is_deleted(&topic, &description)) {
                    continue;
                }
                let id = description.ledger;
                match location.map(Stored::Offloaded) {
                    Some(stored) => drop(found.entry(topic).or_default().insert(id, Ledger::new(description, stored))),
                    None => drop(incomplete.insert((topic, id))),
                }
            }
        }
        if let Some(logs) = self.logs {
            plan.add_checkpoints(logs, &mut found, is_borrowed);
        }
        for (topic, id) in incomplete {
            if !found.get(&topic).is_some_and(|ledgers| ledgers.contains_key(&id)) {
                let note = format!("{topic}: ledger {id} is skipped, because a part of it is missing");
                plan.report_missing_of(Some(&topic), note);
            }
        }
        for (topic, ledgers) in found {
            plan.add_topic(topic, ledgers.into_values().collect());
        }
        plan.settle_partitions();
        plan.topics.retain(|_, ledgers| {
            let first = ledgers.iter().position(|one| Some(one.description.closed_ms) >= options.since);
            first.map(|first| ledgers.drain(..first)).is_some()
        });
        plan.rests.retain(|topic, rest| rest.is_empty || plan.topics.contains_key(topic));
        plan.report_lost_values();
        plan
    }
}

impl Objects {
    /// The ledgers that were not deleted, with a location if they are complete (I1).
    fn ledgers(self, bucket: &str, name: &str, is_borrowed: bool) -> Vec<(LedgerDescription, Option<Location>)> {
        let mut ledgers = BTreeMap::new();
        for (part, sections) in self.parts {
            for ListedSection { description, extent } in sections {
                ledgers.entry(description.ledger).or_insert((description, Vec::new())).1.push((part, extent));
            }
        }
        ledgers.retain(|id, _| self.live.as_ref().is_none_or(|live| live.contains(id)));
        let locate = |(description, found): (LedgerDescription, Vec<(usize, offload::Extent)>)| {
            let end = found.iter().enumerate().try_fold(0_u64, |next, (index, (part, extent))| {
                next.checked_add(extent.entries).filter(|_| (*part, extent.first_entry) == (index, next))
            });
            let parts = u32::try_from(found.len()).ok().filter(|_| end == Some(description.entries));
            let location = parts.filter(|_| description.entries > 0).map(|parts| Location {
                ledger: description.ledger,
                upload: Upload { bucket: bucket.to_owned(), name: name.to_owned(), parts },
                extents: found.into_iter().map(|(_, extent)| extent).collect(),
                is_borrowed,
            });
            (description, location)
        };
        ledgers.into_values().map(locate).collect()
    }
}

fn topic_of(description: &LedgerDescription, upload: &str) -> Option<TopicName> {
    let topic = TopicName::parse(&description.topic.name).ok().filter(TopicName::is_persistent)?;
    let (directory, _) = upload.rsplit_once('/')?;
    format!("{directory}/").ends_with(&Selector::Topic(topic.clone()).directory()).then_some(topic)
}

impl Plan {
    fn report_missing(&mut self, note: String) {
        self.report_missing_of(None, note);
    }

    fn report_missing_of(&mut self, topic: Option<&TopicName>, note: String) {
        let is_on_disks = topic.and_then(|topic| self.rests.get(topic)).is_some_and(|rest| rest.is_on_disks);
        self.has_unexpected_loss |= !is_on_disks;
        self.notes.push(note.clone());
        self.missing.push(note);
    }

    fn add_ledger_id(&mut self, ledger: LedgerId) {
        self.highest_counter = self.highest_counter.max(ledger.counter());
    }

    fn add_checkpoints(&mut self, mut logs: Logs, found: &mut Found, is_borrowed: bool) {
        let mut missing = Vec::new();
        self.rests = logs.complete(found, is_borrowed, &mut missing);
        missing.into_iter().for_each(|(topic, note)| self.report_missing_of(topic.as_ref(), note));
        let stale: Vec<_> =
            self.rests.iter().filter(|(_, rest)| rest.has_stale_state).map(|(topic, _)| topic).collect();
        if let Some(first) = stale.first() {
            self.notes.push(format!(
                "topics have not saved their subscriptions since they were last loaded ({}), such as {first}: check that \
                 those exist",
                stale.len()
            ));
        }
        for topic in logs.unreadable() {
            self.problems.push(format!(
                "{topic}: its record in the checkpoints cannot be read, so only its offloaded ledgers are restored: use the \
                 source's version or a later one"
            ));
        }
        self.image = Some(logs.into_image());
    }

    /// Only the compacted log had the values of a topic's deleted ledgers, and only the checkpoints know it.
    fn report_lost_values(&mut self) {
        let has_lost = |ledgers: &[Ledger]| {
            ledgers.iter().any(|one| one.description.topic.compacted)
                && ledgers.first().is_some_and(|first| first.description.first_index != Some(0))
        };
        let unknown = self.topics.iter().filter(|(name, _)| !self.rests.contains_key(*name));
        let topics: Vec<_> = unknown.filter(|(_, ledgers)| has_lost(ledgers)).map(|(name, _)| name.clone()).collect();
        for topic in topics {
            self.report_missing(format!(
                "{topic} is compacted, and lacks the keys that were last written before its first ledger: restore it from \
                 a backup instead"
            ));
        }
    }

    /// Keeps the newest incarnation, and checks its chain (I2).
    fn add_topic(&mut self, topic: TopicName, mut ledgers: Vec<Ledger>) {
        let all = ledgers.len();
        let newest = ledgers.iter().map(|one| one.description.topic.created_ms).max();
        ledgers.retain(|one| Some(one.description.topic.created_ms) == newest);
        if ledgers.len() < all {
            let skipped = all - ledgers.len();
            self.notes.push(format!("{topic}: skipping the ledgers of a deleted topic of this name ({skipped})"));
        }
        for at in 1..ledgers.len() {
            let LedgerDescription { previous, previous_entries, .. } = ledgers[at].description;
            let before = &mut ledgers[at - 1];
            if let Some(kept) = previous_entries.filter(|_| previous == Some(before.description.ledger)) {
                before.hide_cut_entries(kept);
            }
        }
        for pair in ledgers.windows(2) {
            let before = &pair[0].description;
            let after = &pair[1].description;
            let first = before.ledger;
            let second = after.ledger;
            if before.first_index.zip(after.first_index).is_some_and(|(before, after)| after <= before) {
                return self.problems.push(format!(
                    "{topic}: ledgers {first} and {second} overlap, so two regions of one name have written it: move the \
                     objects of one of them, such as {}, out of the directory",
                    pair[1].location().map_or_else(|| "its journals".to_owned(), |location| location.upload.key(0))
                ));
            }
            if after.previous.is_some_and(|previous| previous > first) {
                let note = format!("{topic}: gap between ledgers {first} and {second}; its messages are missing");
                self.report_missing_of(Some(&topic), note);
            }
        }
        self.topics.insert(topic, ledgers);
    }

    /// The newest ledger under a name tells how many partitions it has. Logs that do not fit belong to a deleted topic.
    fn settle_partitions(&mut self) {
        let mut newest = BTreeMap::<TopicName, (u64, u32)>::new();
        for (topic, ledgers) in &self.topics {
            let own = ledgers.iter().map(|one| (one.description.closed_ms, one.description.topic.partitions)).max();
            // A name like a partition's without a partitioned topic is a topic of its own.
            if let Some(own) = own.filter(|(_, partitions)| topic.partition().is_some() == (*partitions > 0)) {
                newest.entry(topic.partitioned()).and_modify(|known| *known = own.max(*known)).or_insert(own);
            }
        }
        self.topics.retain(|topic, ledgers| {
            let partitions = newest.get(&topic.partitioned()).map_or(0, |(_, partitions)| *partitions);
            let is_separate = partitions == 0 && ledgers.iter().all(|one| one.description.topic.partitions == 0);
            let fits = is_separate || topic.partition().is_some_and(|index| index < partitions);
            ledgers.iter_mut().for_each(|one| one.description.topic.partitions = partitions);
            if !fits {
                self.notes.push(format!("{topic} is skipped: it was created again with other partitions"));
            }
            fits
        });
    }
}

#[cfg(test)]
mod tests;
