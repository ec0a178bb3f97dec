//! Compares the contents of a partition in the source and the target.

use crate::reader::{PERMITS, Reader, View};
use crate::source::{Observation, Source};
use crate::stamped::{Digest, Entry};
use crate::target_log::TargetLog;
use base::Position;
use client::exit::Failure;
use std::collections::{BTreeSet, VecDeque};

/// Checks that the target's entries from `ordinal` on contain everything that the source still has between their positions.
/// Returns the number of Kafka keys whose last value in those entries the source has compacted away.
pub(crate) async fn compare(
    source: &dyn Source,
    seen: &Observation,
    log: &TargetLog<'_>,
    ordinal: u64,
) -> Result<usize, Failure> {
    let Some(start) = log.spans.position(ordinal).filter(|_| ordinal < log.in_sequence) else { return Ok(0) };
    let mut reader = Reader::open(log.target, &log.topic, start, View::Stored, PERMITS).await?;
    let mut stored = next_digests(&mut reader).await?;
    let mut next_ordinal = ordinal + 1;
    let from = stored.front().map_or(Position::EARLIEST, |first| first.position).max(seen.log.start);
    let copied = Observation { log: seen.log.start..log.copied.next.min(seen.log.end), ..seen.clone() };
    let mut feed = source.open(&log.topic, &copied, from);
    let mut surplus = BTreeSet::new();
    let mut pass = |own: Digest, is_in_source: bool| match own.key {
        Some(key) if is_in_source || own.is_tombstone || !copied.log.contains(&own.position) => {
            _ = surplus.remove(&key)
        }
        key => surplus.extend(key),
    };
    loop {
        let entries = feed.next().await?;
        if entries.is_empty() {
            break;
        }
        for entry in entries {
            for wanted in entry.digests()?.into_iter().filter(|wanted| wanted.position < log.copied.next) {
                // The source may have compacted what the target still has.
                while stored.front().is_none_or(|own| own.position < wanted.position) {
                    match stored.pop_front() {
                        Some(own) => pass(own, false),
                        None => {
                            stored = next_digests(&mut reader).await?;
                            next_ordinal += 1;
                        }
                    }
                }
                if stored.pop_front() != Some(wanted) {
                    return Err(mismatch(wanted.position));
                }
                pass(wanted, true);
            }
        }
    }
    stored.into_iter().for_each(|own| pass(own, false));
    for _ in (next_ordinal..log.in_sequence).take_while(|_| log.offsets.is_some()) {
        next_digests(&mut reader).await?.into_iter().for_each(|own| pass(own, false));
    }
    Ok(surplus.len())
}

async fn next_digests(reader: &mut Reader) -> Result<VecDeque<Digest>, Failure> {
    let delivery = reader.next().await?;
    let position = delivery.position();
    let unstamped = || Failure::refused(format!("entry {position} of the target is not from the source"));
    Ok(Entry::decode(delivery.body).ok_or_else(unstamped)?.0.digests()?.into())
}

pub(crate) fn mismatch(position: Position) -> Failure {
    Failure::refused(format!(
        "the target differs from the source at {position}: it was copied from another cluster, or the source's topic was \
         recreated or truncated; delete the topic in the target, or leave it out with --exclude"
    ))
}
