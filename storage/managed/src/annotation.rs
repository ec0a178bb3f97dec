//! A short text of the owner that becomes durable in one record with the cursor operations that it is about.
//!
//! **What**  On disk it is a property of cursor 0, which never exists: a version that knows no notes passes over it, and leaves it
//! out of its next snapshot.
//!
//! **Not here**  Keeping records back until the note is known (`machine/accounts`).
//!
//! **Tests**  `machine/tests/notes.rs`.

use crate::CursorId;
use crate::cursor_record::CursorOp;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The cursor whose operations are notes.
pub(crate) const ANNOTATION_CURSOR: CursorId = CursorId(0);

/// The newest note, the one in the record under way, and the one that a replay would find.
#[derive(Debug, Default)]
pub(crate) struct Annotation {
    newest: Arc<str>,
    sealed: Arc<str>,
    durable: Arc<str>,
}

impl Annotation {
    pub(crate) fn op(text: String) -> CursorOp {
        CursorOp::Properties { id: ANNOTATION_CURSOR.0, properties: BTreeMap::from([(String::new(), text)]) }
    }

    /// Takes in what [`Self::op`] made.
    pub(crate) fn apply(&mut self, properties: &BTreeMap<String, String>) {
        self.newest = properties.get("").map_or("", String::as_str).into();
    }

    pub(crate) fn snapshot(&self) -> CursorOp {
        Self::op(self.newest.to_string())
    }

    pub(crate) fn seal(&mut self) {
        self.sealed = Arc::clone(&self.newest);
    }

    pub(crate) fn confirm(&mut self) {
        self.durable = Arc::clone(&self.sealed);
    }

    pub(crate) fn durable(&self) -> &str {
        &self.durable
    }
}
