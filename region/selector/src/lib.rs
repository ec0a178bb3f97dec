//! JMS message selectors: SQL-like conditions on a message's properties.
//!
//! [`active_selector`] finds the selector in a subscription's properties, [`parse`] compiles it, and [`Rule::passes`] evaluates
//! it for one message.
//!
//! **Out of scope**  Applying a selector to entries (`subscription`).
//!
//! **Tests**  `tests.rs`.

#[doc(hidden)]
pub mod fuzz;
mod like;
mod number;
mod parser;
mod properties;
mod rule;
#[cfg(test)]
mod tests;

pub use parser::{RuleError, parse};
pub use properties::{FILTERS, RULE_PROPERTY, active_selector, check_rule};
pub use rule::Rule;
