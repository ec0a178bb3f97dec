//! Runs against a sorted vector.

use crate::runs::{Block, CorruptRun, Merge, Next, Row, Run, RunMeta, RunReader, RunWriter};
use base::Rng;
use bytes::Bytes;

/// Writes the rows, and opens the run again from its blocks.
fn write(rows: &[Row<3>]) -> (Run<3>, Vec<Bytes>) {
    let mut writer = RunWriter::new(rows.len() as u64);
    let mut blocks = Vec::new();
    for row in rows {
        writer.push(*row);
        if writer.pending_bytes() > 4_000 {
            blocks.extend(writer.take_blocks());
        }
    }
    let (run, rest) = writer.finish();
    blocks.extend(rest);
    assert_eq!(blocks.len(), run.meta().blocks() as usize);
    (Run::open(run.meta(), &blocks[run.meta().data_blocks as usize..]).unwrap(), blocks)
}

fn random_rows(rng: &mut Rng, count: u64, first_words: u64) -> Vec<Row<3>> {
    let mut rows: Vec<_> = (0..count).map(|_| [rng.below(first_words), rng.below(3), rng.next_u64()]).collect();
    rows.sort_unstable();
    rows
}

fn merged(runs: &[(Run<3>, Vec<Bytes>)], memory: Vec<Row<3>>, from: Row<3>) -> Vec<Row<3>> {
    let readers = runs.iter().map(|(run, _)| RunReader::new(run, from));
    let mut merge = Merge::new(readers.chain([RunReader::of_rows(memory)]).collect());
    let mut rows = Vec::new();
    loop {
        match merge.pop() {
            Next::Row((_, row)) => rows.push(row),
            Next::Starved { source } => {
                for number in merge.sources()[source].wanted().take(2) {
                    merge.source_mut(source).feed(number, runs[source].1[number as usize].clone()).unwrap();
                }
            }
            Next::End => return rows,
        }
    }
}

#[test]
fn a_merge_returns_all_rows_from_its_start_in_order() {
    for seed in 0..24 {
        let mut rng = Rng::new(seed);
        let first_words = [1, 7, 1_000, u64::MAX][seed as usize % 4];
        let sets = [0, 1, 256, 2_500].map(|count| random_rows(&mut rng, count, first_words));
        let from = if seed < 4 { [0; 3] } else { sets[3][rng.below(2_500) as usize] };
        let memory: Vec<_> = random_rows(&mut rng, 50, first_words).into_iter().filter(|row| *row >= from).collect();
        let mut expected: Vec<_> = sets.iter().flatten().chain(&memory).copied().filter(|row| *row >= from).collect();
        expected.sort_unstable();
        assert_eq!(merged(&sets.map(|rows| write(&rows)), memory, from), expected, "seed {seed}");
    }
}

#[test]
fn equal_rows_that_span_blocks_are_all_found() {
    let rows = vec![[5, 5, 5]; 3_000];
    assert_eq!(merged(&[write(&rows)], Vec::new(), [5, 5, 5]), rows);
    assert!(merged(&[write(&rows)], Vec::new(), [5, 5, 6]).is_empty());
}

#[test]
fn a_point_lookup_finds_a_whole_group_in_one_block() {
    let rows = random_rows(&mut Rng::new(1), 5_000, 90);
    let (run, blocks) = write(&rows);
    for word in 0..90 {
        let number = run.blocks_of(word).start;
        assert_eq!(run.blocks_of(word).len(), 1);
        let block = Block::<3>::parse(blocks[number as usize].clone()).unwrap();
        let found: Vec<_> = block.rows_from(&[word, 0, 0]).take_while(|row| row[0] == word).collect();
        assert_eq!(found, rows.iter().copied().filter(|row| row[0] == word).collect::<Vec<_>>(), "I1");
        assert_eq!(rows[run.rows_before(number) as usize], block.row(0));
    }
    assert_eq!((run.first(), run.last()), (rows.first().copied(), rows.last().copied()));
}

#[test]
fn a_point_lookup_finds_all_blocks_of_a_group_that_was_split() {
    let rows: Vec<_> =
        (0..3_000).map(|number| [u64::from(number >= 10) + u64::from(number >= 2_900), 0, number]).collect();
    let (run, _) = write(&rows);
    assert_eq!([run.blocks_of(0), run.blocks_of(1)], [0..1, 0..3]);
}

#[test]
fn columns_take_only_the_bytes_in_which_they_differ() {
    let rows: Vec<_> = (0..10_000).map(|number| [1_800_000_000_000 + number * 10, 77, number]).collect();
    let bytes: usize = write(&rows).1.iter().map(Bytes::len).sum();
    assert!(bytes < 4 * rows.len(), "{bytes}");
}

#[test]
fn truncated_or_foreign_blocks_are_rejected() {
    let (run, blocks) = write(&random_rows(&mut Rng::new(2), 20, 1_000));
    for length in 0..blocks[0].len() {
        assert!(Block::<3>::parse(blocks[0].slice(..length)).is_err());
    }
    for length in 0..blocks[1].len() {
        assert!(Run::<3>::open(run.meta(), &[blocks[1].slice(..length)]).is_err());
    }
    assert_eq!(Block::<2>::parse(blocks[0].clone()).err(), Some(CorruptRun));
    assert!(Run::<3>::open(RunMeta { rows: 21, ..run.meta() }, &blocks[1..]).is_err());
}
