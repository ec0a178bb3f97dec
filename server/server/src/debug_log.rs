//! Passes the debug records of the state machines to `tracing`.
//!
//! `RUST_LOG` filters by the field values of spans but not of events, so each record is logged inside a span with the same fields.

use base::LogRecord;
use tracing::field::display;
use tracing::level_filters::LevelFilter;

/// Whether the log filter can let a debug record through.
pub(crate) fn is_enabled() -> bool {
    LevelFilter::current() >= LevelFilter::DEBUG
}

pub(crate) fn write(record: &LogRecord) {
    let topic = record.topic.as_ref().map(display);
    let tenant = record.topic.as_ref().map(|topic| display(topic.tenant()));
    let ledger = record.ledger.map(|ledger| ledger.0);
    let _span = tracing::debug_span!(target: "broker", "topic", topic, tenant, ledger).entered();
    tracing::debug!(target: "broker", topic, tenant, ledger, "{}", record.message);
}
