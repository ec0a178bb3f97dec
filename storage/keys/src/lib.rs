//! The index of the latest message of each key.
