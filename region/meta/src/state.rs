//! The applied key-value state and the watches on it.

pub(crate) mod applied;
mod difference;
pub(crate) mod watch;
