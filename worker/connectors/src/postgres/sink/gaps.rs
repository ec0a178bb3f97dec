//! Stops an exact copy that has missed events. It skips messages until a truncation, because the new snapshot is behind them.

use super::operation::Converter;
use crate::framework::Copies;
use functions::message::Message;
use functions::sequence::describe_gap;

/// Takes messages with whether each is current, as opposed to late from a failed region. Returns those to apply, and warnings.
pub(super) fn filter<'m>(
    copies: &mut Copies,
    messages: &[(&'m Message, bool)],
    mut probe: Converter<'_>,
    is_exact: bool,
) -> (Vec<&'m Message>, Vec<String>) {
    let (mut applied, mut warnings) = (Vec::with_capacity(messages.len()), Vec::new());
    for run in messages.chunk_by(|a, b| a.0.topic == b.0.topic) {
        let topic = &run[0].0.topic;
        let (copy, mut is_copy) = (copies.entry(topic.to_string()).or_default(), true);
        for &(message, is_current) in run {
            let missed = copy.sequences.advance(message, || {
                is_copy && probe.is_copied(message).inspect(|found| is_copy = *found) == Some(true)
            });
            if !is_current {
                continue;
            }
            if !copy.sequences.is_empty() && probe.is_truncation(message) {
                copy.sequences.restart(message);
                copy.missed = 0;
            } else if copy.missed == 0 {
                copy.missed = missed;
            }
            if copy.missed > 0 && !is_exact {
                warnings.push(format!(
                    "topic {topic} has a gap: {}. To repair the copy, raise the source's snapshotVersion; to stop at a gap, \
                     set exactCopy",
                    describe_gap(std::mem::take(&mut copy.missed))
                ));
            }
            if copy.missed == 0 {
                applied.push(message);
            }
        }
    }
    (applied, warnings)
}
