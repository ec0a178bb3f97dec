//! What the console's pages ask of a node. Meridian's own; Pulsar has no such requests.
//!
//! **What**  Names come from the directory (`names`), numbers from one cached `snapshot` that all pages share (`figures`, `lags`).
//! Each node tells of the topics that it has loaded: the page asks all nodes and adds up.
//!
//! **Invariants**
//! - I1  only `messages` loads a topic.
//! - I2  an answer holds nothing outside of the [`Scope`] that its path names, and that `access` has allowed.
//!
//! **Not here**  The pages, and the way from one node to another (the program).
//!
//! **Tests**  `tests/console.rs`; `chaos/live/python/console.py`.

mod decode;
pub(crate) mod lags;
pub(crate) mod messages;
pub(crate) mod names;
mod scope;
pub(crate) mod session;
pub(crate) mod snapshot;
pub(crate) mod stats;

use scope::Scope;
