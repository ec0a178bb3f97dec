//! The watch events that replace one state with a later one.
//!
//! **Tests**  `applied/tests.rs`.

use meta_api::{MetaEvent, PagedState, ReadError};

/// The changes under the prefixes, in revision order: the last put of each key, or its deletion at the later state's revision,
/// because the actual revision of a deletion is not recorded. The prefixes must not overlap. Blocks.
///
/// # Errors
/// [`ReadError`] if either state is unreadable.
pub(crate) fn difference(
    earlier: &PagedState,
    later: &PagedState,
    prefixes: &[String],
) -> Result<Vec<MetaEvent>, ReadError> {
    let deletion = |key| MetaEvent { revision: later.revision(), key, value: None };
    let mut events = Vec::new();
    for prefix in prefixes {
        let mut old_items = earlier.scan(prefix).peekable();
        for (key, item) in later.scan(prefix) {
            while let Some((deleted, _)) = old_items.next_if(|(old_key, _)| *old_key < key) {
                events.push(deletion(deleted));
            }
            let old = old_items.next_if(|(old_key, _)| *old_key == key);
            if old.is_none_or(|(_, old)| old.version != item.version) {
                events.push(MetaEvent { revision: item.version, key, value: Some(item.value) });
            }
        }
        events.extend(old_items.map(|(deleted, _)| deletion(deleted)));
    }
    if let Some(failure) = earlier.failure().or_else(|| later.failure()) {
        return Err(failure.clone());
    }
    events.sort_by_key(|event| (event.revision, event.value.is_none()));
    Ok(events)
}
