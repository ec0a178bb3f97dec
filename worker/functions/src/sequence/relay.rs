//! Checks the numbers of a function's inputs, and numbers its outputs. A hole in an input becomes a hole in all its outputs.
//!
//! All state belongs to an input partition, which one instance processes in order.

use super::numbering::Numbering;
use super::stream::{Sequences, source_id};
use crate::message::{INPUT_TOPIC, Message, SEQUENCE};
use crate::positions::Writer;
use crate::state::{Change, SharedRows};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Precedes the partition, in the rows that have an [`InputState`].
const INPUTS: &str = "i/";

#[derive(Default, Serialize, Deserialize)]
struct InputState {
    sequences: Sequences,
    /// The streams from before a failover. Their acknowledgements may have been replicated without this row.
    interrupted: Sequences,
    /// The highest numbers from functions, which repeat numbers after a crash.
    peaks: Sequences,
    is_partial: bool,
    region: String,
    term: u64,
}

struct Input {
    state: InputState,
    /// The peaks at the start of the session. Redelivery can begin before a repetition, and so above the last number.
    redeliverable: Sequences,
    outputs: Numbering,
    is_changed: bool,
}

pub struct Relay {
    function_id: String,
    writer: Writer,
    rows: SharedRows,
    inputs: BTreeMap<String, Input>,
}

impl Relay {
    /// `rows` is the function's state, with the commits of all earlier sessions.
    pub fn load(function_id: String, writer: Writer, rows: SharedRows, is_assigned: impl Fn(&str) -> bool) -> Self {
        let stored: Vec<_> = rows.lock().under(INPUTS).map(|(key, _)| key[INPUTS.len()..].to_owned()).collect();
        let mut relay = Self { function_id, writer, rows, inputs: BTreeMap::new() };
        stored.iter().filter(|partition| is_assigned(partition)).for_each(|partition| relay.load_input(partition));
        relay
    }

    fn load_input(&mut self, partition: &str) {
        let rows = self.rows.lock();
        let stored = rows.get(&format!("{INPUTS}{partition}")).and_then(|row| serde_json::from_slice(row).ok());
        let mut state: InputState = stored.unwrap_or_default();
        if self.writer.failovers_since(&state.region, state.term) > 0 {
            state.interrupted = state.sequences.clone();
        }
        state.region = self.writer.region.clone();
        state.term = self.writer.term;
        let outputs = Numbering::load(&self.function_id, &self.writer, Some(partition), &rows);
        self.inputs.insert(
            partition.to_owned(),
            Input { redeliverable: state.peaks.clone(), state, outputs, is_changed: false },
        );
    }

    /// Takes an input that is processed. Returns the numbering of its outputs, if it has a number itself.
    pub fn advance(&mut self, message: &Message) -> Option<&mut Numbering> {
        if !self.inputs.contains_key(&*message.topic) && message.property(SEQUENCE).is_some() {
            self.load_input(&message.topic);
        }
        let Input { state, redeliverable, outputs, is_changed } = self.inputs.get_mut(&*message.topic)?;
        let Some(event) = state.sequences.check(message) else {
            // The previous function has stopped numbering, and will take what it processes meanwhile for a gap.
            if message.property(INPUT_TOPIC).is_some() && !state.sequences.is_empty() {
                state.sequences = Sequences::default();
                state.is_partial = true;
                *is_changed = true;
            }
            return None;
        };
        let is_direct = message.property(INPUT_TOPIC).is_none();
        if !is_direct && state.peaks.last(event.stream) < Some(event.number) {
            state.peaks.follow(event.stream, event.number);
        }
        match event.missed {
            Some(0) => (),
            Some(_) if redeliverable.last(event.stream) >= Some(event.number) => (),
            Some(_) if state.interrupted.last(event.stream).is_some() => state.is_partial = true,
            Some(_) => {
                outputs.skip();
                state.is_partial = true;
            }
            None => {
                state.is_partial |=
                    event.number > 1 || (is_direct && state.sequences.has_only_others_than(source_id(event.stream)));
                state.sequences.follow(event.stream, event.number);
            }
        }
        state.is_partial |= event.is_partial;
        outputs.is_partial = state.is_partial;
        *is_changed = true;
        Some(outputs)
    }

    /// What is processed, by input partition.
    pub fn processed(&self) -> Vec<(String, Sequences)> {
        self.inputs.iter().map(|(partition, input)| (partition.clone(), input.state.sequences.clone())).collect()
    }

    /// Passes on the loss of an input's last events, which end at `published`.
    pub fn skip_to(&mut self, partition: &str, published: Sequences) {
        if let Some(input) = self.inputs.get_mut(partition) {
            input.outputs.skip();
            input.state.sequences = published;
            input.state.is_partial = true;
            input.is_changed = true;
        }
    }

    /// The rows that must commit after the outputs and before the acknowledgements, or with both.
    pub fn take_changes(&mut self) -> Vec<Change> {
        let mut changes = Vec::new();
        for (partition, input) in self.inputs.iter_mut().filter(|(_, input)| input.is_changed) {
            input.is_changed = false;
            changes.extend(input.outputs.take_changes());
            changes.push((format!("{INPUTS}{partition}"), serde_json::to_vec(&input.state).ok().map(Into::into)));
        }
        changes
    }
}
