//! Parsing of the W3C Trace Context in message properties. An invalid context is ignored and never rejects the message.

use super::SPANS_MAX;
use entry::{EntryFormat, EntryView};
use wire::payload::{BatchLabels, Labels};

/// The minimum `tracestate` size that the standard requires to be propagated.
const STATE_BYTES_MAX: usize = 512;

/// The span in which a producer sent a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceContext {
    pub trace: u128,
    pub parent: u64,
    /// The property `tracestate`.
    pub state: String,
    /// The message's index in its batch.
    pub index: Option<u32>,
}

/// The contexts of an entry's sampled messages. Compressed or encrypted batches are not inspected.
pub fn of_entry(body: &[u8], hints: &EntryView) -> Vec<TraceContext> {
    let mut found = Vec::new();
    if hints.format != EntryFormat::Pulsar {
        return found; // No other format has properties.
    }
    let is_open = hints.is_batch && !hints.is_compressed && !hints.has_encryption_keys;
    if let Some(batch) = is_open.then(|| BatchLabels::new(body).ok()).flatten() {
        let messages = (0..hints.num_messages).zip(batch.map_while(Result::ok));
        found.extend(messages.filter_map(|(index, labels)| of_message(&labels, Some(index))).take(SPANS_MAX));
    }
    if found.is_empty() {
        found.extend(Labels::of_entry(body).ok().and_then(|labels| of_message(&labels, None)));
    }
    found
}

fn of_message(labels: &Labels<'_>, index: Option<u32>) -> Option<TraceContext> {
    // Names copied from HTTP headers may be capitalized.
    let property = |wanted: &str| {
        labels.properties.iter().rfind(|(name, _)| name.eq_ignore_ascii_case(wanted)).map(|(_, value)| value.trim())
    };
    let (trace, parent) = sampled(property("traceparent")?)?;
    let state = property("tracestate").filter(|state| state.len() <= STATE_BYTES_MAX).unwrap_or_default();
    Some(TraceContext { trace, parent, state: state.to_owned(), index })
}

/// Parses `version-trace-parent-flags`; later versions may append more fields.
fn sampled(text: &str) -> Option<(u128, u64)> {
    let mut parts = text.split('-');
    let mut hex = |digits: usize| {
        let part =
            parts.next().filter(|part| part.len() == digits && part.bytes().all(|byte| byte.is_ascii_hexdigit()))?;
        u128::from_str_radix(part, 16).ok()
    };
    let version = hex(2)?;
    let trace = hex(32)?;
    let parent = u64::try_from(hex(16)?).ok()?;
    let flags = hex(2)?;
    let is_whole = version != 0xff && (version > 0 || parts.next().is_none());
    (is_whole && trace != 0 && parent != 0 && flags & 1 == 1).then_some((trace, parent))
}

#[cfg(test)]
mod tests {
    use super::sampled;

    #[test]
    fn only_a_whole_and_sampled_traceparent_counts() {
        let text = |version: &str, trace: u128, parent: u64, rest: &str| {
            format!("{version}-{trace:032x}-{parent:016X}-{rest}")
        };
        for good in [text("00", 10, 11, "01"), text("00", 10, 11, "03"), text("01", 10, 11, "01-more")] {
            assert_eq!(sampled(&good), Some((10, 11)), "{good}");
        }
        let wrong =
            [text("00", 10, 11, "00"), text("00", 0, 11, "01"), text("00", 10, 0, "01"), text("ff", 10, 11, "01")];
        let broken =
            [text("00", 10, 11, "01-more"), text("00", 10, 11, "+1"), text("0", 10, 11, "01"), text("00", 10, 11, "é")];
        for bad in wrong.into_iter().chain(broken).chain([String::new(), "00-a-b-01".to_owned()]) {
            assert_eq!(sampled(&bad), None, "{bad}");
        }
    }
}
