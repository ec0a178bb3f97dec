//! The crate's integration tests, linked as one binary.

mod authenticator;
mod grants;
mod keys;
mod openid;
mod pulsar;
mod token;
