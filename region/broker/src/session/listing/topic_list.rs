//! A namespace's topic list as clients see it: sorted full names, partitions individually, and Pulsar's hash of them.
//!
//! **Invariants**
//! - I1  a list is immutable: a client that has one is sent the difference to a later one.
//! - I2  lists share a name's allocation for as long as its topic exists. An equal name in another allocation is a recreated topic.

use base::TopicName;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;
use tenancy::Directory;

/// Names in order, shared with other lists.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TopicList {
    names: Vec<Arc<str>>,
    hash: String,
}

/// The names added and deleted between two lists.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Difference {
    pub new: Vec<Arc<str>>,
    pub deleted: Vec<Arc<str>>,
}

impl TopicList {
    pub(crate) fn new(mut names: Vec<Arc<str>>) -> Self {
        names.sort(); // Linear for nearly sorted names.
        let hash = hash_of(names.iter().map(AsRef::as_ref));
        Self { names, hash }
    }

    pub(crate) fn names(&self) -> &[Arc<str>] {
        &self.names
    }

    pub(crate) fn hash(&self) -> &str {
        &self.hash
    }

    /// A copy of the list with names added and deleted.
    pub(crate) fn changed(&self, new: Vec<Arc<str>>, deleted: &BTreeSet<Arc<str>>) -> Self {
        let mut names = new;
        names.extend(self.names.iter().filter(|name| !deleted.contains(*name)).cloned());
        Self::new(names)
    }

    /// The changes that turn `self` into `later` (I1).
    pub(crate) fn difference(&self, later: &Self) -> Difference {
        let mut difference = Difference::default();
        let mut old = self.names.iter().peekable();
        let mut new = later.names.iter().peekable();
        loop {
            let order = match (old.peek(), new.peek()) {
                (Some(a), Some(b)) if Arc::ptr_eq(a, b) => Ordering::Equal,
                (Some(a), Some(b)) => a.cmp(b).then(Ordering::Less), // I2
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                (None, None) => return difference,
            };
            match order {
                Ordering::Less => difference.deleted.extend(old.next().cloned()),
                Ordering::Greater => difference.new.extend(new.next().cloned()),
                Ordering::Equal => {
                    old.next();
                    new.next();
                }
            }
        }
    }
}

impl Difference {
    pub(crate) fn is_empty(&self) -> bool {
        self.new.is_empty() && self.deleted.is_empty()
    }
}

/// Whether a scan of its domain (`name_scan`) finds this name.
pub(crate) fn is_listed(directory: &Directory, topic: &TopicName) -> bool {
    let is_partition = || {
        let index = topic.partition();
        index.is_some_and(|index| directory.partitions(&topic.partitioned()).is_some_and(|count| index < count))
    };
    !topic.is_system() && (directory.has_topic(topic) || is_partition())
}

/// CRC32C over the sorted names joined by commas, little-endian in hexadecimal, as in Pulsar.
fn hash_of<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let crc = names.enumerate().fold(0, |crc, (index, name)| {
        let crc = if index == 0 { crc } else { crc32c::crc32c_append(crc, b",") };
        crc32c::crc32c_append(crc, name.as_bytes())
    });
    crc.to_le_bytes().iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(names: &[&str]) -> TopicList {
        TopicList::new(names.iter().map(|name| Arc::from(*name)).collect())
    }

    #[test]
    fn the_hash_is_pulsars() {
        // Guava's `Hashing.crc32c()`, whose text has the lowest byte first.
        assert_eq!(list(&["123456789"]).hash(), "839206e3");
        let joined = crc32c::crc32c(b"a,b,c").to_le_bytes();
        assert_eq!(list(&["c", "a", "b"]).hash(), joined.map(|byte| format!("{byte:02x}")).concat());
        assert_eq!(list(&[]).hash(), "00000000");
    }

    #[test]
    fn applying_the_difference_yields_the_later_list() {
        let all: Vec<Arc<str>> = ('a'..='z').map(|name| name.to_string().into()).collect();
        for (old, later) in [("", ""), ("abc", "abc"), ("", "ab"), ("ab", ""), ("abd", "bce"), ("xyz", "abc")] {
            let [old, later] =
                [old, later].map(|names| all.iter().filter(|name| names.contains(name.as_ref())).cloned().collect());
            let old = TopicList::new(old);
            let later = TopicList::new(later);
            let difference = old.difference(&later);
            assert_eq!(difference.is_empty(), old == later);
            assert_eq!(old.changed(difference.new, &difference.deleted.into_iter().collect()), later);
        }
    }
}
