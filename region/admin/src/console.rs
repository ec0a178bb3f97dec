//! Endpoints for the web console. A Meridian extension.
//!
//! Topic names come from the directory (`names`), metrics from one shared, cached `snapshot` (`stats`, `subscriptions`,
//! `lags`), charts from `history`. Each node reports only its loaded topics; the browser queries all nodes and sums the results.
//!
//! **Invariants**
//! - I1  only `messages`, `seek` and `key` load a topic.
//! - I2  a response contains nothing outside the [`Scope`] that its path names and `access` has authorized.
//!
//! **Out of scope**  The pages, and reaching one node through another (the binary).
//!
//! **Tests**  `tests/console.rs`; `chaos/live/python/console.py`.

mod decode;
pub(crate) mod history;
pub(crate) mod key;
pub(crate) mod lags;
pub(crate) mod messages;
pub(crate) mod names;
mod scope;
pub(crate) mod seek;
pub(crate) mod session;
pub(crate) mod snapshot;
pub(crate) mod stats;
pub(crate) mod subscriptions;

use scope::Scope;
