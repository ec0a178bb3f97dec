//! Stops an exact copy that has missed events. It skips messages until a truncation, because the new snapshot is behind them.
//!
//! A copy that may have missed events has a [`Doubt`] instead.

use super::operation::{Converter, Stop};
use super::positions::PositionTable;
use super::table::Table;
use crate::framework::{Copies, CopyState, Doubt, Error};
use crate::postgres::database::Database;
use functions::fence::inherited_term;
use functions::message::{INPUT_TOPIC, Message};
use functions::sequence::{Numbered, Sequences, source_id};

const INPUTS_MAX: usize = 256;

/// What the setting `exactCopy` demands.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Exactness {
    Off,
    /// A copy stops at a gap.
    Default,
    /// The sink stops at a gap, and waits at a doubt.
    Explicit,
}

impl Exactness {
    pub(super) fn stops(self, copy: &CopyState) -> bool {
        self == Self::Explicit || (self == Self::Default && copy.has_changes)
    }

    /// Turns a gap into a doubt, unless the sink stops there.
    pub(super) fn tolerate_gap(self, copy: &mut CopyState) {
        if copy.missed > 0 && !self.stops(copy) {
            copy.doubt = Some(Doubt::Gap(std::mem::take(&mut copy.missed)));
        }
    }
}

/// Notices that an empty table has taken the place of the copy. One with rows may have been restored or rebuilt.
pub(super) async fn check_table(copies: &mut Copies, database: &Database, table: &Table) -> Result<(), Error> {
    let is_other = |copy: &CopyState| ![0, table.oid].contains(&copy.table_id);
    if copies.values().any(is_other) && database.value(&format!("NOT EXISTS (SELECT FROM {})", table.name)).await? {
        copies.values_mut().filter(|copy| is_other(copy)).for_each(|copy| copy.doubt = Some(Doubt::OtherTable));
    }
    Ok(())
}

/// Notices that a copy has started in a table with rows. Runs after `filter`, before the first changes are applied.
pub(super) async fn check_start(
    copies: &mut Copies,
    positions: &PositionTable,
    database: &Database,
    table: &Table,
    exactness: Exactness,
) -> Result<(), Error> {
    let Some((topic, copy)) = copies.iter_mut().find(|(_, copy)| copy.has_changes && !copy.has_truncation) else {
        return Ok(());
    };
    // Another instance commits its rows together with its state, so the state is read second.
    if database.value(&format!("EXISTS (SELECT FROM {})", table.name)).await?
        && !has_started(&positions.copies(database).await?)
    {
        if exactness == Exactness::Explicit {
            return Err(Error::new(format!(
                "table {} has rows that topic {topic} may lack; empty it, or remove exactCopy",
                table.name
            )));
        }
        copy.doubt.get_or_insert(Doubt::OldRows);
    }
    Ok(())
}

pub(super) fn has_started(copies: &Copies) -> bool {
    copies.values().any(|copy| copy.has_changes)
}

/// Takes messages with whether each is current, as opposed to late from a failed region. Returns those to apply.
pub(super) fn filter<'m>(
    copies: &mut Copies,
    messages: &[(&'m Message, bool)],
    mut probe: Converter<'_>,
    table_id: u32,
    exactness: Exactness,
) -> Result<Vec<&'m Message>, Stop> {
    let mut applied = Vec::with_capacity(messages.len());
    for run in messages.chunk_by(|a, b| a.0.topic == b.0.topic) {
        let topic = &run[0].0.topic;
        let copy = copies.entry(topic.to_string()).or_default();
        let mut is_probed = false;
        for &(message, is_current) in run {
            let event = copy.sequences.check(message);
            if !is_current {
                continue;
            }
            match event {
                Some(_) if probe.is_truncation(message) => {
                    *copy = CopyState { has_changes: true, has_truncation: true, ..CopyState::default() };
                    copy.sequences.restart(message);
                }
                Some(event) => check_numbered(copy, message, event, &mut probe),
                None if is_probed => (),
                None => is_probed = check_unnumbered(copy, message, &mut probe, exactness),
            }
            exactness.tolerate_gap(copy);
            match copy.doubt {
                _ if copy.missed > 0 => (),
                Some(doubt) if exactness == Exactness::Explicit => {
                    let cause = format!("exactCopy is set, so remove it to continue: {}", doubt.describe(topic));
                    return Err(Stop::at(message, &cause));
                }
                _ => applied.push(message),
            }
        }
        if copy.has_changes {
            copy.table_id = table_id;
        }
    }
    Ok(applied)
}

fn check_numbered(copy: &mut CopyState, message: &Message, event: Numbered<'_>, probe: &mut Converter<'_>) {
    let mut lacks_start = event.is_partial;
    let mut is_other_publisher = false;
    match event.missed {
        Some(_) if copy.missed > 0 => (),
        Some(missed) => copy.missed = missed,
        None => {
            let is_next = event.number.saturating_sub(1) <= copy.skipped.last(event.stream).unwrap_or(0);
            let Some(is_change) = probe.is_copied(message) else {
                if is_next {
                    copy.skipped.follow(event.stream, event.number);
                }
                return;
            };
            is_other_publisher = copy.sequences.has_only_others_than(source_id(event.stream));
            if is_other_publisher && message.property(INPUT_TOPIC).is_none() {
                copy.doubt.get_or_insert(Doubt::OtherSource);
            }
            copy.sequences.follow(event.stream, event.number);
            copy.has_changes |= is_change;
            lacks_start |= !is_next;
        }
    }
    check_term(copy, message, event.stream);
    // A truncation replaces the earlier events of its own publisher only.
    if lacks_start && (is_other_publisher || !copy.has_truncation) {
        copy.doubt.get_or_insert(Doubt::LateStart);
    }
}

/// A function's late results cannot be skipped like a source's, because the new primary region may never repeat them.
fn check_term(copy: &mut CopyState, message: &Message, stream: &str) {
    let Some((term, _)) = message.property(INPUT_TOPIC).and_then(|_| inherited_term(message)) else { return };
    let input = stream.rsplit('-').next().unwrap_or_default();
    let newest = copy.terms.get(input).copied().unwrap_or(0);
    if term < newest {
        copy.doubt.get_or_insert(Doubt::LateResults);
    } else if term > newest && (newest > 0 || copy.terms.len() < INPUTS_MAX) {
        copy.terms.insert(input.to_owned(), term);
    }
}

/// Returns false if the sink skips the message. Otherwise it stands for the rest of its batch, which is not parsed twice.
fn check_unnumbered(copy: &mut CopyState, message: &Message, probe: &mut Converter<'_>, exactness: Exactness) -> bool {
    let Some(is_change) = probe.is_copied(message) else { return false };
    // A function that has stopped numbering will take what it processes meanwhile for a gap.
    let has_stopped = message.property(INPUT_TOPIC).is_some() && !copy.sequences.is_empty();
    if has_stopped {
        copy.sequences = Sequences::default();
    }
    if is_change || has_stopped || exactness == Exactness::Explicit {
        copy.doubt.get_or_insert(Doubt::Unnumbered);
    }
    true
}
