//! Validation of a bookie's read responses.

use base::EntryId;
use wire::bookie::StoredEntry;

/// Whether a read response is well-formed: one or more consecutive entries, starting at `from`.
pub(crate) fn is_consecutive_from(entries: &[StoredEntry], from: EntryId) -> bool {
    !entries.is_empty() && (from.0..).zip(entries).all(|(expected, stored)| stored.entry.0 == expected)
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::EntryData;

    #[test]
    fn only_consecutive_entries_from_the_requested_one_are_valid() {
        let stored = |entry| StoredEntry { entry: EntryId(entry), lac: EntryId::NONE, data: EntryData::default() };
        assert!(is_consecutive_from(&[stored(3), stored(4)], EntryId(3)));
        assert!(!is_consecutive_from(&[stored(3), stored(5)], EntryId(3)));
        assert!(!is_consecutive_from(&[stored(4)], EntryId(3)));
        assert!(!is_consecutive_from(&[], EntryId(3)));
    }
}
