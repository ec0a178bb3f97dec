//! The versions of all subjects, with an index by id, content and reference.

use crate::registry::record::Version;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

/// Something by which versions are found.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Key<'a> {
    Id(u32),
    Guid(&'a str),
    Normalized(&'a str),
    Text(&'a [u8]),
    /// The subject and id of a version that they refer to.
    Reference(&'a str, u32),
}

impl Key<'_> {
    fn hashed(self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.hash(&mut hasher);
        hasher.finish()
    }
}

fn keys(version: &Version) -> impl Iterator<Item = Key<'_>> {
    let definition = &version.definition;
    let references = definition.references.iter().map(|reference| Key::Reference(&reference.subject, reference.id));
    let content = [Key::Guid(&definition.guid), Key::Normalized(&definition.normalized), Key::Text(&definition.text)];
    [Key::Id(version.id)].into_iter().chain(content).chain(references)
}

#[derive(Debug, Default)]
pub(crate) struct Subjects {
    /// By subject and number.
    versions: BTreeMap<(Arc<str>, u32), Version>,
    /// The hash of each key of a version, with its subject and number.
    index: BTreeSet<(u64, (Arc<str>, u32))>,
    /// How many versions have been inserted or examined.
    pub work: Cell<u64>,
}

impl Subjects {
    fn count_work(&self) {
        self.work.set(self.work.get() + 1);
    }

    /// By subject and number.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Version> {
        self.versions.values().inspect(|_| self.count_work())
    }

    /// Oldest first.
    pub(crate) fn of<'a>(&'a self, subject: &str) -> impl DoubleEndedIterator<Item = &'a Version> + use<'a> {
        let subject = Arc::<str>::from(subject);
        let range = self.versions.range((subject.clone(), 0)..=(subject, u32::MAX));
        range.map(|(_, version)| version).inspect(|_| self.count_work())
    }

    pub(crate) fn get(&self, subject: &str, number: u32) -> Option<&Version> {
        self.versions.get(&(subject.into(), number))
    }

    /// Excludes a version that has only the key's hash.
    fn resolve(&self, key: Key<'_>, place: &(Arc<str>, u32)) -> Option<&Version> {
        self.count_work();
        self.versions.get(place).filter(|version| keys(version).any(|own| own == key))
    }

    /// The versions with a key, by subject and number.
    pub(crate) fn with<'a>(&'a self, key: Key<'_>) -> impl Iterator<Item = &'a Version> {
        let hash = key.hashed();
        let entries = self.index.range((hash, (Arc::default(), 0))..).take_while(move |(own, _)| *own == hash);
        entries.filter_map(move |(_, place)| self.resolve(key, place))
    }

    /// The versions of one subject with a key, newest first.
    pub(crate) fn newest_with<'a>(&'a self, subject: &str, key: Key<'_>) -> impl Iterator<Item = &'a Version> {
        let hash = key.hashed();
        let subject = Arc::<str>::from(subject);
        let entries = self.index.range((hash, (subject.clone(), 0))..=(hash, (subject, u32::MAX)));
        entries.rev().filter_map(move |(_, place)| self.resolve(key, place))
    }

    pub(crate) fn next_number(&self, subject: &str) -> u32 {
        self.of(subject).next_back().map_or(1, |last| last.number.saturating_add(1))
    }

    pub(crate) fn insert(&mut self, mut version: Version) {
        self.count_work();
        let is_free = |number: &u32| self.get(&version.subject, *number).is_none();
        // Another region has used the number meanwhile.
        if !is_free(&version.number) {
            version.number = (self.next_number(&version.subject)..=u32::MAX).chain(1..).find(is_free).unwrap_or(0);
        }
        let place = (Arc::<str>::from(&*version.subject), version.number);
        self.index.extend(keys(&version).map(|key| (key.hashed(), place.clone())));
        self.versions.insert(place, version);
    }

    pub(crate) fn take(&mut self, subject: &str, id: u32) -> Option<Version> {
        let place = (Arc::<str>::from(subject), self.newest_with(subject, Key::Id(id)).next()?.number);
        let version = self.versions.remove(&place)?;
        for key in keys(&version) {
            self.index.remove(&(key.hashed(), place.clone()));
        }
        Some(version)
    }
}
