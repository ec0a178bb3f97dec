//! Log comparison tests with in-memory regions, driven as the CLI drives real ones.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use base::{EntryData, LedgerId, Position, RegionId, RegionName};
use bytes::{Bytes, BytesMut};
use parity::{Digest, DigestPage, DigestRequest, DigestRules, LogCheck, LogCheckResult, Mismatch};
use proptest::prelude::*;
use std::collections::BTreeMap;
use wire::stored::{EntryFormat, Origin, StoredHead};

/// Small blocks, so that a log of some dozen entries has many.
const BLOCK: u32 = 4;

#[derive(Clone, Debug)]
struct Log {
    region: RegionId,
    entries: Vec<(Position, EntryData)>,
    trimmed: Option<Position>,
}

fn names() -> BTreeMap<RegionName, RegionId> {
    let name = |(name, number)| (RegionName::parse(name).unwrap(), RegionId(number));
    [("east", 1), ("north", 2), ("west", 3)].map(name).into()
}

fn data(origin: Option<Origin>, body: &[u8]) -> EntryData {
    let head = StoredHead { format: EntryFormat::Pulsar, broker_timestamp_ms: 7, index: 0, messages: 2, origin };
    let mut bytes = BytesMut::new();
    head.encode(&mut bytes);
    EntryData::new(bytes.freeze(), Bytes::copy_from_slice(body))
}

impl Log {
    fn new(region: u8) -> Self {
        Self { region: RegionId(region), entries: Vec::new(), trimmed: None }
    }

    /// Entries of one ledger are few, so that logs have several.
    fn end(&self) -> Position {
        let last = self.entries.last().map(|(position, _)| *position).max(self.trimmed);
        let next = last.map_or_else(|| Position::new(LedgerId::compose(self.region, 1), 0), Position::next);
        if next.entry.0 < 10 { next } else { Position::new(LedgerId(next.ledger.0 + 1), 0) }
    }

    fn publish(&mut self, body: &[u8]) {
        self.entries.push((self.end(), data(None, body)));
    }

    fn store_replicated(&mut self, region: RegionId, (position, entry): &(Position, EntryData)) {
        let origin = Origin { region, position: *position };
        self.entries.push((self.end(), data(Some(origin), &entry.body)));
    }

    fn trim(&mut self, count: usize) {
        let count = count.min(self.entries.len());
        self.trimmed = self.entries.drain(..count).last().map(|(position, _)| position).or(self.trimmed);
    }

    /// Responds like a region, with at most `count` entries per page.
    fn digest(&self, ask: DigestRequest, count: usize) -> DigestPage {
        let own = self.region;
        let only = ask.only;
        let rules = DigestRules {
            own,
            common_end: base::Position::EARLIEST,
            among: names(),
            block_entries: ask.block_entries,
            only,
            copied_from: None,
        };
        let mut digest = Digest::resume(ask.open);
        let start = self.entries.partition_point(|(position, _)| Some(*position) < ask.from);
        let read = &self.entries[start..self.entries.len().min(start + count)];
        read.iter().for_each(|(position, entry)| digest.add_entry(*position, entry, &rules));
        let mut piece = DigestPage { numbers: names(), region: own, trimmed: self.trimmed, ..DigestPage::default() };
        piece.next = read.last().map(|(position, _)| position.next()).or(ask.from);
        piece.end = self.entries.last().map(|(position, _)| *position);
        piece.is_end = start + count >= self.entries.len();
        digest.finish(&mut piece);
        piece
    }
}

/// Three regions that publish alternately; each has the others' entries except for some in flight.
fn world(published: &[(u8, Vec<u8>)], behind: [usize; 3]) -> Vec<Log> {
    let mut logs = vec![Log::new(1), Log::new(2), Log::new(3)];
    let mut sent = [[0; 3]; 3];
    for (turn, (region, body)) in published.iter().enumerate() {
        let from = usize::from(*region % 3);
        logs[from].publish(body);
        // Links run at their own pace.
        let to = (turn * 7 + body.len()) % 3;
        replicate(&mut logs, &mut sent, to, turn % 5, 0);
    }
    for (to, behind) in behind.into_iter().enumerate() {
        replicate(&mut logs, &mut sent, to, usize::MAX, behind);
    }
    logs
}

/// Copies up to `count` entries of each other region to `to`, and leaves out the last ones.
fn replicate(logs: &mut [Log], sent: &mut [[usize; 3]; 3], to: usize, count: usize, leave: usize) {
    for from in (0..3).filter(|from| *from != to) {
        let source = logs[from].clone();
        let is_own = |entry: &&(Position, EntryData)| StoredHead::decode(&entry.1.head).unwrap().origin.is_none();
        let own: Vec<_> = source.entries.iter().filter(is_own).collect();
        let end = own.len().saturating_sub(leave).min(sent[from][to].saturating_add(count));
        for entry in own.iter().take(end).skip(sent[from][to]) {
            logs[to].store_replicated(source.region, entry);
        }
        sent[from][to] = end.max(sent[from][to]);
    }
}

fn check(logs: &mut [Log], piece: usize, mut meanwhile: impl FnMut(&mut [Log])) -> LogCheckResult {
    let mut check = LogCheck::with_blocks(names().into_keys().collect(), BLOCK);
    for _ in 0..10_000 {
        if let Some(verdict) = check.result() {
            return verdict.clone();
        }
        let asks = check.requests();
        assert!(!asks.is_empty(), "a check without a result has requests");
        for ask in asks {
            let answer = logs[ask.region].digest(ask.request, piece);
            meanwhile(logs);
            check.handle_response(ask.region, Some(answer));
        }
    }
    panic!("the check does not terminate");
}

fn messages() -> impl Strategy<Value = Vec<(u8, Vec<u8>)>> {
    prop::collection::vec((0_u8..3, prop::collection::vec(any::<u8>(), 0..4)), 1..120)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn healthy_regions_are_equal_however_far_they_are_and_whatever_they_trimmed(
        published in messages(),
        behind in [0_usize..9, 0_usize..9, 0_usize..9],
        trim in [0_usize..60, 0_usize..60, 0_usize..60],
        piece in 1_usize..50,
    ) {
        let mut logs = world(&published, behind);
        logs.iter_mut().zip(trim).for_each(|(log, count)| log.trim(count));
        let verdict = check(&mut logs, piece, |_| ());
        prop_assert_eq!(verdict.difference, None);
    }

    #[test]
    fn equal_logs_are_counted_whole_and_their_chains_are_one(published in messages(), piece in 1_usize..50) {
        let verdict = check(&mut world(&published, [0; 3]), piece, |_| ());
        prop_assert_eq!(verdict.difference, None);
        let entries: u64 = verdict.origins.values().map(|proof| proof.entries).sum();
        prop_assert_eq!(entries, published.len() as u64);
        for proof in verdict.origins.values() {
            let chains: std::collections::BTreeSet<_> = proof.chains.values().collect();
            prop_assert_eq!((chains.len(), proof.chains.len(), proof.messages), (1, 3, 2 * proof.entries));
        }
    }

    #[test]
    fn regions_that_publish_and_trim_while_they_are_compared_are_equal(
        published in messages(),
        piece in 1_usize..9,
        trims in any::<bool>(),
    ) {
        let mut logs = world(&published, [2, 0, 5]);
        let mut turn = 0_u8;
        let mut sent = [[0; 3]; 3];
        for from in 0..3 {
            for to in (0..3).filter(|to| *to != from) {
                let from_it = |entry: &&(Position, EntryData)| {
                    StoredHead::decode(&entry.1.head).unwrap().origin.is_some_and(|o| o.region == logs[from].region)
                };
                sent[from][to] = logs[to].entries.iter().filter(from_it).count();
            }
        }
        let verdict = check(&mut logs, piece, |logs| {
            turn = turn.wrapping_add(1);
            // Two for each that is read.
            logs[usize::from(turn % 3)].publish(&[turn]);
            logs[usize::from(turn / 2 % 3)].publish(&[turn]);
            replicate(logs, &mut sent, usize::from(turn / 3 % 3), 9, 0);
        });
        prop_assert_eq!(verdict.difference, None);
        if trims {
            let verdict = check(&mut logs, piece, |logs| {
                turn = turn.wrapping_add(1);
                logs[usize::from(turn % 3)].trim(2);
            });
            prop_assert_eq!(verdict.difference, None);
        }
    }

    #[test]
    fn a_changed_byte_is_found_at_its_position(published in messages(), pick in any::<prop::sample::Index>(), piece in 1_usize..50) {
        let mut logs = world(&published, [0; 3]);
        let at = pick.index(logs[1].entries.len());
        let (place, entry) = logs[1].entries[at].clone();
        let head = StoredHead::decode(&entry.head).unwrap();
        let mut body = entry.body.to_vec();
        body.push(1);
        logs[1].entries[at].1 = data(head.origin, &body);
        let origin = head.origin.unwrap_or(Origin { region: RegionId(2), position: place });
        let difference = check(&mut logs, piece, |_| ()).difference.unwrap();
        prop_assert_eq!((difference.mismatch, difference.origin, difference.position), (Mismatch::Changed, origin.region, origin.position));
        prop_assert!(difference.region == RegionId(2) || difference.other == RegionId(2));
    }

    #[test]
    fn a_missing_entry_is_found_unless_it_is_the_last(published in messages(), pick in any::<prop::sample::Index>(), piece in 1_usize..50) {
        let mut logs = world(&published, [0; 3]);
        let at = pick.index(logs[2].entries.len());
        let (place, entry) = logs[2].entries.remove(at);
        let origin = StoredHead::decode(&entry.head).unwrap().origin.unwrap_or(Origin { region: RegionId(3), position: place });
        let verdict = check(&mut logs, piece, |_| ());
        let proof = &verdict.origins[&origin.region];
        match verdict.difference {
            Some(difference) => {
                let fault = if origin.region == RegionId(3) { Mismatch::LostAtOrigin } else { Mismatch::Missing };
                prop_assert_eq!((difference.mismatch, difference.region), (fault, RegionId(3)));
                prop_assert_eq!((difference.origin, difference.position), (origin.region, origin.position));
            }
            None => prop_assert_eq!(proof.in_flight.get(&RegionId(3)), Some(&1), "the last entry counts as in flight"),
        }
    }

    #[test]
    fn two_swapped_entries_are_found(published in messages(), pick in any::<prop::sample::Index>(), piece in 1_usize..50) {
        let mut logs = world(&published, [0; 3]);
        let copies: Vec<usize> = (0..logs[0].entries.len())
            .filter(|at| StoredHead::decode(&logs[0].entries[*at].1.head).unwrap().origin.is_some_and(|o| o.region == RegionId(2)))
            .collect();
        prop_assume!(copies.len() > 1);
        let at = pick.index(copies.len() - 1);
        let left = copies[at];
        let right = copies[at + 1];
        let entry = logs[0].entries[left].1.clone();
        logs[0].entries[left].1 = logs[0].entries[right].1.clone();
        logs[0].entries[right].1 = entry;
        let difference = check(&mut logs, piece, |_| ()).difference.unwrap();
        prop_assert_eq!((difference.region, difference.origin), (RegionId(1), RegionId(2)));
    }
}

#[test]
fn a_recreated_topic_lacks_its_old_entries_that_others_still_have() {
    let published: Vec<(u8, Vec<u8>)> = (0..30).map(|at| (at % 3, vec![at])).collect();
    let mut logs = world(&published, [0; 3]);
    let old = std::mem::replace(&mut logs[2], Log::new(3));
    // The others send theirs again; its own messages are gone.
    for from in [0, 1] {
        let source = logs[from].clone();
        let own = source.entries.iter().filter(|entry| StoredHead::decode(&entry.1.head).unwrap().origin.is_none());
        own.for_each(|entry| logs[2].store_replicated(source.region, entry));
    }
    let difference = check(&mut logs, 100, |_| ()).difference.unwrap();
    let first = old.entries.iter().find(|entry| StoredHead::decode(&entry.1.head).unwrap().origin.is_none()).unwrap();
    assert_eq!(
        (difference.mismatch, difference.region, difference.origin),
        (Mismatch::LostAtOrigin, RegionId(3), RegionId(3))
    );
    assert_eq!(difference.position, first.0);
}
