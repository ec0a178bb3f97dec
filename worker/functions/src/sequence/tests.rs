//! A model of a source, a function that filters and fans out, and a copy, over partitioned topics.

use super::{Numbering, Relay, Sequences};
use crate::message::{INPUT_TOPIC, Message, Output};
use crate::positions::{Writer, last_number};
use crate::state::{Change, SharedRows};
use base::Rng;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The unacknowledged messages of each partition.
type Backlogs = BTreeMap<String, VecDeque<Message>>;

fn writer(term: u64) -> Writer {
    Writer { region: "east".into(), regions: Vec::new(), term }
}

/// The event time identifies the event.
fn event(numbering: &mut Numbering, partition: &str, id: u64) -> Message {
    let mut output = Output::default();
    numbering.assign(partition, &mut output);
    Message { topic: partition.into(), properties: output.properties, event_time_ms: id, ..Message::default() }
}

fn store(rows: &SharedRows, changes: impl IntoIterator<Item = Change>) {
    changes.into_iter().for_each(|(key, value)| rows.lock().apply(key, value.as_deref(), "", 0));
}

fn append(backlogs: &mut Backlogs, messages: Vec<Message>) {
    messages.into_iter().for_each(|one| backlogs.entry(one.topic.to_string()).or_default().push_back(one));
}

/// The function has up to three outputs for an input.
fn outputs_of(id: u64) -> impl Iterator<Item = u64> {
    (0..id % 4).map(move |index| 5 * id + index)
}

/// The comparison of an idle reader with its publisher's state.
fn catch_up(sequences: &mut Sequences, rows: &SharedRows) -> u64 {
    let mut missed = 0;
    for (stream, last) in sequences.clone().streams() {
        let committed = last_number(&rows.lock(), stream).max(last);
        sequences.follow(stream, committed);
        missed += committed - last;
    }
    missed
}

#[derive(Default)]
struct Pipeline {
    source_rows: SharedRows,
    function_rows: SharedRows,
    relay: Option<Relay>,
    inputs: Backlogs,
    outputs: Backlogs,
    term: u64,
    published: u64,
    partitions: u64,
    copy: BTreeMap<String, Sequences>,
    applied: BTreeSet<u64>,
    has_alarm: bool,
}

impl Pipeline {
    fn publish(&mut self, count: u64, commits: bool) {
        let mut numbering = Numbering::load("source", &writer(self.term), None, &self.source_rows.lock());
        let ids = self.published..self.published + count;
        let events = ids.map(|id| event(&mut numbering, &format!("in{}", id / 4 % self.partitions), id)).collect();
        if commits {
            append(&mut self.inputs, events);
            store(&self.source_rows, numbering.take_changes());
            self.published += count;
        }
    }

    /// A commit has three steps: outputs, state and acknowledgements. The function crashes if it completes fewer.
    fn process(&mut self, count: usize, steps: u64) {
        let load = || Relay::load("function".into(), writer(self.term), self.function_rows.clone(), |_| true);
        let mut relay = self.relay.take().unwrap_or_else(load);
        let mut outputs = Vec::new();
        for (partition, mut sequences) in relay.processed() {
            let missed = catch_up(&mut sequences, &self.source_rows);
            if missed > 0 && self.inputs[&partition].is_empty() {
                relay.skip_to(&partition, sequences);
            }
        }
        for input in self.inputs.values().flat_map(|backlog| backlog.iter().take(count)) {
            let numbering = relay.advance(input).unwrap();
            outputs.extend(outputs_of(input.event_time_ms).map(|id| event(numbering, &format!("out{}", id % 2), id)));
        }
        outputs.truncate(if steps == 0 { outputs.len() / 2 } else { usize::MAX });
        append(&mut self.outputs, outputs);
        if steps >= 2 {
            store(&self.function_rows, relay.take_changes());
        }
        if steps >= 3 {
            self.inputs.values_mut().for_each(|backlog| drop(backlog.drain(..count.min(backlog.len()))));
            self.relay = Some(relay);
        }
    }

    /// A sink commits its position with its numbers, and so checks no message twice.
    fn apply(&mut self, count: usize) {
        for (partition, backlog) in &mut self.outputs {
            let sequences = self.copy.entry(partition.clone()).or_default();
            for message in backlog.iter().take(count) {
                let event = sequences.check(message).unwrap();
                self.has_alarm |= event.missed.map_or(event.number > 1 || event.is_partial, |missed| missed > 0);
                sequences.follow(event.stream, event.number);
                self.applied.insert(message.event_time_ms);
            }
            backlog.drain(..count.min(backlog.len()));
            self.has_alarm |= backlog.is_empty() && catch_up(sequences, &self.function_rows) > 0;
        }
    }

    fn settle(&mut self) {
        self.process(usize::MAX, 3);
        self.process(0, 3);
        self.apply(usize::MAX);
    }

    /// Returns whether the copy is complete.
    fn run(&mut self, rng: &mut Rng, loss_at: Option<u64>) -> bool {
        self.publish(8, true);
        self.settle();
        for step in 0..100 {
            let count = rng.range(1, 6);
            match rng.below(20) {
                0..6 => self.publish(count, !rng.one_in(4)),
                6..12 => self.process(count as usize, rng.below(8)),
                18 if loss_at.is_none() => self.partitions += 1,
                19 if loss_at.is_none() => {
                    self.term += 1;
                    self.relay = None;
                }
                _ => self.apply(count as usize),
            }
            if loss_at == Some(step) {
                let topic = if rng.one_in(2) { &mut self.inputs } else { &mut self.outputs };
                topic.values_mut().for_each(|backlog| drop(backlog.drain(..backlog.len().min(count as usize))));
            }
        }
        self.settle();
        self.applied == (0..self.published).flat_map(outputs_of).collect()
    }
}

#[test]
fn crashes_redeliveries_new_partitions_and_failovers_raise_no_alarm() {
    for seed in 0..100 {
        let mut pipeline = Pipeline { partitions: 2, ..Pipeline::default() };
        assert!(pipeline.run(&mut Rng::new(seed), None) && !pipeline.has_alarm, "seed {seed}");
    }
}

#[test]
fn a_copy_is_complete_or_has_an_alarm() {
    let mut incomplete = 0;
    for seed in 0..500 {
        let mut pipeline = Pipeline { partitions: 2, ..Pipeline::default() };
        let is_complete = pipeline.run(&mut Rng::new(seed), Some(seed % 100));
        assert!(is_complete || pipeline.has_alarm, "seed {seed}");
        incomplete += u32::from(!is_complete);
    }
    assert!(incomplete > 100, "only {incomplete} runs have lost events");
}

/// The holes in the output of a function whose sessions get these events of another function, and whether each commits.
fn relayed_holes(sessions: &[(&[usize], bool)]) -> usize {
    let rows = SharedRows::default();
    let mut copy = Sequences::default();
    let mut holes = 0;
    let mut numbering = Numbering::load("previous", &writer(0), None, &rows.lock());
    let mut log = [0, 1, 2, 3].map(|id| event(&mut numbering, "in", id));
    log.iter_mut().for_each(|message| message.properties.push((INPUT_TOPIC.to_owned(), "first".to_owned())));
    for &(indexes, commits) in sessions {
        let mut relay = Relay::load("function".into(), writer(0), rows.clone(), |_| true);
        for &index in indexes {
            let outputs = relay.advance(&log[index]).unwrap();
            holes += (0..3).filter(|id| copy.advance(&event(outputs, "out", *id)) > 0).count();
        }
        if commits {
            store(&rows, relay.take_changes());
        }
    }
    holes
}

#[test]
fn repeated_numbers_neither_cause_nor_hide_a_hole() {
    assert_eq!(relayed_holes(&[(&[0, 1, 2, 0], true), (&[2, 0, 1, 2, 3], true)]), 0, "redelivery");
    assert_eq!(relayed_holes(&[(&[0, 1, 2, 0], true), (&[3], true)]), 1, "the rest of a repetition is lost");
    assert_eq!(relayed_holes(&[(&[0], true), (&[1], false), (&[3], true)]), 1, "a loss after a crash");
}

#[test]
fn a_repetition_must_be_complete_and_forwarded_events_are_not_followed() {
    let mut numbering = Numbering::load("source", &writer(0), None, &SharedRows::default().lock());
    let log = [0, 1, 2, 3].map(|id| event(&mut numbering, "in", id));
    let mut sequences = Sequences::default();
    assert!(sequences.check(&Message { topic: "other".into(), ..log[0].clone() }).is_none());
    assert_eq!([0, 1, 2, 0, 3].map(|index| sequences.advance(&log[index])), [0, 0, 0, 0, 2]);
    sequences.advance(&Message { origin: Some("west".into()), ..log[0].clone() });
    assert_eq!(sequences.advance(&log[3]), 0);
}
