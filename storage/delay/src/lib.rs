//! The index of delayed messages.

/// A topic's delayed messages, by due time.
#[derive(Debug, Default)]
pub struct DelayIndex {}

base::untouched!(DelayIndex);
