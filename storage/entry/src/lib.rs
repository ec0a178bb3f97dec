//! Entry formats.

pub mod compression;
