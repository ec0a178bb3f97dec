//! The subjects and settings that result from a list of records.

use crate::registry::error::{Code, Error};
use crate::registry::format::{Parsed, Source};
use crate::registry::inventory::Inventory;
use crate::registry::record::{Definition, Object, Record, Reference, Setting, StoredRecord, Version};
use crate::registry::subjects::{Key, Subjects};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

/// Direct and indirect references of one schema.
pub(crate) const IMPORTS_MAX: usize = 100;
const IMPORT_BYTES_MAX: usize = 1 << 20;
/// Clients store ids and versions as signed 32-bit integers.
const ID_MAX: u32 = i32::MAX.unsigned_abs();

/// The number of a record that a request has appended.
const UNSTORED: u64 = u64::MAX;
/// Roughly what a replayed record takes besides its bytes.
const RECORD_OVERHEAD_BYTES: usize = 1024;

type SettingKey = (Setting, String);

/// One change of the state.
#[derive(Debug)]
enum Change {
    Insert(Box<Version>),
    /// A subject and an id.
    Remove(String, u32),
    /// With the number of its record.
    Set(SettingKey, Option<(u64, Object)>),
}

/// The state of a namespace's registry, which a server keeps between requests.
#[derive(Debug, Default)]
pub(crate) struct Registry {
    pub(crate) subjects: Subjects,
    /// Each with the number of its record.
    pub(crate) settings: BTreeMap<SettingKey, (u64, Object)>,
    pub(crate) inventory: Inventory,
    /// The records of this request.
    pub(crate) appended: Vec<Bytes>,
    /// The inverse of each change of this request.
    undo: Vec<Change>,
    /// What the topic's policy implies for the request's subject, if nothing is configured.
    pub(crate) topic_defaults: BTreeMap<&'static str, &'static str>,
}

impl Registry {
    /// The number of the last record that it has replayed.
    pub(crate) fn last_record(&self) -> Option<u64> {
        self.inventory.last()
    }

    /// Roughly its memory.
    pub(crate) fn bytes(&self) -> usize {
        self.inventory.bytes + (1 + self.inventory.len()) * RECORD_OVERHEAD_BYTES
    }

    /// How many versions all its requests have replayed or examined.
    #[cfg(test)]
    pub(crate) fn work(&self) -> u64 {
        self.subjects.work.get()
    }

    pub(crate) fn clear(&mut self) {
        std::mem::take(self).subjects.work.swap(&self.subjects.work);
    }

    pub(crate) fn replay(&mut self, stored: &StoredRecord) {
        self.inventory.add(stored);
        match Record::decode(&stored.bytes) {
            Some(record) => self.apply(stored.number, record),
            // It is in a format of a later release.
            None => self.inventory.hold(stored.number),
        }
        self.undo.clear();
    }

    pub(crate) fn append(&mut self, record: Record) {
        self.appended.push(record.encode().into());
        self.apply(UNSTORED, record);
    }

    /// Undoes the request's changes, and returns its records. They take effect when they have been stored and replayed.
    pub(crate) fn roll_back(&mut self) -> Vec<Bytes> {
        for change in std::mem::take(&mut self.undo).into_iter().rev() {
            self.change(change);
        }
        self.undo.clear();
        self.topic_defaults.clear();
        std::mem::take(&mut self.appended)
    }

    fn apply(&mut self, number: u64, record: Record) {
        match record {
            Record::Version(version) if self.find(&version.subject, version.id).is_some_and(|old| !old.deleted) => {}
            Record::Version(version) => {
                self.change(Change::Remove(version.subject.clone(), version.id));
                self.change(Change::Insert(Box::new(Version { records: vec![number], ..*version })));
            }
            Record::Delete { subject, ids, permanent } => {
                for id in ids {
                    let kept = self.find(&subject, id).filter(|_| !permanent).cloned();
                    self.change(Change::Remove(subject.clone(), id));
                    if let Some(mut version) = kept {
                        version.deleted = true;
                        version.records.push(number);
                        self.change(Change::Insert(Box::new(version)));
                    }
                }
            }
            Record::Set { setting, subject, values } => {
                self.change(Change::Set((setting, subject), (!values.is_empty()).then_some((number, values))));
            }
        }
    }

    fn change(&mut self, change: Change) {
        match change {
            Change::Insert(version) => {
                version.records.iter().for_each(|number| self.inventory.hold(*number));
                self.undo.push(Change::Remove(version.subject.clone(), version.id));
                self.subjects.insert(*version);
            }
            Change::Remove(subject, id) => {
                let Some(version) = self.subjects.take(&subject, id) else { return };
                version.records.iter().for_each(|number| self.inventory.release(*number));
                self.undo.push(Change::Insert(Box::new(version)));
            }
            Change::Set(key, new) => {
                let old = self.settings.remove(&key);
                old.iter().for_each(|(number, _)| self.inventory.release(*number));
                new.iter().for_each(|(number, _)| self.inventory.hold(*number));
                self.settings.extend(new.map(|new| (key.clone(), new)));
                self.undo.push(Change::Set(key, old));
            }
        }
    }

    pub(crate) fn setting(&self, setting: Setting, subject: &str) -> Option<&Object> {
        self.settings.get(&(setting, subject.to_owned())).map(|(_, values)| values)
    }

    /// By subject and version.
    pub(crate) fn all(&self, with_deleted: bool) -> impl Iterator<Item = &Version> {
        self.subjects.all().filter(move |version| with_deleted || !version.deleted)
    }

    /// Oldest first.
    pub(crate) fn versions<'a>(
        &'a self,
        subject: &str,
        with_deleted: bool,
    ) -> impl DoubleEndedIterator<Item = &'a Version> + use<'a> {
        self.subjects.of(subject).filter(move |version| with_deleted || !version.deleted)
    }

    /// The newest version that is not deleted.
    pub(crate) fn latest(&self, subject: &str) -> Option<&Version> {
        self.versions(subject, false).next_back()
    }

    /// The newest version of a subject that must have one.
    pub(crate) fn require_subject(&self, subject: &str, with_deleted: bool) -> Result<&Version, Error> {
        let latest = self.versions(subject, with_deleted).next_back();
        latest.ok_or_else(|| Code::SubjectNotFound.with(format!("Subject '{subject}' not found.")))
    }

    /// `None` selects the latest version.
    pub(crate) fn version(&self, subject: &str, number: Option<u32>, with_deleted: bool) -> Result<&Version, Error> {
        let latest = self.require_subject(subject, with_deleted)?;
        let Some(number) = number else { return Ok(latest) };
        let found = self.subjects.get(subject, number).filter(|version| with_deleted || !version.deleted);
        found.ok_or_else(|| Code::VersionNotFound.with(format!("Version {number} not found.")))
    }

    pub(crate) fn find(&self, subject: &str, id: u32) -> Option<&Version> {
        self.subjects.newest_with(subject, Key::Id(id)).next()
    }

    /// The next version of a subject. The schema keeps the id that it has elsewhere, or gets the first free one from its hash.
    pub(crate) fn next_version(&self, subject: &str, definition: Definition) -> Version {
        let known = self.subjects.with(Key::Guid(&definition.guid)).next();
        let id = known.map_or_else(|| self.free_id(&definition.guid), |version| version.id);
        let number = self.subjects.next_number(subject);
        Version { subject: subject.to_owned(), number, id, deleted: false, definition, records: Vec::new() }
    }

    fn free_id(&self, guid: &str) -> u32 {
        let hash = guid.get(..8).and_then(|digits| u32::from_str_radix(digits, 16).ok()).unwrap_or(0);
        let is_free = |id: &u32| self.subjects.with(Key::Id(*id)).next().is_none();
        (hash % ID_MAX + 1..=ID_MAX).chain(1..).find(is_free).unwrap_or(0)
    }

    /// Checks that a version with a given id gives that id no second meaning.
    pub(crate) fn check_id(&self, new: &Version) -> Result<(), Error> {
        if self.subjects.with(Key::Id(new.id)).next().is_some_and(|old| old.definition.guid != new.definition.guid) {
            let rule = format!("id {} belongs to another schema; use another namespace", new.id);
            return Err(Code::NotPermitted.with(rule));
        }
        Ok(())
    }

    /// The versions that refer to one of `ids` in `subject`.
    pub(crate) fn referrers(&self, subject: &str, ids: &BTreeSet<u32>, with_deleted: bool) -> Vec<&Version> {
        let all = ids.iter().flat_map(|id| self.subjects.with(Key::Reference(subject, *id)));
        all.filter(|version| with_deleted || !version.deleted).collect()
    }

    /// Parses a schema with all that it refers to.
    pub(crate) fn parse(&self, definition: &Definition) -> Result<Parsed, Error> {
        let mut pending: Vec<&Reference> = definition.references.iter().collect();
        let mut imports = Vec::<Source<'_>>::new();
        let mut bytes = 0;
        let mut next = 0;
        while let Some(Reference { name, subject, id }) = pending.get(next).copied() {
            next += 1;
            if imports.iter().any(|import| import.name == name) {
                continue;
            }
            let found = self
                .find(subject, *id)
                .map(|found| &found.definition)
                .filter(|found| found.format == definition.format);
            let found = found
                .ok_or_else(|| Error::invalid_schema(format!("reference '{name}' names no schema of the same type")))?;
            bytes += found.text.len();
            if imports.len() == IMPORTS_MAX || bytes > IMPORT_BYTES_MAX {
                let rule =
                    format!("a schema refers to at most {IMPORTS_MAX} others, of {IMPORT_BYTES_MAX} bytes in total");
                return Err(Code::SchemaTooLarge.with(rule));
            }
            imports.push(found.source(name));
            pending.extend(&found.references);
        }
        Parsed::new(definition.format, definition.text(), &imports).map_err(Error::invalid_schema)
    }
}
