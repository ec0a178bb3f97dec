//! The compacted log: the latest values of a topic under their original positions.

/// A topic's compacted log.
#[derive(Debug, Default)]
pub struct CompactedLog {}

base::untouched!(CompactedLog);
