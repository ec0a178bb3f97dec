//! The admin API: `api` sends a `request` and returns JSON, `manifest` exports and applies a region's configuration.
//!
//! `value`, `schema` and `yaml` parse what users write, in flags and in files. `functions` and `pipeline` deploy functions.

pub mod acls;
pub mod api;
pub mod functions;
pub mod manifest;
mod pipeline;
pub mod request;
pub mod schema;
pub mod value;
pub mod yaml;
