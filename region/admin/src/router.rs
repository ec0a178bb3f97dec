//! From an HTTP request to its handler: route matching, authentication, authorization, rate limits and audit events.

pub(crate) mod audit;
pub(crate) mod dispatch;
mod idle_services;
mod key_path;
pub(crate) mod non_persistent;
pub(crate) mod path_names;
pub(crate) mod routes;
pub(crate) mod tenant_limiter;
