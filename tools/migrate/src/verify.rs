//! Compares the contents of a partition in the source and the target.

use crate::reader::{PERMITS, Reader, View};
use crate::source::{Observation, Source};
use crate::stamped::Entry;
use crate::target_log::TargetLog;
use base::Position;
use exit::Failure;
use std::collections::VecDeque;

/// Checks that the target's entries from `ordinal` on contain everything that the source still has between their positions.
pub(crate) async fn compare(
    source: &dyn Source,
    seen: &Observation,
    log: &TargetLog<'_>,
    ordinal: u64,
) -> Result<(), Failure> {
    let Some(start) = log.spans.position(ordinal).filter(|_| ordinal < log.in_sequence) else { return Ok(()) };
    let mut reader = Reader::open(log.target, &log.topic, start, View::Stored, PERMITS).await?;
    let mut stored = next_digests(&mut reader).await?;
    let from = stored.front().map_or(Position::EARLIEST, |(position, _)| *position).max(seen.log.start);
    let copied = Observation { log: seen.log.start..log.copied.next.min(seen.log.end), ..seen.clone() };
    let mut feed = source.open(&log.topic, &copied, from);
    loop {
        let entries = feed.next().await?;
        if entries.is_empty() {
            return Ok(());
        }
        for entry in entries {
            for wanted in entry.digests()?.into_iter().filter(|(position, _)| *position < log.copied.next) {
                // The source may have compacted what the target still has.
                while stored.front().is_none_or(|(position, _)| *position < wanted.0) {
                    if stored.pop_front().is_none() {
                        stored = next_digests(&mut reader).await?;
                    }
                }
                if stored.pop_front() != Some(wanted) {
                    return Err(mismatch(wanted.0));
                }
            }
        }
    }
}

async fn next_digests(reader: &mut Reader) -> Result<VecDeque<(Position, u64)>, Failure> {
    let delivery = reader.next().await?;
    let unstamped = || Failure::refused(format!("entry {} of the target is not from the source", delivery.position));
    Ok(Entry::decode(delivery.body).ok_or_else(unstamped)?.0.digests()?.into())
}

pub(crate) fn mismatch(position: Position) -> Failure {
    Failure::refused(format!(
        "the target differs from the source at {position}: it was copied from another cluster, or the source's topic was \
         recreated or truncated; delete the topic in the target, or leave it out with --exclude"
    ))
}
