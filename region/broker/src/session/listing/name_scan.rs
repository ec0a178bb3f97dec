//! A batched scan of a namespace's topic names: without system topics, and with partitions individually unless it is told otherwise.
//!
//! The directory may change between batches. A topic that exists throughout is found, a partition possibly twice.
//!
//! **Tests**  `session/tests/listing.rs`.

use base::{Domain, NamespaceName, TopicName};
use std::ops::Range;
use std::sync::Arc;
use tenancy::Directory;

const BATCH_NAMES: u32 = 256;
/// Work units for formatting, matching and storing one name.
const NAME_UNITS: u64 = 2;

/// Names that are still to be found; in the directory, those after the given topic.
#[derive(Debug)]
enum Source {
    Topics(Domain, Option<TopicName>),
    Partitioned(Domain, Option<TopicName>),
    Partitions(TopicName, Range<u32>),
}

/// The position of a scan.
#[derive(Debug)]
pub(super) struct NameScan {
    namespace: NamespaceName,
    sources: Vec<Source>,
    /// Of each partitioned topic, the partitions that are found although they may not have been used yet.
    partitions_max: u32,
}

impl NameScan {
    pub(super) fn new(namespace: &NamespaceName, domains: &[Domain]) -> Self {
        let sources =
            domains.iter().flat_map(|domain| [Source::Topics(*domain, None), Source::Partitioned(*domain, None)]);
        Self { namespace: namespace.clone(), sources: sources.collect(), partitions_max: u32::MAX }
    }

    /// For a caller that needs only the topics.
    pub(super) fn with_first_partitions(self) -> Self {
        Self { partitions_max: 1, ..self }
    }

    pub(super) fn namespace(&self) -> &NamespaceName {
        &self.namespace
    }

    /// The next names that are wanted, and the work units spent on them; `None` at the end. `wanted` must give the same answer for
    /// all partitions of a topic.
    pub(super) fn next_batch(
        &mut self,
        directory: &Directory,
        wanted: impl Fn(&str) -> bool,
    ) -> Option<(Vec<Arc<str>>, u64)> {
        let namespace = &self.namespace;
        let limit = BATCH_NAMES as usize;
        let (topics, seen) = match self.sources.pop()? {
            Source::Topics(domain, after) => {
                let topics = directory.topics_of(namespace, domain, after.as_ref().map(TopicName::local), limit);
                self.sources.extend(topics.last().map(|last| Source::Topics(domain, Some(last.clone()))));
                (topics, 0)
            }
            Source::Partitioned(domain, after) => {
                let found = directory.partitioned_of(namespace, domain, after.as_ref().map(TopicName::local), limit);
                self.sources.extend(found.last().map(|(last, _)| Source::Partitioned(domain, Some(last.clone()))));
                let seen = found.len();
                let found = found.into_iter().filter(|(topic, _)| !topic.is_system());
                let found = found.filter(|(topic, _)| wanted(&topic.with_partition(0).to_string()));
                let partitions_max = self.partitions_max;
                let source = |(topic, count): (_, u32)| Source::Partitions(topic, 0..count.min(partitions_max));
                self.sources.extend(found.map(source));
                (Vec::new(), seen)
            }
            Source::Partitions(topic, indexes) => {
                let end = indexes.end.min(indexes.start + BATCH_NAMES);
                let topics = (indexes.start..end).map(|index| topic.with_partition(index)).collect();
                self.sources.extend((end < indexes.end).then_some(Source::Partitions(topic, end..indexes.end)));
                (topics, 0)
            }
        };
        let names = topics.iter().filter(|topic| !topic.is_system()).map(ToString::to_string);
        let names = names.filter(|name| wanted(name)).map(Arc::from).collect();
        Some((names, NAME_UNITS * (1 + seen + topics.len()) as u64))
    }
}
