//! Checkpoint of an unfinished backup: its stored segments, which the next backup need not copy again.
//!
//! The next backup treats these segments like those of a finished backup, with the same checks (`cut`). A checkpoint is never
//! restored.

use super::manifest::{Log, Segment, seal, unseal};
use base::{TenantName, TopicName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const MAGIC: &str = "meridian-progress";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Progress {
    pub(super) region: String,
    /// `None`: the whole region.
    pub(super) tenant: Option<TenantName>,
    /// The logs to which the backup has added a segment, each with all its segments up to that one.
    pub(super) logs: BTreeMap<TopicName, Log>,
    /// Counts changes, so that an unchanged checkpoint is not written again.
    #[serde(skip)]
    pub(super) revision: u64,
}

impl Progress {
    /// Records a stored segment that follows `earlier` in its log.
    pub(super) fn record(&mut self, topic: &TopicName, created_ms: u64, earlier: &[Segment], segment: &Segment) {
        let log = self.logs.entry(topic.clone()).or_default();
        if log.pieces.len() != earlier.len() || log.pieces.last() != earlier.last() {
            log.pieces = earlier.to_vec();
        }
        log.created_ms = created_ms;
        log.pieces.push(segment.clone());
        self.revision += 1;
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        seal(MAGIC, self)
    }

    /// # Errors
    /// The problem, phrased to follow the file's name.
    pub(super) fn decode(file: &[u8]) -> Result<Self, String> {
        let progress: Self = unseal(MAGIC, file)?;
        progress.logs.iter().try_for_each(|(topic, log)| log.check(topic)).map(|()| progress)
    }
}

#[cfg(test)]
mod tests {
    use super::super::samples::{log, manifest, segment, topic};
    use super::*;

    #[test]
    fn checkpoint_lists_reused_and_new_segments_and_resets_with_its_log() {
        let mut progress = Progress::default();
        let segments = [segment(7, 0, 3), segment(7, 3, 2), segment(8, 0, 1)];
        progress.record(&topic("a"), 5, &segments[..1], &segments[1]);
        progress.record(&topic("a"), 5, &segments[..2], &segments[2]);
        assert_eq!(Progress::decode(&progress.encode()).unwrap().logs, [(topic("a"), log(5, segments))].into());
        progress.record(&topic("a"), 6, &[], &segment(9, 0, 1));
        assert_eq!(progress.logs[&topic("a")], log(6, [segment(9, 0, 1)]));
    }

    #[test]
    fn a_damaged_checkpoint_and_a_manifest_are_refused() {
        let mut progress = Progress::default();
        progress.record(&topic("a"), 5, &[segment(7, 0, 3)], &segment(7, 2, 2));
        let file = progress.encode();
        assert!(Progress::decode(&file).unwrap_err().contains("out of order"));
        assert!(Progress::decode(&file[..file.len() - 1]).unwrap_err().contains("checksum"));
        assert!(Progress::decode(&manifest(1, []).encode()).is_err());
    }
}
