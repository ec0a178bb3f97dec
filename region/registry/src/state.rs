//! The subjects and settings that result from a list of records.

use crate::error::{Code, Error};
use crate::format::{Parsed, Source};
use crate::record::{Definition, Object, Record, Reference, Setting, Version};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

/// Direct and indirect references of one schema.
pub(crate) const IMPORTS_MAX: usize = 100;
const IMPORT_BYTES_MAX: usize = 1 << 20;
/// Clients store ids and versions as signed 32-bit integers.
const ID_MAX: u32 = i32::MAX.unsigned_abs();

#[derive(Debug, Default)]
struct Subject {
    by_number: BTreeMap<u32, Version>,
    numbers_by_id: BTreeMap<u32, u32>,
}

impl Subject {
    fn next_number(&self) -> u32 {
        self.by_number.keys().next_back().map_or(1, |last| last.saturating_add(1))
    }

    fn take(&mut self, id: u32) -> Option<Version> {
        self.by_number.remove(&self.numbers_by_id.remove(&id)?)
    }

    fn insert(&mut self, mut version: Version) {
        // Another region has used the number meanwhile.
        if self.by_number.contains_key(&version.number) {
            version.number = self.next_number();
        }
        self.numbers_by_id.insert(version.id, version.number);
        self.by_number.insert(version.number, version);
    }
}

#[derive(Debug, Default)]
pub(crate) struct Registry {
    subjects: BTreeMap<String, Subject>,
    /// Each with the number of its record.
    pub settings: BTreeMap<(Setting, String), (u64, Object)>,
    /// Records in a format of a later release.
    unknown: Vec<u64>,
    /// The records of this request.
    pub appended: Vec<Bytes>,
    /// What the topic's policy implies for the request's subject, if nothing is configured.
    pub topic_defaults: BTreeMap<&'static str, &'static str>,
}

impl Registry {
    pub(crate) fn replay(records: &[(u64, Bytes)]) -> Self {
        let mut registry = Self::default();
        for (number, bytes) in records {
            match Record::decode(bytes) {
                Some(record) => registry.apply(*number, record),
                None => registry.unknown.push(*number),
            }
        }
        registry
    }

    pub(crate) fn append(&mut self, record: Record) {
        self.appended.push(record.encode().into());
        self.apply(u64::MAX, record);
    }

    fn apply(&mut self, number: u64, record: Record) {
        match record {
            Record::Version(version) => {
                let subject = self.subjects.entry(version.subject.clone()).or_default();
                let live = subject.take(version.id).filter(|earlier| !earlier.deleted);
                subject.insert(live.unwrap_or_else(|| Version { records: vec![number], ..*version }));
            }
            Record::Delete { subject, ids, permanent } => {
                let Some(subject) = self.subjects.get_mut(&subject) else { return };
                for id in ids {
                    if let Some(mut version) = subject.take(id).filter(|_| !permanent) {
                        version.deleted = true;
                        version.records.push(number);
                        subject.insert(version);
                    }
                }
            }
            Record::Set { setting, subject, values } if values.is_empty() => {
                drop(self.settings.remove(&(setting, subject)))
            }
            Record::Set { setting, subject, values } => {
                drop(self.settings.insert((setting, subject), (number, values)))
            }
        }
    }

    pub(crate) fn needed_records(&self) -> BTreeSet<u64> {
        let settings = self.settings.values().map(|(number, _)| number);
        self.all(true).flat_map(|version| &version.records).chain(settings).chain(&self.unknown).copied().collect()
    }

    pub(crate) fn setting(&self, setting: Setting, subject: &str) -> Option<&Object> {
        self.settings.get(&(setting, subject.to_owned())).map(|(_, values)| values)
    }

    /// By subject and version.
    pub(crate) fn all(&self, with_deleted: bool) -> impl Iterator<Item = &Version> {
        self.subjects
            .values()
            .flat_map(|subject| subject.by_number.values())
            .filter(move |version| with_deleted || !version.deleted)
    }

    /// Oldest first.
    pub(crate) fn versions(&self, subject: &str, with_deleted: bool) -> Vec<&Version> {
        let all = self.subjects.get(subject).into_iter().flat_map(|subject| subject.by_number.values());
        all.filter(|version| with_deleted || !version.deleted).collect()
    }

    /// Like `versions`, for a subject that must have some.
    pub(crate) fn subject(&self, subject: &str, with_deleted: bool) -> Result<Vec<&Version>, Error> {
        let versions = Some(self.versions(subject, with_deleted)).filter(|versions| !versions.is_empty());
        versions.ok_or_else(|| Code::SubjectNotFound.with(format!("Subject '{subject}' not found.")))
    }

    /// `None` selects the latest version.
    pub(crate) fn version(&self, subject: &str, number: Option<u32>, with_deleted: bool) -> Result<&Version, Error> {
        let mut versions = self.subject(subject, with_deleted)?.into_iter();
        let found = versions.rfind(|version| number.is_none_or(|number| number == version.number));
        found.ok_or_else(|| Code::VersionNotFound.with(format!("Version {} not found.", number.unwrap_or_default())))
    }

    pub(crate) fn find(&self, subject: &str, id: u32) -> Option<&Version> {
        let subject = self.subjects.get(subject)?;
        subject.by_number.get(subject.numbers_by_id.get(&id)?)
    }

    /// The next version of a subject. The schema keeps the id that it has elsewhere, or gets the first free one from its hash.
    pub(crate) fn next_version(&self, subject: &str, definition: Definition) -> Version {
        let known = self.all(true).find(|version| version.definition.guid == definition.guid);
        let id = known.map_or_else(|| self.free_id(&definition.guid), |version| version.id);
        let number = self.subjects.get(subject).map_or(1, Subject::next_number);
        Version { subject: subject.to_owned(), number, id, deleted: false, definition, records: Vec::new() }
    }

    fn free_id(&self, guid: &str) -> u32 {
        let taken: BTreeSet<u32> = self.all(true).map(|version| version.id).collect();
        let hash = guid.get(..8).and_then(|digits| u32::from_str_radix(digits, 16).ok()).unwrap_or(0);
        (hash % ID_MAX + 1..=ID_MAX).chain(1..).find(|id| !taken.contains(id)).unwrap_or(0)
    }

    /// Checks that a version with a given id gives that id no second meaning.
    pub(crate) fn check_id(&self, new: &Version) -> Result<(), Error> {
        match self.all(true).find(|old| old.id == new.id && old.definition.guid != new.definition.guid) {
            Some(_) => {
                Err(Code::NotPermitted.with(format!("id {} belongs to another schema; use another namespace", new.id)))
            }
            None => Ok(()),
        }
    }

    /// The versions that refer to one of `ids` in `subject`.
    pub(crate) fn referrers(&self, subject: &str, ids: &BTreeSet<u32>, with_deleted: bool) -> Vec<&Version> {
        let is_match = |reference: &Reference| reference.subject == subject && ids.contains(&reference.id);
        self.all(with_deleted).filter(|version| version.definition.references.iter().any(is_match)).collect()
    }

    /// Parses a schema with all that it refers to.
    pub(crate) fn parse(&self, definition: &Definition) -> Result<Parsed, Error> {
        let mut pending: Vec<&Reference> = definition.references.iter().collect();
        let (mut imports, mut bytes, mut next) = (Vec::<Source<'_>>::new(), 0, 0);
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
