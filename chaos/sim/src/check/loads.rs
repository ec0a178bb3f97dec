//! Topic loads: which opening of a topic's log a server action belongs to.

use crate::history::{History, SubKey};
use std::collections::BTreeMap;

/// The steps in which each server incarnation opened each topic.
pub(super) struct TopicLoads<'a>(BTreeMap<(usize, &'a str, u64), Vec<u64>>);

impl<'a> TopicLoads<'a> {
    pub(super) fn of(history: &'a History) -> Self {
        let mut loads: BTreeMap<(usize, &'a str, u64), Vec<u64>> = BTreeMap::new();
        for opened in &history.opened {
            loads.entry((opened.region, &opened.topic, opened.boot)).or_default().push(opened.step);
        }
        Self(loads)
    }

    /// When this incarnation opened the log that it used in `step`; `None` if the history does not record it.
    pub(super) fn opened_at(&self, sub: &SubKey, boot: u64, step: u64) -> Option<u64> {
        let steps = self.0.get(&(sub.region, sub.topic.as_str(), boot))?;
        steps[..steps.partition_point(|began| *began <= step)].last().copied()
    }
}
