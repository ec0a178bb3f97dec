//! The topics of one namespace and domain: their local names, each with its [`Directory::incarnation`](super::Directory::incarnation).

use base::PackedMap;

#[derive(Debug, Default)]
pub(super) struct TopicSet(PackedMap);

impl TopicSet {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn contains_key(&self, local: &str) -> bool {
        self.0.get(local.as_bytes()).is_some()
    }

    pub(super) fn incarnation(&self, local: &str) -> Option<u64> {
        self.0.get(local.as_bytes())?.try_into().ok().map(u64::from_le_bytes)
    }

    pub(super) fn insert(&mut self, local: &str, incarnation: u64) {
        self.0.insert(local.as_bytes(), &incarnation.to_le_bytes());
    }

    pub(super) fn remove(&mut self, local: &str) {
        self.0.remove(local.as_bytes());
    }

    /// The names from `start` on, in order.
    pub(super) fn names_from<'a>(&'a self, start: &str) -> impl Iterator<Item = String> + use<'a> {
        self.0.iter_from(start.as_bytes()).filter_map(|(local, _)| String::from_utf8(local).ok())
    }
}
