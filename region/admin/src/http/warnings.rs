//! Warnings about requests that are accepted although a part of them has no effect.
//!
//! A handler adds warnings to its request's [`Warnings`]. [`WarningLog`] turns them into `Warning` headers of the response
//! and selects those that go to the server log.
//!
//! **Invariants**
//! - I1  a header is one quoted string of printable ASCII, whatever the client sent.
//! - I2  a response has at most [`WARNINGS_MAX`] headers, and each kind of warning is logged once, so a client cannot flood the log.

use crate::{HttpId, HttpResponse};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Maximum warnings per response.
const WARNINGS_MAX: usize = 16;
/// Maximum characters per warning.
const TEXT_CHARS_MAX: usize = 400;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Warning {
    /// Warnings of the same kind share one log line.
    pub kind: &'static str,
    pub text: String,
}

/// The warnings of one request. Clones share the list: a handler's later steps run after it has given its `Call` away.
#[derive(Clone, Debug, Default)]
pub(crate) struct Warnings(Arc<Mutex<Vec<Warning>>>);

impl Warnings {
    pub(crate) fn add(&self, kind: &'static str, text: impl AsRef<str>) {
        let warning = Warning { kind, text: printable(text.as_ref()) };
        let mut list = self.list();
        if list.len() < WARNINGS_MAX && !list.contains(&warning) {
            list.push(warning); // I2
        }
    }

    /// An empty body is more often a script's mistake than an intended removal.
    pub(crate) fn add_empty_policy(&self, policy: &str) {
        let text = format!("the body is empty or null, which removes the policy {policy}: use DELETE for that");
        self.add("empty policy", text);
    }

    pub(crate) fn is_full(&self) -> bool {
        self.list().len() >= WARNINGS_MAX
    }

    fn list(&self) -> MutexGuard<'_, Vec<Warning>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The header for a warning that the broker has already logged.
pub(crate) fn header(text: &str) -> (String, String) {
    quoted(&printable(text))
}

fn quoted(printable: &str) -> (String, String) {
    let escaped = printable.replace('\\', r"\\").replace('"', "\\\"");
    ("Warning".to_owned(), format!("299 - \"{escaped}\""))
}

/// I1
fn printable(text: &str) -> String {
    let mut printable = String::new();
    for character in text.chars().take(TEXT_CHARS_MAX) {
        match character {
            ' '..='~' => printable.push(character),
            _ => printable.extend(character.escape_default()),
        }
    }
    printable
}

/// The warnings of the requests in progress, and the kinds that were logged.
#[derive(Debug, Default)]
pub(crate) struct WarningLog {
    /// With the request's path.
    pending: BTreeMap<HttpId, (String, Warnings)>,
    logged: BTreeSet<&'static str>,
}

impl WarningLog {
    /// Starts an empty list for a request.
    pub(crate) fn begin(&mut self, id: HttpId, path: &str) -> Warnings {
        let warnings = Warnings::default();
        self.pending.insert(id, (printable(path), warnings.clone()));
        warnings
    }

    /// Adds the request's warnings to its response, and returns the lines for the server log. An error response gets the headers
    /// too, since an ignored field may be its cause.
    pub(crate) fn finish(&mut self, id: HttpId, response: &mut HttpResponse) -> Vec<String> {
        let Some((path, warnings)) = self.pending.remove(&id) else { return Vec::new() };
        let mut lines = Vec::new();
        for Warning { kind, text } in warnings.list().iter() {
            response.headers.push(quoted(text));
            if response.status < 300 && self.logged.insert(kind) {
                lines.push(format!("admin request {path}: {text} (further warnings of this kind are not logged)"));
            }
        }
        lines
    }
}
