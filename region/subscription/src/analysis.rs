//! Backlog analysis: read-only counts of the entries that the subscription's filter would accept and reject.

use super::filter::Filter;
use api::log_command::{BacklogAnalysis, EntryCounts};
use entry::EntryView;
use managed::{Cursor, Entry};

/// Counts `entries` until the filter's work budget is spent; `next` is the position to resume from.
pub fn analyze(cursor: &Cursor, entries: &[Entry]) -> BacklogAnalysis {
    let mut analysis = BacklogAnalysis::default();
    let mut filter = Filter::default();
    filter.configure(Some(cursor.properties()));
    for entry in entries {
        if filter.is_exhausted() {
            break;
        }
        analysis.next = Some(entry.position.next());
        if cursor.is_acked(entry.position) {
            continue;
        }
        analysis.first.get_or_insert(entry.position);
        analysis.last = Some(entry.position);
        let view = EntryView::of(&entry.data).ok();
        if view.as_ref().is_some_and(|view| view.marker_type.is_some()) {
            analysis.markers += 1;
            continue;
        }
        let tally = if filter.accepts(entry) { &mut analysis.accepted } else { &mut analysis.rejected };
        *tally = tally.plus(EntryCounts { entries: 1, messages: view.map_or(1, |view| view.num_messages.into()) });
    }
    analysis
}
