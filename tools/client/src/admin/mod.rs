//! The admin API: `api` sends a `request` and returns JSON, `manifest` exports and applies a region's configuration.
//!
//! `value` and `yaml` parse what users write, in flags and in files.

pub mod api;
pub mod manifest;
pub mod request;
pub mod value;
pub mod yaml;
