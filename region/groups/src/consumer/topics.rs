//! The topics that a group subscribes to, as its members last saw them.

use super::Row;
use super::assignor::Demand;
use super::member::names_bytes;
use crate::Catalog;
use crate::limits::REGEX_REFRESH_INTERVAL;
use api::group::consumer::{ConsumerSettings, RegexMatch};
use api::topic_id::{TopicId, TopicInfo};
use base::Mono;
use std::collections::{BTreeMap, BTreeSet};

/// The memory of a partition in a target, and again once a member holds it.
pub(super) const PARTITION_BYTES: usize = 64;
/// Covers a topic's row, whose key has the group's name.
const TOPIC_OVERHEAD_BYTES: usize = 320;

fn topic_bytes(name: &str, info: TopicInfo) -> usize {
    TOPIC_OVERHEAD_BYTES + name.len() + info.count() as usize * PARTITION_BYTES
}

/// The topics that a regular expression matches.
#[derive(Debug)]
pub(super) struct Matches {
    pub names: BTreeSet<String>,
    bytes: usize,
    next_refresh: Mono,
}

/// Topics that differ from the catalog; `None` for a deleted one.
pub(super) type TopicChanges = BTreeMap<String, Option<TopicInfo>>;

#[derive(Debug, Default)]
pub(super) struct Topics {
    /// Only those that exist.
    pub known: BTreeMap<String, TopicInfo>,
    pub regexes: BTreeMap<String, Matches>,
    pub bytes: usize,
}

impl Topics {
    pub(super) fn of<'a>(&'a self, settings: &'a ConsumerSettings) -> impl Iterator<Item = &'a String> {
        let matched = self.regexes.get(&settings.regex).into_iter();
        settings.topics.iter().chain(matched.flat_map(|matches| matches.names.difference(&settings.topics)))
    }

    pub(super) fn names_by_id(&self) -> BTreeMap<TopicId, String> {
        self.known.iter().map(|(name, info)| (info.id, name.clone())).collect()
    }

    pub(super) fn matched_bytes(&self, regex: &str) -> usize {
        self.regexes.get(regex).map_or(0, |matches| matches.bytes)
    }

    pub(super) fn changes<'a>(&self, names: impl Iterator<Item = &'a String>, catalog: &dyn Catalog) -> TopicChanges {
        let current = names.map(|name| (name, catalog.topic(name)));
        current
            .filter(|(name, info)| self.known.get(*name) != info.as_ref())
            .map(|(name, info)| (name.clone(), info))
            .collect()
    }

    /// The memory that the changes need once their partitions are held.
    pub(super) fn growth(&self, changes: &TopicChanges) -> usize {
        let growth = changes.iter().filter_map(|(name, new)| {
            let new = (*new)?;
            let old = self.known.get(name).filter(|old| old.id == new.id);
            Some(2 * topic_bytes(name, new).saturating_sub(old.map_or(0, |old| topic_bytes(name, *old))))
        });
        growth.sum()
    }

    pub(super) fn set(&mut self, name: &str, info: Option<TopicInfo>) {
        self.bytes -= self.known.remove(name).map_or(0, |old| topic_bytes(name, old));
        self.bytes += info.map_or(0, |new| topic_bytes(name, new));
        self.known.extend(info.map(|info| (name.to_owned(), info)));
    }

    /// Returns whether the matches have changed.
    pub(super) fn set_matches(&mut self, RegexMatch { regex, topics: names }: RegexMatch, now: Mono) -> bool {
        let is_changed = self.regexes.get(&regex).is_none_or(|old| old.names != names);
        self.regexes
            .insert(regex, Matches { bytes: names_bytes(&names), names, next_refresh: now + REGEX_REFRESH_INTERVAL });
        is_changed
    }

    /// Returns the expression once in each interval, so that only one of its members lists the topics.
    pub(super) fn take_refresh(&mut self, regex: &str, now: Mono) -> Option<String> {
        self.regexes.get_mut(regex).filter(|matches| matches.next_refresh <= now)?.next_refresh =
            now + REGEX_REFRESH_INTERVAL;
        Some(regex.to_owned())
    }

    /// The subscribers of each topic. Forgets the topics that have none.
    pub(super) fn demands(&mut self, members: &[&ConsumerSettings], unsaved: &mut BTreeSet<Row>) -> Vec<Demand> {
        let mut demands: BTreeMap<_, Demand> =
            self.known.iter().map(|(name, info)| (name.clone(), (*info, Vec::new()))).collect();
        for (index, settings) in members.iter().enumerate() {
            for name in self.of(settings) {
                if let Some((_, subscribers)) = demands.get_mut(name) {
                    subscribers.push(index);
                }
            }
        }
        for (name, _) in demands.iter().filter(|(_, (_, subscribers))| subscribers.is_empty()) {
            self.set(name, None);
            unsaved.insert(Row::Topic(name.clone()));
        }
        demands.into_values().filter(|(_, subscribers)| !subscribers.is_empty()).collect()
    }
}
