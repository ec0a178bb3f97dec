//! Annotation: a short text from the owner, persisted atomically with the cursor operations that it describes.
//!
//! It is stored as a property of cursor 0, which never exists, so a version without annotations ignores it and omits it from its
//! next snapshot.
//!
//! **Out of scope**  Holding back records until the annotation is known (`cursors`).
//!
//! **Tests**  `machine/tests/annotations.rs`.

use crate::CursorId;
use crate::cursor_record::CursorOp;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The reserved cursor id under which annotations are stored.
pub(crate) const ANNOTATION_CURSOR: CursorId = CursorId(0);

/// The newest annotation, the one in the in-flight record, and the one that a replay would recover.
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

    /// Applies an operation created by [`Self::op`].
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
