//! Simulates a day of one journal with 10,000 open ledgers and four flushes a second, and prints what grows with it.

#![expect(clippy::print_stdout, reason = "the figures are the result")]

#[path = "../src/journals/tests/fixture.rs"]
mod fixture;

use fixture::{INTERVAL, Region, WRITER};
use offloader::{Collector, CollectorEffect, JournalEffect, JournalOptions, Journals, Requester};

const TOPICS: u64 = 10_000;
const MESSAGES_PER_FLUSH: u64 = 4;
const FLUSHES_PER_HOUR: u64 = 4 * 3600;

fn main() {
    let mut region = Region::new(TOPICS);
    let empty_bytes = region.meta.bytes();
    let mut sent = 0;
    println!("hour flushes PUTs most-runs most-metadata-bytes entries-of-a-topic GETs-of-its-cold-read");
    for hour in 1..=24 {
        let mut runs = 0;
        let mut bytes = 0;
        for _ in 0..FLUSHES_PER_HOUR {
            for _ in 0..MESSAGES_PER_FLUSH {
                region.add(1 + sent % TOPICS, (sent / TOPICS).cast_signed(), 100);
                sent += 1;
            }
            region.advance(INTERVAL);
            region.responses.clear();
            runs = region.runs().max(runs);
            bytes = (region.meta.bytes() - empty_bytes).max(bytes);
        }
        let flushes = region.nodes[WRITER].stats().flushes;
        let puts = region.store.writes;
        let (entries, gets) = region.cold_read(1);
        println!("{hour} {flushes} {puts} {runs} {bytes} {entries} {gets}");
    }
}
