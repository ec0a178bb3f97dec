//! How many of a region's nodes vote on its metadata.

/// Five voters tolerate two failures, which is enough in practice; more would slow every write.
const VOTERS_MAX: usize = 5;

/// The number of voters for a region with this many storage nodes. It is odd, because one more would tolerate no further failure.
pub fn target_voters(nodes: usize) -> usize {
    let most = nodes.min(VOTERS_MAX);
    if most.is_multiple_of(2) { most.saturating_sub(1) } else { most }
}
