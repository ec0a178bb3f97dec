//! The term on a source's events, by which the sink recognizes late ones of a failed region.

use crate::framework::Context;
pub(crate) use functions::fence::{Fence, term_of};

/// The property of a source's events; `None` in a namespace of one region.
pub(crate) fn property(context: &dyn Context) -> Option<(String, String)> {
    context.term().map(|term| functions::fence::property(term, context.name()))
}
